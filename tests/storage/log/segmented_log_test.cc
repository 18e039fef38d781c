#include "storage/log/segmented_log.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "storage/log/producer_budget.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_reader.h"
#include "storage/record/marker.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"
#include "tests/support/memory_disk.h"

namespace barnabas::log {
namespace {

using support::FileAction;
using support::HasErrorCode;
using support::SimpleBatch;

class SegmentedLogTest : public testing::Test {
 protected:
  SegmentedLogTest() : options_(OptionsOn(&files_, &clock_)) {}

  void SetUp() override { Reopen(); }
  void Reopen() {
    log_.reset();
    ASSERT_OK_AND_ASSIGN(log_, PartitionLog::Open(options_));
  }

  void AppendMany(int count, int epoch = 0) {
    for (int i = 0; i < count; ++i) {
      ASSERT_OK(AppendTo(log_.get(), SimpleBatch(2, 1000 + i), epoch));
    }
  }

  static std::string Produced(int64_t id, int32_t sequence, int count = 1) {
    record::BatchProducer producer;
    producer.id = ProducerId(id);
    producer.epoch = ProducerEpoch(0);
    producer.base_sequence = sequence;
    return SimpleBatch(count, 1000, producer);
  }

  support::FaultFiles files_;
  support::FakeClock clock_;
  PartitionLog::Options options_;
  std::unique_ptr<PartitionLog> log_;
};

TEST_F(SegmentedLogTest, AFollowerKeepsOffsetsAndRefusesGapsAndOverlaps) {
  const std::string first =
      support::Stored(SimpleBatch(3), Offset(0), LeaderEpoch(5));
  ASSERT_OK(FollowTo(log_.get(), first));
  for (const auto& [base, epoch] : {std::pair{4, 5}, {2, 5}, {0, 5}, {3, 4}}) {
    EXPECT_THAT(
        FollowTo(log_.get(), support::Stored(SimpleBatch(1), Offset(base),
                                             LeaderEpoch(epoch))),
        HasErrorCode(ErrorCode::kInvalidRecord))
        << base << " " << epoch;
  }
  EXPECT_EQ(log_->facts().log_end, Offset(3));
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  ASSERT_EQ(batches.size(), 1);
  EXPECT_EQ(batches[0].bytes, first);
}

// A follower of a compacted log.
class LogWithGapsTest : public SegmentedLogTest {
 protected:
  // Appends batches of 2 records with 5 missing offsets before each, in several
  // segments.
  void SetUp() override {
    SegmentedLogTest::SetUp();
    options_.config.offset_gaps = true;
    log_->SetConfig(options_.config);
    for (int i = 0; i < 60; ++i) {
      const std::string batch = support::Stored(
          SimpleBatch(2, 1000 + i), Offset(5 + 7 * i), LeaderEpoch(i / 10));
      ASSERT_OK(FollowTo(log_.get(), batch));
    }
    ASSERT_OK_AND_ASSIGN(batches_, ReadAll(*log_));
    ASSERT_EQ(batches_.size(), 60u);
    ASSERT_GT(log_->facts().segments, 2);
  }

  void ExpectAllBatches() {
    ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
    EXPECT_EQ(batches, batches_);
    std::string memory;
    // Each missing offset leads to the batch after it.
    for (const StoredBatch& batch : batches_) {
      for (int64_t before = 0; before <= 5; ++before) {
        ASSERT_OK_AND_ASSIGN(
            const ReadOutcome read,
            ReadFrom(*log_, batch.base.Plus(-before), 1, &memory));
        EXPECT_EQ(read.bytes, batch.bytes);
      }
    }
    for (int epoch = 0; epoch < 5; ++epoch) {
      const auto end = log_->EndOfEpoch(LeaderEpoch(epoch));
      ASSERT_TRUE(end.has_value());
      EXPECT_EQ(end->second, Offset(5 + 70 * (epoch + 1)));
    }
  }

