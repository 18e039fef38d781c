// JoinGroup, SyncGroup, Heartbeat and LeaveGroup: the calls of classic members.
//
// A JoinGroup or SyncGroup may wait for other members. It ends early only when
// the coordinator moves or stops.
#include <utility>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"

namespace barnabas::broker {

void ServeJoinGroup(const KafkaCallPtr& call, kafka::JoinGroupRequest request) {
  constexpr kafka::Version kNullProtocolSince = 7;
  CallCoordinator<kafka::JoinGroupResponse>(
      call, std::move(request), [call](kafka::JoinGroupResponse response) {
        if (response.error_code != kafka::Error::kNone &&
            call->version() >= kNullProtocolSince)
          response.protocol_name.reset();
        call->Reply(response);
      });
}

void ServeSyncGroup(const KafkaCallPtr& call, kafka::SyncGroupRequest request) {
  ReplyFromCoordinator<kafka::SyncGroupResponse>(call, std::move(request));
}

void ServeHeartbeat(const KafkaCallPtr& call, kafka::HeartbeatRequest request) {
  ReplyFromCoordinator<kafka::HeartbeatResponse>(call, std::move(request));
}

void ServeLeaveGroup(const KafkaCallPtr& call,
                     kafka::LeaveGroupRequest request) {
  constexpr kafka::Version kSeveralMembersSince = 3;
  const bool single = call->version() < kSeveralMembersSince;
  if (single) request.members.push_back({std::move(request.member_id)});
  CallCoordinator<kafka::LeaveGroupResponse>(
      call, std::move(request),
      [call, single](kafka::LeaveGroupResponse response) {
        for (const auto& member : response.members) {
          if (member.error_code == kafka::Error::kNone) continue;
          call->Count(member.error_code);
          if (single) response.error_code = member.error_code;
        }
        call->Reply(response);
      });
}

}  // namespace barnabas::broker
