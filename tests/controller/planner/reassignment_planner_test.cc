#include "controller/planner/reassignment_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/controller/planner/partition_text.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

using image::ImageBuilder;
using support::HasErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

v1::ReassignPartitionsRequest MoveTo(const std::vector<int32_t>& replicas) {
  v1::ReassignPartitionsRequest request;
  v1::PartitionReassignment* moved = request.add_partitions();
  moved->mutable_topic()->set_name("t");
  for (int32_t id : replicas) moved->add_replicas(id);
  return request;
}

v1::ReassignPartitionsRequest Cancel() {
  v1::ReassignPartitionsRequest request = MoveTo({});
  request.mutable_partitions(0)->set_cancel(true);
  return request;
}

v1::ReassignPartitionsResponse Plan(
    ImageBuilder& builder, const v1::ReassignPartitionsRequest& request) {
  const auto planned = PlanReassignment(ContextOf(builder), request);
  EXPECT_OK(planned);
  if (!planned.ok()) return {};
  if (!planned->records.empty()) Apply(planned->records, builder);
  return planned->response;
}

TEST(ReassignmentPlanner, NewReplicasAreAddedBeforeOthersAreRemoved) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Broker(4);
  const auto response = Plan(builder, MoveTo({4, 2, 3}));
  EXPECT_TRUE(response.results(0).changed());
  EXPECT_THAT(response.results(0).replicas_before(), ElementsAre(1, 2, 3));
  const image::PartitionState& partition = FirstPartition(builder);
  EXPECT_EQ(partition.replicas, Ids({4, 2, 3, 1}));
  EXPECT_EQ(partition.adding, Ids({4}));
  EXPECT_EQ(partition.removing, Ids({1}));
  EXPECT_EQ(TextOf(partition), "isr 1 2 3, led by 1");
}

TEST(ReassignmentPlanner, WhatNeedsNoCopyTakesEffectAtOnce) {
  ImageBuilder builder = ReplicatedCluster();
  EXPECT_TRUE(Plan(builder, MoveTo({3, 1, 2})).results(0).changed());
  EXPECT_EQ(FirstPartition(builder).replicas, Ids({3, 1, 2}));
  EXPECT_TRUE(Plan(builder, MoveTo({1, 2})).results(0).changed());
  EXPECT_EQ(FirstPartition(builder).replicas, Ids({1, 2}));
  EXPECT_THAT(FirstPartition(builder).removing, IsEmpty());
  EXPECT_FALSE(Plan(builder, MoveTo({1, 2})).results(0).changed());
}

TEST(ReassignmentPlanner, ACancelledMoveLeavesTheFormerReplicas) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Broker(4);
  EXPECT_EQ(Plan(builder, Cancel()).results(0).error().code(),
            v1::ERROR_CODE_NOTHING_TO_CHANGE);
  Plan(builder, MoveTo({4, 2, 3}));
  EXPECT_TRUE(Plan(builder, Cancel()).results(0).changed());
  EXPECT_EQ(FirstPartition(builder).replicas, Ids({2, 3, 1}));
  EXPECT_THAT(FirstPartition(builder).adding, IsEmpty());
  EXPECT_THAT(FirstPartition(builder).removing, IsEmpty());
}

TEST(ReassignmentPlanner, ALaterMoveReplacesAnUnfinishedOne) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Broker(4).Broker(5);
  Plan(builder, MoveTo({4, 2, 3}));
  Plan(builder, MoveTo({5, 2, 3}));
  EXPECT_EQ(FirstPartition(builder).replicas, Ids({5, 2, 3, 1}));
  EXPECT_EQ(FirstPartition(builder).adding, Ids({5}));
}

TEST(ReassignmentPlanner, InvalidReplicasAreRefused) {
  ImageBuilder builder = ReplicatedCluster();
  builder.FencedBroker(4);
  const std::vector<std::vector<int32_t>> cases = {{}, {1, 1}, {1, 9}, {1, 4}};
  for (const std::vector<int32_t>& replicas : cases) {
    EXPECT_EQ(Plan(builder, MoveTo(replicas)).results(0).error().code(),
              v1::ERROR_CODE_INVALID_REPLICA_ASSIGNMENT);
  }
  v1::ReassignPartitionsRequest both = MoveTo({1});
  both.add_off_brokers(2);
  EXPECT_THAT(PlanReassignment(ContextOf(builder), both),
              HasErrorCode(ErrorCode::kInvalidRequest));
  ImageBuilder old(2);
  old.Broker(1).Topic("t", {{1}});
  EXPECT_THAT(PlanReassignment(ContextOf(old), MoveTo({1})),
              HasErrorCode(ErrorCode::kUnsupportedFeature));
}

TEST(ReassignmentPlanner, OneNewBrokerGetsAnEqualShare) {
  ImageBuilder builder(3);
  v1::ReassignPartitionsRequest request;
  for (int32_t id : {1, 2, 3, 4}) {
    builder.Broker(id);
    request.add_over_brokers(id);
  }
  builder.Topic("t", std::vector<std::vector<int32_t>>(12, {1, 2, 3}));
  const auto response = Plan(builder, request);
  std::vector<int32_t> loads = {12, 12, 12, 0};
  for (const v1::ReassignmentResult& result : response.results()) {
    for (int32_t id : result.replicas_before()) --loads[id - 1];
    for (int32_t id : result.replicas()) ++loads[id - 1];
  }
  EXPECT_THAT(loads, ElementsAre(9, 9, 9, 9));
}

