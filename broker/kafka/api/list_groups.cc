// ListGroups: the groups that this broker coordinates. Clients ask all brokers.
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/rights.h"

namespace barnabas::broker {
namespace {

// Accepts the named texts in any case, or all texts if none is named.
class ListingFilter {
 public:
  explicit ListingFilter(const std::vector<std::string>& named) {
    for (const std::string& text : named)
      named_.insert(absl::AsciiStrToLower(absl::StripAsciiWhitespace(text)));
  }

  bool Accepts(const std::string& text) const {
    return named_.empty() || named_.contains(absl::AsciiStrToLower(text));
  }

 private:
  std::set<std::string> named_;
};

}  // namespace

void ServeListGroups(const KafkaCallPtr& call,
                     const kafka::ListGroupsRequest& request) {
  using Response = kafka::ListGroupsResponse;
  std::vector<PartitionIndex> led;
  const image::ClusterImage image = call->context().table->image();
  if (const image::TopicState* topic = image.FindTopic(kOffsetsTopic)) {
    for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
      if (topic->partitions[i].leader == call->context().self)
        led.emplace_back(i);
    }
  }
  const auto response = std::make_shared<Response>();
  auto take = [call, response, sees_all = MaySee(*call, access::Cluster()),
               states = ListingFilter(request.states_filter),
               types = ListingFilter(request.types_filter)](
                  size_t, absl::StatusOr<group::KafkaResponse> part) {
    if (!part.ok()) {
      // Clients repeat the call after this code, but not after NOT_COORDINATOR.
      response->error_code = kafka::Error::kCoordinatorLoadInProgress;
      return;
    }
    for (Response::Group& group : std::get<Response>(*part).groups) {
      if (states.Accepts(group.group_state) &&
          types.Accepts(group.group_type) &&
          (sees_all || MaySee(*call, access::Group(group.group_id))))
        response->groups.push_back(std::move(group));
    }
  };
  CallCoordinator(
      call, {.parts = led.size(),
             .make =
                 [led](size_t i) {
                   return CoordinatorParts::Part{led[i], group::KafkaListing()};
                 },
             .take = std::move(take),
             .finish =
                 [call, response] {
                   if (response->error_code != kafka::Error::kNone) {
                     call->Count(response->error_code);
                     response->groups.clear();
                   }
                   call->Reply(*response);
                 }});
}

}  // namespace barnabas::broker