  std::vector<StoredBatch> batches_;
};

TEST_F(LogWithGapsTest, MissingOffsetsLeadToTheNextBatch) {
  ExpectAllBatches();
}

TEST_F(LogWithGapsTest, RecoveryKeepsTheGaps) {
  for (const bool synced : {false, true}) {
    if (synced) ASSERT_OK(Flush(log_.get()));
    log_.reset();
    ASSERT_OK_AND_ASSIGN(log_, PartitionLog::Open(options_));
    EXPECT_EQ(log_->recovery().cut_bytes, 0);
    ExpectAllBatches();
  }
  ASSERT_OK(log_->Close());
  options_.clean = true;
  ASSERT_OK_AND_ASSIGN(log_, PartitionLog::Open(options_));
  ExpectAllBatches();
}

TEST_F(LogWithGapsTest, RecoveryWithoutThisOptionTruncatesAtTheFirstGap) {
  log_.reset();
  options_.config.offset_gaps = false;
  ASSERT_OK_AND_ASSIGN(log_, PartitionLog::Open(options_));
  EXPECT_GT(log_->recovery().cut_bytes, 0);
  EXPECT_EQ(log_->facts().log_end, Offset(0));
}

TEST_F(LogWithGapsTest, ATruncationInAGapRemovesTheBatchesAfterIt) {
  const StoredBatch& first_removed = batches_[30];
  ASSERT_OK(log_->TruncateSuffix(first_removed.base.Plus(-2)));
  EXPECT_EQ(log_->facts().log_end, batches_[29].next);
  batches_.resize(30);
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  EXPECT_EQ(batches, batches_);
}

TEST_F(SegmentedLogTest, ALeaderOfAnOldEpochIsRefused) {
  AppendMany(1, 3);
  EXPECT_THAT(AppendTo(log_.get(), SimpleBatch(1), 2),
              HasErrorCode(ErrorCode::kFencedLeaderEpoch));
}

TEST_F(SegmentedLogTest, ADuplicateAppendsNothing) {
  ASSERT_OK(AppendTo(log_.get(), Produced(1, 0, 3)).status());
  ASSERT_OK(AppendTo(log_.get(), Produced(1, 3)).status());
  const PartitionLog::Facts before = log_->facts();
  ASSERT_OK_AND_ASSIGN(const AppendOutcome outcome,
                       AppendTo(log_.get(), Produced(1, 0, 3), 8));
  EXPECT_TRUE(outcome.duplicate);
  EXPECT_EQ(outcome.base_offset, Offset(0));
  EXPECT_EQ(outcome.next_offset, Offset(3));
  EXPECT_EQ(log_->facts().log_end, before.log_end);
  EXPECT_EQ(log_->facts().last_epoch, before.last_epoch);
  EXPECT_THAT(AppendTo(log_.get(), Produced(1, 9)),
              HasErrorCode(ErrorCode::kOutOfOrderSequence));
  EXPECT_THAT(AppendTo(log_.get(), Produced(2, 9)),
              HasErrorCode(ErrorCode::kUnknownProducerId));
}

TEST_F(SegmentedLogTest, ProducersExpireByTheClock) {
  ASSERT_OK(AppendTo(log_.get(), Produced(1, 0)).status());
  clock_.Advance(
      absl::Milliseconds(options_.config.producer_expiration_ms / 2));
  ASSERT_OK(AppendTo(log_.get(), Produced(1, 1)).status());
  clock_.Advance(
      absl::Milliseconds(options_.config.producer_expiration_ms + 1));
  EXPECT_THAT(AppendTo(log_.get(), Produced(1, 2)),
              HasErrorCode(ErrorCode::kUnknownProducerId));
}

class ProducerLimitTest : public SegmentedLogTest {
 protected:
  ProducerLimitTest() {
    options_.producer_use = std::make_shared<ProducerUse>();
  }

  // Adds producers until one is refused, and returns their number.
  int Fill(PartitionLog* log) {
    for (int count = 0; count <= kProducersPerPartitionMax; ++count) {
      const auto appended = AppendTo(log, Produced(next_id_++, 0));
      if (appended.ok()) continue;
      EXPECT_THAT(appended, HasErrorCode(ErrorCode::kOverloaded));
      return count;
    }
    return -1;
  }
  void LimitBrokerTo(int64_t producers) {
    options_.config.producer_bytes_max =
        producers * ProducerBudget::kProducerBytes;
    log_->SetConfig(options_.config);
  }
  void PassWindow() {
    clock_.Advance(absl::Milliseconds(options_.config.producer_retry_ms + 1));
  }

