#include "client/admin/group_admin.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/groups.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"

namespace barnabas::client {
namespace {

using Stub = v1::Groups::Stub;
template <typename Request, typename Response>
using Method = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&,
                                      Response*);

class AnyBrokerGroups final : public GroupAdmin {
 public:
  explicit AnyBrokerGroups(const ClientOptions& options)
      : options_(options), caller_(options, BootstrapOf(options)) {}

  absl::StatusOr<v1::ListGroupsResponse> ListGroups(
      const v1::ListGroupsRequest& request) override {
    return Call(CallKind::kRead, &Stub::ListGroups, request);
  }
  absl::StatusOr<v1::DescribeGroupResponse> DescribeGroup(
      const v1::DescribeGroupRequest& request) override {
    return Call(CallKind::kRead, &Stub::DescribeGroup, request);
  }
  absl::StatusOr<v1::GetOffsetsResponse> GetOffsets(
      const v1::GetOffsetsRequest& request) override {
    return Call(CallKind::kRead, &Stub::GetOffsets, request);
  }
  absl::StatusOr<v1::CommitOffsetsResponse> CommitOffsets(
      const v1::CommitOffsetsRequest& request) override {
    return WriteWithRetries(&Stub::CommitOffsets, request);
  }
  absl::StatusOr<v1::ResetOffsetsResponse> ResetOffsets(
      const v1::ResetOffsetsRequest& request) override {
    if (request.dry_run()) {
      return Call(CallKind::kRead, &Stub::ResetOffsets, request);
    }
    const bool shifts = std::any_of(
        request.resets().begin(), request.resets().end(),
        [](const v1::OffsetReset& reset) { return reset.has_shift(); });
    return shifts ? Call(CallKind::kWrite, &Stub::ResetOffsets, request)
                  : WriteWithRetries(&Stub::ResetOffsets, request);
  }
  absl::StatusOr<v1::DeleteOffsetsResponse> DeleteOffsets(
      const v1::DeleteOffsetsRequest& request) override {
    return Call(CallKind::kWrite, &Stub::DeleteOffsets, request);
  }
  absl::StatusOr<v1::DeleteGroupResponse> DeleteGroup(
      const v1::DeleteGroupRequest& request) override {
    return Call(CallKind::kWrite, &Stub::DeleteGroup, request);
  }
  absl::StatusOr<v1::RemoveMemberResponse> RemoveMember(
      const v1::RemoveMemberRequest& request) override {
    return Call(CallKind::kWrite, &Stub::RemoveMember, request);
  }

 private:
  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(CallKind kind, Method<Request, Response> method,
                                const Request& request) {
    return Ask<v1::Groups, Response>(&caller_, kind, request, method);
  }

  // Retries like a read, but waits for a silent broker: an abandoned attempt
  // could overwrite a later commit.
  template <typename Request, typename Response>
  absl::StatusOr<Response> WriteWithRetries(Method<Request, Response> method,
                                            const Request& request) {
    const absl::Duration begin = clock_.Monotonic();
    Response response;
    bool in_doubt = false;
    absl::Status status = caller_.Call(
        CallKind::kRead, [&](const std::shared_ptr<grpc::Channel>& channel,
                             grpc::ClientContext* context) {
          Stub stub(channel);
          response.Clear();
          grpc::Status result = (stub.*method)(context, request, &response);
          in_doubt = in_doubt || MayHaveTakenEffect(result);
          return result;
        });
    if (!status.ok() && in_doubt) {
      status = MakeError(
          ErrorCode::kRequestTimedOut,
          absl::StrCat(status.message(), "; the offsets may have been stored"),
          "barnabas cluster health, then try again");
    }
    if (options_.on_admin_call) {
      options_.on_admin_call({rpc::MethodOf(request).substr(1), status,
                              clock_.Monotonic() - begin});
    }
    if (!status.ok()) return status;
    return response;
  }

  const ClientOptions options_;
  const env::SystemClock clock_;
  NodeCaller caller_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<GroupAdmin>> GroupAdmin::Create(
    const ClientOptions& options) {
  if (options.request_timeout <= absl::ZeroDuration()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "request_timeout must be above zero");
  }
  return std::make_unique<AnyBrokerGroups>(options);
}

}  // namespace barnabas::client
