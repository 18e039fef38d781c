// GroupAdmin: blocking calls about consumer groups and their offsets.
//
// Any broker answers them; groups.proto describes each call. All methods are
// thread-safe and end within ClientOptions::request_timeout.
//
// While the coordinator moves, reads are repeated. So are CommitOffsets and
// ResetOffsets without a shift, because they do not depend on the offsets that
// they replace. Other writes are repeated only after a refusal. A write that
// may have taken effect fails with REQUEST_TIMED_OUT (OutcomeUnknown).
#ifndef BARNABAS_CLIENT_ADMIN_GROUP_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_GROUP_ADMIN_H_

#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "client/client_options.h"

namespace barnabas::client {

class GroupAdmin {
 public:
  // Makes no connection yet.
  static absl::StatusOr<std::unique_ptr<GroupAdmin>> Create(
      const ClientOptions& options);

  virtual ~GroupAdmin() = default;

  virtual absl::StatusOr<v1::ListGroupsResponse> ListGroups(
      const v1::ListGroupsRequest& request) = 0;
  virtual absl::StatusOr<v1::DescribeGroupResponse> DescribeGroup(
      const v1::DescribeGroupRequest& request) = 0;
  virtual absl::StatusOr<v1::GetOffsetsResponse> GetOffsets(
      const v1::GetOffsetsRequest& request) = 0;
  virtual absl::StatusOr<v1::CommitOffsetsResponse> CommitOffsets(
      const v1::CommitOffsetsRequest& request) = 0;
  virtual absl::StatusOr<v1::ResetOffsetsResponse> ResetOffsets(
      const v1::ResetOffsetsRequest& request) = 0;
  virtual absl::StatusOr<v1::DeleteOffsetsResponse> DeleteOffsets(
      const v1::DeleteOffsetsRequest& request) = 0;
  virtual absl::StatusOr<v1::DeleteGroupResponse> DeleteGroup(
      const v1::DeleteGroupRequest& request) = 0;
  virtual absl::StatusOr<v1::RemoveMemberResponse> RemoveMember(
      const v1::RemoveMemberRequest& request) = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_GROUP_ADMIN_H_
