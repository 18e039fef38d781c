// DeleteGroups and OffsetDelete: delete groups without members, or some of the
// offsets of a group.
#include <utility>
#include <vector>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"

namespace barnabas::broker {

void ServeDeleteGroups(const KafkaCallPtr& call,
                       kafka::DeleteGroupsRequest request) {
  using Response = kafka::DeleteGroupsResponse;
  CallForEachGroup<group::KafkaGroupDeletion, Response::Result>(
      call, std::move(request.groups_names),
      [call](std::vector<Response::Result> results) {
        call->Reply(Response{.results = std::move(results)});
      });
}

void ServeOffsetDelete(const KafkaCallPtr& call,
                       kafka::OffsetDeleteRequest request) {
  ReplyFromCoordinator<kafka::OffsetDeleteResponse>(call, std::move(request));
}

}  // namespace barnabas::broker
