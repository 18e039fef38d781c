// Calls a method of a blocking gRPC stub through a NodeCaller.
//
// All unary calls in client/admin use these functions.
#ifndef BARNABAS_CLIENT_ADMIN_NODE_ASK_H_
#define BARNABAS_CLIENT_ADMIN_NODE_ASK_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/node_caller.h"

namespace barnabas::client {

// Reads from any node, as a part of a call that is reported as a whole.
template <typename Service, typename Response, typename Request,
          typename Method>
absl::StatusOr<Response> ReadPart(NodeCaller* caller, const Request& request,
                                  Method method) {
  Response response;
  const absl::Status status = caller->Call(
      CallKind::kRead,
      [&](const std::shared_ptr<grpc::Channel>& channel,
          grpc::ClientContext* context) {
        typename Service::Stub stub(channel);
        response.Clear();
        return (stub.*method)(context, request, &response);
      },
      NodeCaller::SilenceMaxOf(request));
  if (!status.ok()) return status;
  return response;
}

// Calls any node.
template <typename Service, typename Response, typename Request,
          typename Method>
absl::StatusOr<Response> Ask(NodeCaller* caller, CallKind kind,
                             const Request& request, Method method) {
  Response response;
  const absl::Status status = caller->CallAndReport(
      kind, request,
      [&](const std::shared_ptr<grpc::Channel>& channel,
          grpc::ClientContext* context) {
        typename Service::Stub stub(channel);
        response.Clear();
        return (stub.*method)(context, request, &response);
      },
      &response);
  if (!status.ok()) return status;
  return response;
}

// Calls the node at `endpoint` once, and waits at most for `timeout`.
template <typename Service, typename Response, typename Request,
          typename Method>
absl::StatusOr<Response> AskAt(
    NodeCaller* caller, const std::string& endpoint, CallKind kind,
    const Request& request, Method method,
    absl::Duration timeout = absl::InfiniteDuration()) {
  Response response;
  const absl::Status status = caller->CallAt(
      endpoint, kind,
      [&](const std::shared_ptr<grpc::Channel>& channel,
          grpc::ClientContext* context) {
        typename Service::Stub stub(channel);
        return (stub.*method)(context, request, &response);
      },
      timeout);
  if (!status.ok()) return status;
  return response;
}

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_NODE_ASK_H_
