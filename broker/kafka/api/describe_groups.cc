// DescribeGroups: the members of groups, with their subscriptions and
// assignments as bytes.
#include <utility>
#include <vector>

#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"

namespace barnabas::broker {

void ServeDescribeGroups(const KafkaCallPtr& call,
                         kafka::DescribeGroupsRequest request) {
  using Response = kafka::DescribeGroupsResponse;
  CallForEachGroup<group::ClassicGroupLookup, Response::Group>(
      call, std::move(request.groups),
      [call, operations = request.include_authorized_operations](
          std::vector<Response::Group> groups) {
        for (Response::Group& group : groups) {
          if (operations && group.error_code == kafka::Error::kNone)
            group.authorized_operations = kAllGroupOperations;
        }
        call->Reply(Response{.groups = std::move(groups)});
      });
}

}  // namespace barnabas::broker
