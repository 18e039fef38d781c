#include "broker/partition/transaction_gate.h"

#include <gtest/gtest.h>

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::broker {
namespace {

// The partition and the coordinator of a gate.
class TransactionGateTest : public testing::Test,
                            public TransactionGate::Owner,
                            public TransactionCalls {
 protected:
  std::shared_ptr<void> Share() override { return alive_; }
  void Produce(ProducedBatch) override { ++produced_; }
  void ConfirmLeadership(
      LeaderEpoch, absl::AnyInvocable<void(const absl::Status&)>) override {
    ++probes_;
  }
  void Refuse(const ProducedBatch&, const absl::Status& why) override {
    refusal_ = why;
  }
  void OnOrphanAborted(ProducerId, Offset) override { ADD_FAILURE(); }
  void Call(transaction::Call, absl::Duration, TransactionDone done) override {
    done(answer_);
  }
  absl::Duration inquiry_interval() const override { return absl::Hours(1); }

  // The log knows the producer, and the coordinator answers after `wait`.
  void SendFirstBatch(absl::Duration wait = absl::ZeroDuration()) {
    support::FaultFiles files;
    support::FakeClock clock;
    ASSERT_OK(files.CreateDirectory("log"));
    ASSERT_OK_AND_ASSIGN(const auto log, log::PartitionLog::Open(
                                             log::OptionsOn(&files, &clock)));
    support::SimScheduler scheduler(1);
    support::SimEventLoop loop(&scheduler);
    TransactionGate gate({}, &loop, this, this);
    gate.BeginTerm(log.get(), LeaderEpoch(0));
    ProducedBatch batch;
    batch.header.producer_id = TransactionalProducerId(1, PartitionIndex(0));
    batch.transaction =
        std::make_shared<BatchTransaction>(BatchTransaction{"id", true});
    const ProducedBatch marker =
        MarkerBatch({batch.header.producer_id, ProducerEpoch(0),
                     TransactionNumber(0), /*commit=*/true},
                    {}, clock, nullptr);
    ASSERT_OK(
        log->AppendAsLeader({marker.header, marker.slices}, LeaderEpoch(0)));
    batch.header.producer_epoch = ProducerEpoch(0);
    EXPECT_EQ(gate.Check(&batch), TransactionGate::Verdict::kTaken);
    clock.Advance(wait);
    scheduler.RunReady();
  }

  const std::shared_ptr<void> alive_ = std::make_shared<int>();
  absl::StatusOr<transaction::Answer> answer_;
  absl::Status refusal_;
  int produced_ = 0;
  int probes_ = 0;
};

TEST_F(TransactionGateTest, AnAdmittedBatchNeedsNoProbe) {
  answer_ = transaction::Answer();
  answer_->set_transaction_number(1);
  SendFirstBatch();
  EXPECT_EQ(produced_, 1);
  EXPECT_EQ(probes_, 0);
}

TEST_F(TransactionGateTest, ABatchIsRefusedIfItsProducerExpiresWhileItWaits) {
  answer_ = transaction::Answer();
  answer_->set_transaction_number(1);
  SendFirstBatch(absl::Hours(25));
  EXPECT_EQ(produced_, 0);
  EXPECT_EQ(CodeOf(refusal_), ErrorCode::kNotEnoughReplicas);
}

TEST_F(TransactionGateTest, ALeaderThatReachesNoCoordinatorProbesItsFollowers) {
  answer_ = MakeError(ErrorCode::kCoordinatorNotAvailable, "no answer");
  SendFirstBatch();
  EXPECT_EQ(CodeOf(refusal_), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(probes_, 1);
}

}  // namespace

}  // namespace barnabas::broker