  int64_t next_id_ = 1;
};

TEST_F(ProducerLimitTest, NewProducersAreSlowedAndNoneIsForgotten) {
  EXPECT_EQ(Fill(log_.get()), 9002);
  clock_.Advance(absl::Seconds(1));
  EXPECT_EQ(Fill(log_.get()), 2);
  EXPECT_TRUE(AppendTo(log_.get(), Produced(1, 0)).value().duplicate);
  EXPECT_OK(AppendTo(log_.get(), Produced(1, 1)));
}

TEST_F(ProducerLimitTest, TheLogsOfABrokerShareALimit) {
  LimitBrokerTo(100);
  EXPECT_EQ(Fill(log_.get()), 91);
  options_.directory += "2";
  ASSERT_OK_AND_ASSIGN(const auto other, PartitionLog::Open(options_));
  EXPECT_EQ(Fill(other.get()), ProducerBudget::kReservedProducers);
  PassWindow();
  log_->cleaning().ExpireProducers(/*writable=*/true);
  EXPECT_EQ(options_.producer_use->producers.load(), 75);
  EXPECT_GT(Fill(other.get()), 0);
  log_.reset();
  EXPECT_EQ(options_.producer_use->producers.load(), other->producers().size());
}

TEST_F(ProducerLimitTest, NoLimitStopsNewProducersForEver) {
  LimitBrokerTo(0);
  EXPECT_EQ(Fill(log_.get()), ProducerBudget::kReservedProducers);
  PassWindow();
  EXPECT_GT(Fill(log_.get()), 0);
}

TEST_F(ProducerLimitTest, ForgottenProducersDoNotReturnAfterACrash) {
  options_.config.segment_bytes = kMiB;
  const auto run = [this](const std::unique_ptr<FlushJob>& job) {
    ASSERT_NE(job, nullptr);
    log_->FinishFlush(*job, job->Run());
  };
  LimitBrokerTo(400);
  EXPECT_EQ(Fill(log_.get()), 361);
  run(log_->StartFlush());
  PassWindow();
  log_->cleaning().ExpireProducers(/*writable=*/true);
  run(log_->StartCheckpoint());
  EXPECT_EQ(log_->StartCheckpoint(), nullptr);
  Reopen();
  EXPECT_EQ(log_->producers().size(), 300);
  EXPECT_TRUE(AppendTo(log_.get(), Produced(361, 0)).value().duplicate);
}

TEST_F(ProducerLimitTest, TheTimeForRetriesBeginsAgainAfterAnOutage) {
  LimitBrokerTo(100);
  Fill(log_.get());
  PassWindow();
  log_->cleaning().ExpireProducers(/*writable=*/false);
  EXPECT_TRUE(AppendTo(log_.get(), Produced(1, 0)).value().duplicate);
}

TEST_F(ProducerLimitTest, ANewLeaderWithAFullWindowReplacesOnlyOldProducers) {
  for (int64_t i = 0; i < kProducersPerPartitionMax; ++i)
    ASSERT_OK(FollowTo(log_.get(), support::Stored(Produced(next_id_++, 0),
                                                   Offset(i), LeaderEpoch(0))));
  EXPECT_EQ(Fill(log_.get()), 0);
  EXPECT_OK(AppendTo(log_.get(),
                     SimpleBatch(1, clock_.WallMs(),
                                 {ProducerId(next_id_), ProducerEpoch(0), 0})));
}

TEST_F(SegmentedLogTest, AStepOfTheWallClockExpiresNoProducer) {
  ASSERT_OK(AppendTo(log_.get(), Produced(1, 0)).status());
  clock_.JumpWall(
      absl::Milliseconds(2 * options_.config.producer_expiration_ms));
  EXPECT_TRUE(log_->FindProducer(ProducerId(1)).has_value());
  EXPECT_OK(AppendTo(log_.get(), Produced(1, 1)).status());
}

TEST_F(SegmentedLogTest, MarkersAndAbortedBatchesAreNoRecords) {
  const ProducerId id = TransactionalProducerId(1, PartitionIndex(0));
  for (const int32_t number : {0, 1}) {
    ASSERT_OK(AppendTo(log_.get(), Produced(id.value(), 2 * number, 2)));
    ASSERT_OK(AppendTo(
        log_.get(),
        record::BuildMarker({id, ProducerEpoch(0), TransactionNumber(number),
                             /*commit=*/number == 0},
                            1000)));
    ASSERT_OK(log_->cleaning().RollActive(RollWhen::kAlways));
  }
  AppendMany(1);
  EXPECT_TRUE(log_->MayHaveRecords({Offset(1), Offset(6)}).value());
  EXPECT_FALSE(log_->MayHaveRecords({Offset(2), Offset(6)}).value());
  EXPECT_TRUE(log_->MayHaveRecords({Offset(2), Offset(8)}).value());
}

TEST_F(SegmentedLogTest, TheAppendTimeIsWrittenAndReturned) {
  options_.config.timestamp_type = record::TimestampType::kLogAppendTime;
  log_->SetConfig(options_.config);
  const int64_t now_ms = clock_.WallMs();
  ASSERT_OK_AND_ASSIGN(AppendOutcome outcome,
                       AppendTo(log_.get(), Produced(1, 0, 2)));
  EXPECT_EQ(outcome.append_time_ms, now_ms);
  clock_.Advance(absl::Seconds(5));
  ASSERT_OK_AND_ASSIGN(outcome, AppendTo(log_.get(), Produced(1, 0, 2)));
  EXPECT_TRUE(outcome.duplicate);
  EXPECT_EQ(outcome.append_time_ms, now_ms) << "that of the original";
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log_));
  const std::string_view slices[] = {batches[0].bytes};
  ASSERT_OK(record::CheckBatch(slices).status());
  EXPECT_EQ(support::HeaderOf(batches[0].bytes).max_timestamp_ms, now_ms);
}

