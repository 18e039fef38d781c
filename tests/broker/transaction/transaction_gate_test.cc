#include "broker/partition/transaction_gate.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/batches.h"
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
  void OnMarkersLost(Offset) override { ADD_FAILURE(); }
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

// The log has an open transaction at offset 0, from the leader epoch before.
class RestoredGateTest : public TransactionGateTest {
 protected:
  static constexpr ProducerId kProducer =
      TransactionalProducerId(1, PartitionIndex(0));

  void SetUp() override {
    ASSERT_OK(files_.CreateDirectory("log"));
    ASSERT_OK_AND_ASSIGN(
        log_, log::PartitionLog::Open(log::OptionsOn(&files_, &clock_)));
    const ProducedBatch first = Batch(0, 0);
    ASSERT_OK(
        log_->AppendAsLeader({first.header, first.slices}, LeaderEpoch(0)));
    answer_ = transaction::Answer();
    answer_->set_found(true);
    answer_->set_transaction_number(2);
    gate_.BeginTerm(log_.get(), LeaderEpoch(1));
  }

  void Produce(ProducedBatch batch) override {
    if (gate_.Check(&batch) == TransactionGate::Verdict::kAppend)
      ASSERT_OK(
          log_->AppendAsLeader({batch.header, batch.slices}, LeaderEpoch(1)));
  }
  void OnMarkersLost(Offset from) override { losses_.push_back(from); }

  ProducedBatch Batch(int16_t epoch, int32_t sequence) {
    const auto bytes = std::make_shared<std::string>(support::BatchOf(
        {{clock_.WallMs(), "k", "v", {}}}, record::Codec::kNone,
        {kProducer, ProducerEpoch(epoch), sequence}));
    ProducedBatch batch;
    batch.header = record::BatchHeader::Parse(*bytes).value();
    batch.slices = {*bytes};
    batch.keeper = bytes;
    batch.transaction = std::make_shared<BatchTransaction>();
    return batch;
  }
  void Commit(int16_t epoch, int32_t marked_epoch, int64_t marked_end) {
    scheduler_.RunReady();
    Produce(MarkerBatch({kProducer, ProducerEpoch(epoch), TransactionNumber(2),
                         /*commit=*/true},
                        {.epoch = ProducerEpoch(epoch),
                         .marked_epoch = LeaderEpoch(marked_epoch),
                         .marked_end = Offset(marked_end)},
                        clock_, nullptr));
    EXPECT_OK(refusal_);
    EXPECT_TRUE(log_->producers().open().empty());
  }
  bool AbortedOnlyTheFirstBatch() const {
    return log_->producers().first_abort() == Offset(1);
  }

  support::FaultFiles files_;
  support::FakeClock clock_;
  std::shared_ptr<log::PartitionLog> log_;
  support::SimScheduler scheduler_{1};
  support::SimEventLoop loop_{&scheduler_};
  TransactionGate gate_{{}, &loop_, this, this};
  std::vector<Offset> losses_;
};

TEST_F(RestoredGateTest, ATransactionContinuesIfNothingIsLost) {
  Produce(Batch(0, 1));
  Commit(0, 0, 1);
  EXPECT_FALSE(log_->producers().first_abort().has_value());
  EXPECT_TRUE(losses_.empty());
}

TEST_F(RestoredGateTest, TheEndOfALaterLeaderShowsNoLoss) {
  Commit(0, 2, 9);
  EXPECT_FALSE(log_->producers().first_abort().has_value());
  EXPECT_TRUE(losses_.empty());
}

TEST_F(RestoredGateTest, ABatchOfALaterEpochAbortsTheOpenTransaction) {
  Produce(Batch(1, 0));
  Commit(1, 0, 0);
  EXPECT_TRUE(AbortedOnlyTheFirstBatch());
}

TEST_F(RestoredGateTest, AMarkerOfALaterEpochDoesNotCommitIt) {
  Commit(1, 0, 0);
  EXPECT_TRUE(AbortedOnlyTheFirstBatch());
}

TEST_F(RestoredGateTest, AFirstAdmissionAbortsItInTheSameEpoch) {
  answer_->set_first_admission(true);
  Produce(Batch(0, 1));
  Commit(0, 0, 0);
  EXPECT_TRUE(AbortedOnlyTheFirstBatch());
}

TEST_F(RestoredGateTest, ALostEndAbortsItAndIsReportedOnce) {
  answer_->mutable_marked_end()->set_offset(2);
  Produce(Batch(0, 1));
  Commit(0, 0, 2);
  EXPECT_TRUE(AbortedOnlyTheFirstBatch());
  EXPECT_EQ(log_->facts().log_end, Offset(4));
  EXPECT_EQ(losses_, std::vector{Offset(1)});
}

}  // namespace

}  // namespace barnabas::broker
