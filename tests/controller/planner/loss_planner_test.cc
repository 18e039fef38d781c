#include "controller/planner/loss_planner.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "controller/planner/broker_planner.h"
#include "controller/planner/log_election.h"
#include "metadata/image/features.h"
#include "metadata/image/snapshot_bytes.h"
#include "metadata/view/health_view.h"
#include "tests/controller/planner/replan.h"

namespace barnabas::planner {
namespace {

class LossPlannerTest : public testing::Test {
 protected:
  LossPlannerTest() { builder_.Broker(1).Topic("t", {{1}}); }

  void LoseInElection(int64_t now_ms) {
    Records records;
    auto* const change = AddPartitionChange(key_, records);
    change->set_leader(1);
    NewLoss(builder_.image(),
            builder_.image().FindPartition(key_)->leader_epoch.Next(),
            internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION, now_ms)
        .WriteTo(change->mutable_loss());
    // Another election follows.
    AddPartitionChange(key_, records)->set_leader(1);
    Apply(records, builder_);
  }

  void ReportFromBroker(size_t count) {
    internal::v1::BrokerHeartbeat heartbeat;
    heartbeat.set_broker_epoch(
        builder_.image().FindBroker(BrokerId(1))->epoch.value());
    for (size_t i = 0; i < count; ++i)
      heartbeat.add_losses()->set_message(std::to_string(i));
    heartbeat.set_last_loss(7);
    ASSERT_OK_AND_ASSIGN(
        const auto planned,
        PlanHeartbeat(ContextOf(builder_), BrokerId(1), heartbeat, false));
    EXPECT_EQ(planned.response.last_stored_loss(), 7);
    Apply(planned.records, builder_);
  }

  void Confirm() {
    ASSERT_OK_AND_ASSIGN(const auto planned,
                         PlanConfirmLosses(ContextOf(builder_), request_));
    if (!planned.records.empty()) Apply(planned.records, builder_);
  }

  // Counts the findings of a controller that starts from a snapshot much later.
  int Findings() const {
    return view::CheckHealth(
               *image::ReadSnapshot(image::SnapshotBytes(builder_.image())),
               {.now_ms = INT64_MAX})
        .findings_size();
  }

  const TopicPartition key_{image::TestId(1), PartitionIndex(0)};
  image::ImageBuilder builder_{image::kSafeguardsLevel};
  v1::ConfirmLossesRequest request_;
};

TEST_F(LossPlannerTest, EachReportStaysUntilItsSubjectIsConfirmed) {
  LoseInElection(5);
  ReportFromBroker(1);
  ReportFromBroker(2);
  EXPECT_EQ(Findings(), 3);
  request_.add_subjects("topic t");
  Confirm();
  EXPECT_EQ(Findings(), 2);
  EXPECT_EQ(builder_.image().FindPartition(key_)->loss.epoch, LeaderEpoch(1));
  request_.set_subjects(0, "broker 1");
  Confirm();
  EXPECT_EQ(Findings(), 0);
}

TEST_F(LossPlannerTest, AConfirmationDoesNotCoverALaterLoss) {
  LoseInElection(5);
  request_.set_all(true);
  request_.set_until_ms(5);
  Confirm();
  EXPECT_EQ(Findings(), 0);
  LoseInElection(6);
  Confirm();
  EXPECT_EQ(Findings(), 1);
}

TEST_F(LossPlannerTest, AnEmptyRequestAndADryRunConfirmNothing) {
  LoseInElection(5);
  EXPECT_THAT(PlanConfirmLosses(ContextOf(builder_), request_),
              support::HasErrorCode(ErrorCode::kInvalidRequest));
  request_.set_all(true);
  request_.set_validate_only(true);
  Confirm();
  EXPECT_EQ(Findings(), 1);
}

TEST_F(LossPlannerTest, TheReportsOfBrokersAreBounded) {
  ReportFromBroker(kReportedLossesMax + 9);
  EXPECT_EQ(Findings(), kReportedLossesMax + 1);
}

}  // namespace
}  // namespace barnabas::planner