TEST_F(SegmentedLogTest, OutOfRangeReturnsTheValidRange) {
  AppendMany(20);
  ASSERT_OK(log_->AdvanceStart(Offset(7)));
  std::string memory;
  for (const int64_t from : {0, 6, 41}) {
    const absl::Status status =
        ReadFrom(*log_, Offset(from), 10, &memory).status();
    EXPECT_THAT(status, HasErrorCode(ErrorCode::kOffsetOutOfRange));
    EXPECT_EQ(OffsetRangeOf(status), (OffsetRange{Offset(7), Offset(40)}));
  }
  ASSERT_OK_AND_ASSIGN(const ReadOutcome read,
                       ReadFrom(*log_, Offset(7), 1, &memory));
  EXPECT_EQ(support::HeaderOf(read.bytes).base_offset, Offset(6));
}

// S6: a failed sync is final. Durable data remains readable.
TEST_F(SegmentedLogTest, AFailedSyncIsFinal) {
  AppendMany(5);
  ASSERT_OK(Flush(log_.get()));
  AppendMany(5);
  files_.plan()->Fail({FileAction::kSync, ".log"});
  EXPECT_FALSE(Flush(log_.get()).ok());
  EXPECT_TRUE(log_->facts().failed);
  EXPECT_EQ(log_->facts().durable_end, Offset(10));
  EXPECT_THAT(AppendTo(log_.get(), SimpleBatch(1)),
              HasErrorCode(ErrorCode::kStorageError));
  EXPECT_FALSE(Flush(log_.get()).ok()) << "though the disk works again";
  EXPECT_FALSE(log_->Close().ok());
  std::string memory;
  ASSERT_OK_AND_ASSIGN(const ReadOutcome read,
                       ReadFrom(*log_, Offset(0), 1 << 20, &memory));
  EXPECT_EQ(read.next_offset, Offset(10));
  EXPECT_THAT(ReadFrom(*log_, Offset(12), 10, &memory),
              HasErrorCode(ErrorCode::kStorageError));
}

// S7: a full disk is reported, nothing is lost, and the log continues when
// there is space.
TEST_F(SegmentedLogTest, AppendsContinueAfterAFullDisk) {
  AppendMany(3);
  for (int round = 0; round < 40; ++round) {
    ASSERT_OK_AND_ASSIGN(const auto before, ReadAll(*log_));
    files_.plan()->Fail(
        {FileAction::kWrite, ".log", 0, 1, round % 2 == 0 ? ENOSPC : EDQUOT});
    EXPECT_THAT(AppendTo(log_.get(), SimpleBatch(4)),
                HasErrorCode(ErrorCode::kDiskFull));
    EXPECT_FALSE(log_->facts().failed);
    EXPECT_THAT(ReadAll(*log_), support::IsOkAndHolds(before));
    files_.plan()->Clear();
    AppendMany(1);
    ASSERT_OK(Flush(log_.get()));
  }
  Reopen();
  EXPECT_EQ(log_->facts().log_end, Offset(86));
}

