// Makes unary gRPC calls, always with a deadline.
//
// CallUnary returns the result with a callback, exactly once; CallAndWait
// blocks. Both convert gRPC's status. Callbacks run on gRPC's threads and must
// not block, so post to a loop. Without `wait_for_ready`, a call to an
// unreachable server fails at once. A timeout of zero or less is one
// millisecond.
//
//   CallUnary<v1::PollResponse>(
//       {.timeout = absl::Seconds(5)}, request,
//       [stub](auto... arguments) { stub->async()->Poll(arguments...); },
//       [](absl::StatusOr<v1::PollResponse> answer) { ... });
#ifndef BARNABAS_CLIENT_RPC_UNARY_CALL_H_
#define BARNABAS_CLIENT_RPC_UNARY_CALL_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/status_bridge.h"

namespace barnabas::rpc {

struct UnaryOptions {
  absl::Duration timeout = absl::Seconds(30);
  bool wait_for_ready = false;
  // From ChannelPool::HeaderFor. An error is the result of the call; CallUnary
  // reports it before it returns.
  absl::StatusOr<CallHeader> header = CallHeader();
};

// Sets the deadline and the header of `context`.
inline void SetUp(const UnaryOptions& options, grpc::ClientContext* context) {
  const int64_t ms =
      std::max<int64_t>(1, absl::ToInt64Milliseconds(options.timeout));
  // A time span, to which gRPC adds its monotonic time.
  context->set_deadline(gpr_time_from_millis(ms, GPR_TIMESPAN));
  context->set_wait_for_ready(options.wait_for_ready);
  if (options.header.ok()) {
    options.header->AddTo(context);
  } else {
    // Without its header, the call would have another identity.
    context->TryCancel();
  }
}

// Returns the method that takes `request`, for example
// "/barnabas.v1.TopicAdmin/CreateTopics". Every method has its own request type
// (buf's RPC_REQUEST_RESPONSE_UNIQUE). The result is empty for other messages.
inline std::string MethodOf(const google::protobuf::Message& request) {
  const google::protobuf::Descriptor* const type = request.GetDescriptor();
  for (int i = 0; i < type->file()->service_count(); ++i) {
    const auto* const service = type->file()->service(i);
    for (int j = 0; j < service->method_count(); ++j) {
      const auto* const method = service->method(j);
      if (method->input_type() != type) continue;
      return absl::StrCat("/", service->full_name(), "/", method->name());
    }
  }
  return "";
}

// `start` is called once with (ClientContext*, const Request*, Response*,
// std::function<void(grpc::Status)>) and passes them to a stub.
template <typename Response, typename Request, typename Start>
void CallUnary(const UnaryOptions& options, Request request, Start start,
               absl::AnyInvocable<void(absl::StatusOr<Response>)> done) {
  struct Call {
    grpc::ClientContext context;
    Request request;
    Response response;
    absl::AnyInvocable<void(absl::StatusOr<Response>)> done;
  };
  if (!options.header.ok()) return done(options.header.status());
  auto* call = new Call;
  call->request = std::move(request);
  call->done = std::move(done);
  SetUp(options, &call->context);
  const std::function<void(grpc::Status)> finish =
      [call](const grpc::Status& status) {
        std::unique_ptr<Call> owned(call);
        if (!status.ok()) {
          owned->done(FromGrpc(status));
        } else {
          owned->done(std::move(owned->response));
        }
      };
  start(&call->context, &call->request, &call->response, finish);
}

// `start` is called once with (ClientContext*, Request, Response*) and returns
// a grpc::Status, like the methods of a blocking stub.
template <typename Response, typename Request, typename Start>
absl::StatusOr<Response> CallAndWait(const UnaryOptions& options,
                                     const Request& request, Start start) {
  if (!options.header.ok()) return options.header.status();
  grpc::ClientContext context;
  SetUp(options, &context);
  Response response;
  const grpc::Status status = start(&context, request, &response);
  if (!status.ok()) return FromGrpc(status);
  return response;
}

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_UNARY_CALL_H_
