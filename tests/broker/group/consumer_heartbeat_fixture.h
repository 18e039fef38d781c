// The fixture of the tests with members that send ConsumerGroupHeartbeat.
#ifndef BARNABAS_TESTS_BROKER_GROUP_CONSUMER_HEARTBEAT_FIXTURE_H_
#define BARNABAS_TESTS_BROKER_GROUP_CONSUMER_HEARTBEAT_FIXTURE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/broker/group/group_core_fixture.h"

namespace barnabas::group {

class ConsumerHeartbeatTest : public GroupCoreTest {
 protected:
  using Beat = kafka::ConsumerGroupHeartbeatRequest;
  using BeatAnswer = kafka::ConsumerGroupHeartbeatResponse;
  using Indexes = std::vector<int32_t>;

  explicit ConsumerHeartbeatTest(int32_t level = image::kSafeguardsLevel)
      : GroupCoreTest(level) {}

  static Beat JoinBeat(const std::string& id,
                       const std::string& instance = "") {
    return {.group_id = "g",
            .member_id = id,
            .instance_id = NullIfEmpty(instance),
            .rebalance_timeout_ms = 5000,
            .subscribed_topic_names = std::vector<std::string>{"orders"},
            .topic_partitions = std::vector<kafka::TopicPartitions>()};
  }
  Beat BeatOf(const std::string& id, int32_t epoch,
              const std::optional<Indexes>& owned = std::nullopt) {
    Beat beat = {.group_id = "g", .member_id = id, .member_epoch = epoch};
    if (owned.has_value()) {
      beat.topic_partitions.emplace().push_back(
          {cluster_.image().FindTopic("orders")->id, *owned});
    }
    return beat;
  }
  BeatAnswer Answer(const Beat& beat) { return Ask<BeatAnswer>(beat, 1); }
  ErrorCode Refusal(const Beat& beat) {
    return CodeOf(answers_.at(Send(beat, 1)).status());
  }
  static Indexes Assigned(const BeatAnswer& answer) {
    const auto& topics = answer.assignment.value().topic_partitions;
    return topics.empty() ? Indexes() : topics[0].partitions;
  }
  kafka::ConsumerGroupDescribeResponse::Group View() {
    return Ask<kafka::ConsumerGroupDescribeResponse::Group>(
        ConsumerGroupLookup{"g"}, 1);
  }

  const Indexes all_ = {0, 1, 2, 3};
};

}  // namespace barnabas::group

#endif  // BARNABAS_TESTS_BROKER_GROUP_CONSUMER_HEARTBEAT_FIXTURE_H_
