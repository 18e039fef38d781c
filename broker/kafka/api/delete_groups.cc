// DeleteGroups and OffsetDelete: delete groups without members, or some of the
// offsets of a group.
#include <utility>
#include <vector>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/rights.h"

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
  using Response = kafka::OffsetDeleteResponse;
  const absl::Status of_group =
      Authorize(*call, v1::OPERATION_DELETE, access::Group(request.group_id));
  if (!of_group.ok())
    return call->Reply(Response{.error_code = call->ErrorOf(of_group)});
  std::vector<Response::Topic> refused;
  std::erase_if(request.topics, [&](const auto& topic) {
    const absl::Status allowed =
        Authorize(*call, v1::OPERATION_READ, access::Topic(topic.name));
    if (allowed.ok()) return false;
    refused.push_back({topic.name});
    for (const auto& [index] : topic.partitions)
      refused.back().partitions.push_back({index, call->ErrorOf(allowed)});
    return true;
  });
  CallCoordinator<Response>(
      call, std::move(request), [call, refused](Response response) {
        if (response.error_code == kafka::Error::kNone)
          response.topics.insert(response.topics.end(), refused.begin(),
                                 refused.end());
        call->Reply(response);
      });
}

}  // namespace barnabas::broker
