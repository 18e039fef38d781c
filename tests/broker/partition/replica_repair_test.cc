#include "broker/partition/replica_repair.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "storage/env/metrics.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
namespace {

// The test answers the proposals.
struct HeldProposals final : PartitionReporter {
  void Propose(internal::v1::PartitionProposal, Done done) override {
    answers.push_back(std::move(done));
  }
  std::vector<Done> answers;
};

TEST(ReplicaRepairTest, AnAnswerForAnEarlierLogPermitsNoReplacement) {
  support::SimScheduler scheduler(1);
  support::SimEventLoop loop(&scheduler);
  env::Registry registry;
  ReplicationMetrics metrics(&registry);
  HeldProposals controller;
  int replaced = 0;
  ReplicaRepair repair({.self = BrokerId(2),
                        .control = &loop,
                        .reporter = &controller,
                        .metrics = &metrics,
                        .copy_again = [&replaced](const UnusableLog&) {
                          ++replaced;
                          return true;
                        }});
  image::ImageBuilder builder(image::kLogComparisonLevel);
  builder.Broker(1).Broker(2).Topic("t", {{1, 2}});
  const UnusableLog damage{
      .key = {image::TestId(1), PartitionIndex(0)},
      .why = MakeError(ErrorCode::kCorruptRecord, "damaged"),
      .damaged = true};
  const auto change_partition = [&] {
    builder.Add([&](internal::v1::ClusterRecord& record) {
      auto& change = *record.mutable_partition_change();
      change.set_topic_id(damage.key.topic.ToString());
      change.set_has_isr(true);
      change.add_isr(1);
    });
    repair.OnImage(builder.image());
  };
  const auto accept = [&](size_t proposal) {
    controller.answers.at(proposal)(absl::OkStatus(), false);
    scheduler.RunFor(absl::Milliseconds(1));
  };
  repair.OnImage(builder.image());
  repair.Add(damage);
  // The change arrives before its answer, so the broker reports again.
  change_partition();
  accept(0);
  ASSERT_EQ(replaced, 1);

  change_partition();
  repair.Add(damage);
  accept(1);
  EXPECT_EQ(replaced, 1);
  accept(2);
  change_partition();
  EXPECT_EQ(replaced, 2);
}

}  // namespace
}  // namespace barnabas::broker