TEST(ReassignmentPlanner, ANewBrokerGetsAShareOfEachTopic) {
  ImageBuilder builder(3);
  v1::ReassignPartitionsRequest request;
  for (int32_t id : {1, 2, 3, 4}) {
    builder.Broker(id);
    request.add_over_brokers(id);
  }
  for (const char* name : {"a", "b", "c", "d"})
    builder.Topic(name, std::vector<std::vector<int32_t>>(12, {1, 2, 3}));
  Plan(builder, request);
  std::map<TopicId, int> shares;
  for (const TopicPartition& key : builder.image().PartitionsOn(BrokerId(4)))
    ++shares[key.topic];
  EXPECT_EQ(shares.size(), 4);
  for (const auto& [topic, share] : shares) EXPECT_EQ(share, 9);
}

TEST(ReassignmentPlanner, ANewReplicaThatLeadsStaysNewInALaterMove) {
  image::PartitionState partition;
  partition.replicas = Ids({3, 4, 1, 2});
  partition.adding = Ids({3, 4});
  partition.removing = Ids({1, 2});
  partition.isr = Ids({3, 2});
  partition.leader = BrokerId(3);
  BeginMove(Ids({3, 5}), 1, partition);
  EXPECT_EQ(partition.adding, Ids({3, 5}));
}

// Three racks with two brokers each, and a topic on the brokers 1, 2 and 3.
ImageBuilder Racks() {
  ImageBuilder builder(3);
  builder.Broker(1, "a").Broker(2, "b").Broker(3, "c");
  builder.Broker(4, "a").Broker(5, "b").Broker(6, "c");
  std::vector<std::vector<int32_t>> lists;
  lists.reserve(6);
  for (int i = 0; i < 6; ++i) {
    lists.push_back({1 + i % 3, 1 + (i + 1) % 3, 1 + (i + 2) % 3});
  }
  builder.Topic("t", lists);
  return builder;
}

// The replicas that partitions keep after their moves.
std::vector<std::vector<BrokerId>> Targets(const ImageBuilder& builder) {
  std::vector<std::vector<BrokerId>> targets;
  for (const auto& partition :
       builder.image().FindTopic(std::string_view("t"))->partitions) {
    std::vector<BrokerId>& target = targets.emplace_back();
    for (BrokerId id : partition.replicas) {
      if (!Contains(partition.removing, id)) target.push_back(id);
    }
  }
  return targets;
}

TEST(ReassignmentPlanner, ReplicasMoveOffABrokerWithinItsRack) {
  ImageBuilder builder = Racks();
  v1::ReassignPartitionsRequest request;
  request.add_off_brokers(1);
  EXPECT_EQ(Plan(builder, request).results_size(), 6);
  for (const std::vector<BrokerId>& target : Targets(builder)) {
    EXPECT_EQ(std::set<BrokerId>(target.begin(), target.end()),
              (std::set<BrokerId>{BrokerId(2), BrokerId(3), BrokerId(4)}));
  }
  EXPECT_EQ(Plan(builder, request).results_size(), 0) << "they are moving";
}

TEST(ReassignmentPlanner, PartitionsSpreadEvenlyAndMoveLittle) {
  ImageBuilder builder = Racks();
  v1::ReassignPartitionsRequest request;
  for (int32_t id = 1; id <= 6; ++id) request.add_over_brokers(id);
  Plan(builder, request);
  std::map<BrokerId, int> replicas;
  int kept = 0;
  for (const std::vector<BrokerId>& target : Targets(builder)) {
    std::set<int32_t> racks;
    for (BrokerId id : target) {
      ++replicas[id];
      racks.insert(id.value() % 3);
      if (id <= BrokerId(3)) ++kept;
    }
    EXPECT_EQ(racks.size(), 3u);
  }
  for (const auto& [id, count] : replicas) EXPECT_EQ(count, 3) << id.value();
  EXPECT_EQ(kept, 9);
}

TEST(ReassignmentPlanner, TooFewBrokersFailEachPartition) {
  ImageBuilder builder = ReplicatedCluster();
  v1::ReassignPartitionsRequest request;
  request.add_off_brokers(1);
  const auto response = Plan(builder, request);
  ASSERT_EQ(response.results_size(), 1);
  EXPECT_EQ(response.results(0).error().code(),
            v1::ERROR_CODE_INVALID_REPLICA_ASSIGNMENT);
  EXPECT_EQ(FirstPartition(builder).replicas, Ids({1, 2, 3}));
}

TEST(ReassignmentPlanner, OnlyPartitionsWithTooFewReplicasGetMore) {
  ImageBuilder builder = ReplicatedCluster();
  builder.Topic("two", {{3, 1}});
  v1::ReassignPartitionsRequest request;
  request.set_min_replicas(3);
  const auto response = Plan(builder, request);
  ASSERT_EQ(response.results_size(), 1);
  EXPECT_THAT(response.results(0).replicas(), ElementsAre(3, 1, 2));
  request.set_min_replicas(4);
  EXPECT_TRUE(Plan(builder, request).results(0).has_error());
}

}  // namespace
}  // namespace barnabas::planner