TEST_F(SegmentedLogTest, AppendsContinueAfterANewSegmentCouldNotBeCreated) {
  while (log_->facts().segments == 1) AppendMany(1);
  for (const char* part : {".index", ".timeindex", ".log"}) {
    for (const auto& [error, code] :
         {std::pair{ENOSPC, ErrorCode::kDiskFull},
          std::pair{EMFILE, ErrorCode::kLimitExceeded}}) {
      const int32_t segments = log_->facts().segments;
      files_.plan()->Fail(
          {FileAction::kOpen, part, 0, support::FaultPlan::kForEver, error});
      absl::Status status;
      for (int i = 0; i < 30 && status.ok(); ++i) {
        status = AppendTo(log_.get(), SimpleBatch(2)).status();
      }
      EXPECT_THAT(status, HasErrorCode(code)) << part;
      EXPECT_EQ(log_->facts().segments, segments);
      files_.plan()->Clear();
      AppendMany(1);
      EXPECT_EQ(log_->facts().segments, segments + 1);
    }
  }
  const Offset end = log_->facts().log_end;
  ASSERT_OK(log_->Close());
  Reopen();
  EXPECT_EQ(log_->facts().log_end, end);
}

TEST_F(SegmentedLogTest, AWriteThatCannotBeRolledBackFailsTheLog) {
  AppendMany(1);
  files_.plan()->Fail({FileAction::kWrite, ".log", 0, 1, ENOSPC});
  files_.plan()->Fail({FileAction::kTruncate, ".log"});
  EXPECT_THAT(AppendTo(log_.get(), SimpleBatch(1)),
              HasErrorCode(ErrorCode::kStorageError));
  EXPECT_TRUE(log_->facts().failed);
}

TEST_F(SegmentedLogTest, TruncationRemovesWholeBatchesInAnySegment) {
  AppendMany(60);
  const int32_t segments = log_->facts().segments;
  ASSERT_GT(segments, 2);
  ASSERT_OK(Flush(log_.get()));
  ASSERT_OK(log_->TruncateSuffix(Offset(31)));
  EXPECT_EQ(log_->facts().log_end, Offset(30));
  EXPECT_EQ(log_->facts().durable_end, Offset(30));
  EXPECT_LT(log_->facts().segments, segments);
  AppendMany(10, 4);
  EXPECT_EQ(log_->facts().log_end, Offset(50));
  ASSERT_OK_AND_ASSIGN(const auto before, ReadAll(*log_));
  Reopen();
  EXPECT_THAT(ReadAll(*log_), support::IsOkAndHolds(before));
  EXPECT_EQ(log_->EndOfEpoch(LeaderEpoch(3)),
            std::make_pair(LeaderEpoch(0), Offset(30)));
}

TEST_F(SegmentedLogTest, TruncationForgetsTheRemovedSequences) {
  for (int i = 0; i < 10; ++i) {
    ASSERT_OK(AppendTo(log_.get(), Produced(1, i)).status());
  }
  ASSERT_OK(log_->TruncateSuffix(Offset(4)));
  ASSERT_OK_AND_ASSIGN(AppendOutcome outcome,
                       AppendTo(log_.get(), Produced(1, 3)));
  EXPECT_TRUE(outcome.duplicate);
  ASSERT_OK_AND_ASSIGN(outcome, AppendTo(log_.get(), Produced(1, 4)));
  EXPECT_FALSE(outcome.duplicate);
  EXPECT_EQ(outcome.base_offset, Offset(4));
}

TEST_F(SegmentedLogTest, AFlushFromBeforeATruncationIsIgnored) {
  AppendMany(10);
  const auto job = log_->StartFlush();
  ASSERT_OK(log_->TruncateSuffix(Offset(4)));
  AppendMany(20, 1);
  const absl::Status status = job->Run();
  ASSERT_OK(status);
  log_->FinishFlush(*job, status);
  EXPECT_EQ(log_->facts().durable_end, Offset(4));
  ASSERT_OK(Flush(log_.get()));
  EXPECT_EQ(log_->facts().durable_end, Offset(44));
}

