#include "proto/types/offsets_topic.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string_view>

#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "tests/controller/active/rig.h"
#include "tests/support/matchers.h"

namespace barnabas::active {
namespace {

using support::HasErrorCode;
using ::testing::ElementsAre;

auto CreateOffsetsTopic(Rig& rig) {
  return rig.Call<internal::v1::CreateOffsetsTopicResponse>(
      internal::v1::CreateOffsetsTopicRequest());
}

class OffsetsTopicTest : public testing::Test {
 protected:
  void SetUp() override {
    rig_.Lead();
    rig_.Commit();
  }
  void TearDown() override { EXPECT_EQ(rig_.Fault(), ""); }

  void Start(int32_t broker) {
    Register(rig_, broker);
    rig_.Commit();
    Beat(rig_, broker);
    rig_.Commit();
  }
  void CreateOn(int32_t brokers) {
    for (int32_t id = 1; id <= brokers; ++id) Start(id);
    ASSERT_OK(CreateOffsetsTopic(rig_));
  }
  image::TopicState Topic() const {
    return *rig_.image().FindTopic(std::string_view(kOffsetsTopic));
  }
  v1::TopicConfig Config() const {
    return config::TopicConfigOf(rig_.image(), Topic().id);
  }
  std::set<size_t> ReplicaCounts() const {
    std::set<size_t> counts;
    for (const auto& each : Topic().partitions)
      counts.insert(each.replicas.size());
    return counts;
  }
  // Broker 1, which leads all partitions, reports all replicas as in sync.
  void CatchUp() {
    const auto identify = [this](BrokerId id, auto* message) {
      message->set_broker_id(id.value());
      message->set_broker_epoch(rig_.image().FindBroker(id)->epoch.value());
    };
    internal::v1::AlterPartitionsRequest request;
    identify(BrokerId(1), &request);
    for (const image::PartitionState& partition : Topic().partitions) {
      auto* const proposal = request.add_proposals();
      proposal->set_topic_id(Topic().id.ToString());
      proposal->set_partition(request.proposals_size() - 1);
      proposal->set_leader_epoch(partition.leader_epoch.value());
      proposal->set_partition_epoch(partition.partition_epoch.value());
      for (BrokerId id : partition.replicas) identify(id, proposal->add_isr());
    }
    ASSERT_OK(rig_.Call<internal::v1::AlterPartitionsResponse>(request));
    Beat(rig_, 1);
    rig_.Commit();
  }
  v1::Error MoveOff(int32_t broker) {
    v1::ReassignPartitionsRequest request;
    request.add_off_brokers(broker);
    const auto response = rig_.Call<v1::ReassignPartitionsResponse>(request);
    for (int i = 0; i < 2; ++i) Beat(rig_, 1);
    rig_.Commit();
    return response.value().results(0).error();
  }
  // Without a value, it resets the setting.
  v1::ErrorCode Alter(const char* key, const char* value) {
    v1::AlterTopicsRequest request;
    request.add_topics()->set_name(kOffsetsTopic);
    v1::SettingValue* const setting = request.mutable_topics(0)->add_settings();
    setting->set_key(key);
    if (value != nullptr) setting->set_value(value);
    return rig_.Call<v1::AlterTopicsResponse>(request)
        .value()
        .results(0)
        .error()
        .code();
  }

