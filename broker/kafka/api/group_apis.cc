#include "broker/kafka/api/group_apis.h"

namespace barnabas::broker {

std::vector<ServedApi> GroupApis() {
  return {
      RowOf<kafka::FindCoordinatorRequest, ServeFindCoordinator>(),
      RowOf<kafka::OffsetCommitRequest, ServeOffsetCommit>(Overlap::kMember),
      RowOf<kafka::OffsetFetchRequest, ServeOffsetFetch>(),
      RowOf<kafka::OffsetDeleteRequest, ServeOffsetDelete>(),
      RowOf<kafka::JoinGroupRequest, ServeJoinGroup>(),
      RowOf<kafka::SyncGroupRequest, ServeSyncGroup>(),
      RowOf<kafka::HeartbeatRequest, ServeHeartbeat>(Overlap::kMember),
      RowOf<kafka::LeaveGroupRequest, ServeLeaveGroup>(),
      RowOf<kafka::DescribeGroupsRequest, ServeDescribeGroups>(),
      RowOf<kafka::ConsumerGroupHeartbeatRequest,
            ServeConsumerGroupHeartbeat>(),
      RowOf<kafka::ConsumerGroupDescribeRequest, ServeConsumerGroupDescribe>(),
      RowOf<kafka::ListGroupsRequest, ServeListGroups>(),
      RowOf<kafka::DeleteGroupsRequest, ServeDeleteGroups>(),
  };
}

}  // namespace barnabas::broker