TEST_F(SegmentedLogTest, AdvancingTheStartRemovesWholeSegments) {
  AppendMany(60);
  const int64_t size = log_->facts().size_bytes;
  ASSERT_OK(log_->AdvanceStart(Offset(77)));
  EXPECT_EQ(log_->facts().log_start, Offset(77));
  EXPECT_GE(log_->facts().durable_end, Offset(77));
  EXPECT_LT(log_->facts().size_bytes, size);
  ASSERT_OK(log_->AdvanceStart(Offset(5))) << "backwards is nothing";
  EXPECT_EQ(log_->facts().log_start, Offset(77));
  Reopen();
  EXPECT_EQ(log_->facts().log_start, Offset(77));
}

TEST_F(SegmentedLogTest, AdvancingToOrBeyondTheEndEmptiesTheLog) {
  AppendMany(60);
  ASSERT_OK(log_->AdvanceStart(Offset(120)));
  EXPECT_EQ(log_->facts().segments, 1);
  EXPECT_EQ(log_->facts().size_bytes, 0);
  AppendMany(1);
  ASSERT_OK(log_->AdvanceStart(Offset(1000)));
  const PartitionLog::Facts facts = log_->facts();
  EXPECT_EQ(facts.log_start, Offset(1000));
  EXPECT_EQ(facts.durable_end, Offset(1000));
  EXPECT_EQ(facts.log_end, Offset(1000));
  EXPECT_EQ(facts.last_epoch, kNoLeaderEpoch);
  AppendMany(3);
  ASSERT_OK_AND_ASSIGN(const auto before, ReadAll(*log_));
  Reopen();
  EXPECT_THAT(ReadAll(*log_), support::IsOkAndHolds(before));
}

TEST_F(SegmentedLogTest, ALogCanBeginAgainBelowItsStart) {
  AppendMany(60);
  ASSERT_OK(log_->AdvanceStart(Offset(77)));
  ASSERT_OK(log_->Restart(Offset(20), Offset(40)));
  for (const bool reopened : {false, true}) {
    if (reopened) Reopen();
    const PartitionLog::Facts facts = log_->facts();
    EXPECT_EQ(facts.log_start, Offset(20));
    EXPECT_EQ(facts.log_end, Offset(20));
    EXPECT_EQ(facts.last_epoch, kNoLeaderEpoch);
    EXPECT_EQ(facts.tombstone_floor, Offset(40));
  }
  AppendMany(3);
  ASSERT_OK(Flush(log_.get()));
  ASSERT_OK_AND_ASSIGN(const auto before, ReadAll(*log_));
  EXPECT_EQ(before.size(), 3u);
  Reopen();
  EXPECT_THAT(ReadAll(*log_), support::IsOkAndHolds(before));
}

TEST_F(SegmentedLogTest, TruncatingBelowTheStartIsOutOfRange) {
  AppendMany(10);
  ASSERT_OK(log_->AdvanceStart(Offset(7)));
  EXPECT_THAT(log_->TruncateSuffix(Offset(6)),
              HasErrorCode(ErrorCode::kOffsetOutOfRange));
  // The batch [6, 8) is removed, and the log start was within it.
  ASSERT_OK(log_->TruncateSuffix(Offset(7)));
  EXPECT_EQ(log_->facts().log_start, Offset(7));
  EXPECT_EQ(log_->facts().log_end, Offset(7));
}

TEST_F(SegmentedLogTest, AClockThatWasAheadDelaysNoRollAndNoRemoval) {
  options_.config.segment_ms = options_.config.file_delete_delay_ms = 1000;
  Reopen();
  LogMaintenance& cleaning = log_->cleaning();
  AppendMany(1);
  clock_.JumpWall(absl::Hours(192));
  ASSERT_OK(log_->AdvanceStart(Offset(2)));
  clock_.JumpWall(absl::Hours(-192));
  AppendMany(1);
  EXPECT_EQ(cleaning.RollActive(RollWhen::kIfAged).value(), Offset(2));
  EXPECT_TRUE(cleaning.TakeDeleted() == nullptr);
  clock_.Advance(absl::Milliseconds(1001));
  EXPECT_EQ(cleaning.RollActive(RollWhen::kIfAged).value(), Offset(4));
  EXPECT_TRUE(cleaning.TakeDeleted() != nullptr);
}