  Rig rig_{1, image::kGroupsLevel};
};

TEST_F(OffsetsTopicTest, ItNeedsItsFeatureLevelAndABroker) {
  Rig old(1, image::kGroupsLevel - 1);
  old.Lead();
  old.Commit();
  EXPECT_THAT(CreateOffsetsTopic(old),
              HasErrorCode(ErrorCode::kUnsupportedFeature));
  EXPECT_THAT(CreateOffsetsTopic(rig_),
              HasErrorCode(ErrorCode::kBrokerNotAvailable));
}

TEST_F(OffsetsTopicTest, ItIsCreatedOnce) {
  CreateOn(4);
  EXPECT_EQ(Topic().partitions.size(), 50u);
  EXPECT_THAT(ReplicaCounts(), ElementsAre(3));
  EXPECT_EQ(Config().cleanup_policy(), "compact");
  EXPECT_EQ(Config().min_insync_replicas(), 2);
  const LogIndex version = rig_.image().version();
  Beat(rig_, 1);
  EXPECT_EQ(CreateOffsetsTopic(rig_).value().metadata_version(),
            version.value());
}

TEST_F(OffsetsTopicTest, ItHasThreeReplicasAlsoIfABrokerIsDown) {
  Register(rig_, 3);
  rig_.Commit();
  CreateOn(2);
  EXPECT_THAT(ReplicaCounts(), ElementsAre(3));
  EXPECT_EQ(Config().min_insync_replicas(), 2);
}

TEST_F(OffsetsTopicTest, ItGrowsToThreeReplicasAsBrokersJoin) {
  CreateOn(1);
  Start(2);
  CatchUp();
  EXPECT_THAT(ReplicaCounts(), ElementsAre(2));
  Start(3);
  Start(4);
  EXPECT_EQ(Config().min_insync_replicas(), 1);
  CatchUp();
  EXPECT_THAT(ReplicaCounts(), ElementsAre(3));
  EXPECT_EQ(Config().min_insync_replicas(), 2);
  std::map<int32_t, int> preferred;
  for (const auto& each : Topic().partitions)
    ++preferred[each.replicas[0].value()];
  EXPECT_EQ(preferred, (std::map<int32_t, int>{{1, 17}, {2, 16}, {3, 17}}));
}

TEST_F(OffsetsTopicTest, OneOfThreeBrokersCanBeEmptiedAfterItWasDrained) {
  CreateOn(3);
  EXPECT_THAT(MoveOff(3).hint(), testing::HasSubstr("broker drain 3"));
  v1::DrainBrokersRequest drain;
  drain.add_broker_ids(3);
  ASSERT_OK(rig_.Call<v1::DrainBrokersResponse>(drain));
  EXPECT_EQ(MoveOff(3).message(), "");
  EXPECT_TRUE(rig_.image().PartitionsOn(BrokerId(3)).empty());
  EXPECT_EQ(Config().min_insync_replicas(), 1);
}

TEST_F(OffsetsTopicTest, ADeadBrokerCanBeDecommissioned) {
  CreateOn(3);
  Close(rig_, rig_.brokers().NewestOf(3), Evidence::kProcessGone);
  EXPECT_EQ(MoveOff(3).message(), "");
  v1::DecommissionBrokersRequest request;
  request.add_broker_ids(3);
  ASSERT_OK(rig_.Call<v1::DecommissionBrokersResponse>(request));
  EXPECT_EQ(rig_.image().FindBroker(BrokerId(3)), nullptr);
}

TEST_F(OffsetsTopicTest, UsersChangeOnlyHarmlessSettings) {
  CreateOn(3);
  EXPECT_EQ(Alter("cleanup.policy", nullptr), v1::ERROR_CODE_INVALID_SETTING);
  EXPECT_EQ(Alter("flush", "os"), v1::ERROR_CODE_INVALID_SETTING);
  EXPECT_EQ(Alter("min.insync.replicas", "1"), v1::ERROR_CODE_INVALID_SETTING);
  EXPECT_EQ(Alter("segment.ms", "60000"), v1::ERROR_CODE_UNSPECIFIED);
}

TEST_F(OffsetsTopicTest, UsersCannotAddPartitions) {
  CreateOn(1);
  v1::AddPartitionsRequest request;
  request.add_topics()->set_name(kOffsetsTopic);
  request.mutable_topics(0)->set_total(51);
  EXPECT_EQ(rig_.Call<v1::AddPartitionsResponse>(request)
                .value()
                .results(0)
                .error()
                .code(),
            v1::ERROR_CODE_INVALID_REQUEST);
}

}  // namespace
}  // namespace barnabas::active