TEST_F(SegmentedLogTest, AnOpenSegmentIsClosedByAgeOrOnRequest) {
  options_.config.segment_ms = 1000;
  Reopen();
  LogMaintenance& cleaning = log_->cleaning();
  EXPECT_EQ(cleaning.RollActive(RollWhen::kAlways).value(), Offset(0));
  EXPECT_EQ(log_->facts().segments, 1);
  AppendMany(2);
  clock_.Advance(absl::Milliseconds(1000));
  EXPECT_EQ(cleaning.RollActive(RollWhen::kIfAged).value(), Offset(0));
  clock_.Advance(absl::Milliseconds(1));
  EXPECT_EQ(cleaning.RollActive(RollWhen::kIfAged).value(), Offset(4));
  AppendMany(1);
  EXPECT_EQ(cleaning.RollActive(RollWhen::kAlways).value(), Offset(6));
  EXPECT_EQ(log_->facts().segments, 3);
  Reopen();
  EXPECT_EQ(log_->facts().log_end, Offset(6));
}

TEST_F(SegmentedLogTest, RemovedFilesAreDeletedAfterADelay) {
  options_.config.file_delete_delay_ms = 50;
  Reopen();
  AppendMany(60);
  ASSERT_OK(log_->AdvanceStart(Offset(100)));
  EXPECT_TRUE(files_.Exists("log/00000000000000000000.log.deleted"));
  EXPECT_FALSE(files_.Exists("log/00000000000000000000.log"));
  EXPECT_EQ(log_->cleaning().TakeDeleted(), nullptr);
  clock_.Advance(absl::Milliseconds(50));
  log_->cleaning().TakeDeleted()();
  EXPECT_FALSE(files_.Exists("log/00000000000000000000.log.deleted"));
  EXPECT_EQ(log_->facts().log_start, Offset(100));
}

// An open file occupies disk space. If the disk is full, no append follows that
// would start a flush round and close it.
TEST_F(SegmentedLogTest, RemovedFilesAreClosedWithoutAnotherAppend) {
  AppendMany(1);
  ASSERT_OK(Flush(log_.get()));
  const std::weak_ptr<support::MemoryDisk::Node> removed =
      files_.disk().Find("log/00000000000000000000.log");
  ASSERT_FALSE(removed.expired());
  ASSERT_OK(log_->AdvanceStart(log_->facts().log_end));
  // The simulated disk keeps removed files until then.
  ASSERT_OK(files_.SyncDirectory("log"));
  EXPECT_TRUE(removed.expired());
}

TEST_F(SegmentedLogTest, AnAppendDoesNotSync) {
  AppendMany(1);
  const int64_t syncs = files_.plan()->CountOf(FileAction::kSync) +
                        files_.plan()->CountOf(FileAction::kSyncDirectory);
  AppendMany(60);
  ASSERT_GT(log_->facts().segments, 2);
  EXPECT_EQ(files_.plan()->CountOf(FileAction::kSync) +
                files_.plan()->CountOf(FileAction::kSyncDirectory),
            syncs);
}

TEST_F(SegmentedLogTest, EachBatchIsOneWrite) {
  options_.config = LogConfig();
  options_.directory = "large";
  Reopen();
  AppendMany(1);
  const int64_t writes = files_.plan()->CountOf(FileAction::kWrite);
  AppendMany(30);
  EXPECT_EQ(files_.plan()->CountOf(FileAction::kWrite), writes + 30);
}

TEST_F(SegmentedLogTest, OnlyLogsWithFlushDiskReserveBlocks) {
  for (const FlushMode flush : {FlushMode::kOs, FlushMode::kDisk}) {
    options_.config.flush = flush;
    Reopen();
    AppendMany(3);
    EXPECT_EQ(files_.plan()->CountOf(FileAction::kAllocate) > 0,
              flush == FlushMode::kDisk);
  }
}

}  // namespace
}  // namespace barnabas::log
