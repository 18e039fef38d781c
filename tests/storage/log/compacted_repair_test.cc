// Tests the repair of a compacted log with the batches of another replica,
// which may be compacted more or less.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "proto/types/transactions.h"
#include "storage/log/batch_copy.h"
#include "storage/log/damage_scan.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"
#include "storage/log/replacement_batches.h"
#include "storage/log/set_aside.h"
#include "tests/storage/log/compaction_model.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

class CompactedRepairTest : public testing::Test {
 protected:
  std::unique_ptr<PartitionLog> Open(const std::string& folder) {
    EXPECT_OK(files_.CreateDirectory(folder));
    PartitionLog::Options options = OptionsOn(&files_, &clock_);
    options.directory = folder;
    options.config.compaction.enabled = true;
    options.config.offset_gaps = true;
    options.config.compaction.delete_retention_ms = 0;
    return PartitionLog::Open(options).value();
  }

  static void Copy(PartitionLog& log, const std::string& batch) {
    ASSERT_OK(FollowTo(
        &log, support::Stored(batch, log.facts().log_end, LeaderEpoch(0))));
  }

  struct Compacted {
    int64_t clean_end = 0;
    int64_t floor = 0;
    int64_t leader_floor = 0;
    // The position of a damaged byte in the entry.
    std::optional<int64_t> damaged = std::nullopt;
  };
  // Returns the end of a log that has the first of the `batches`, and continues
  // from an entry with all of them.
  int64_t ContinuedEnd(const std::vector<std::string>& batches,
                       const Compacted& compacted) {
    const std::string entry = "entry" + std::to_string(++entries_);
    const std::unique_ptr<PartitionLog> old = Open(entry);
    for (const std::string& batch : batches) Copy(*old, batch);
    EXPECT_OK(old->Close());
    if (compacted.damaged.has_value()) {
      files_.FlipBits(JoinPath(entry, FileName(Offset(0), kLogSuffix)),
                      *compacted.damaged, 64);
    }
    EXPECT_OK(WriteOffsetFile(&files_, entry, kCleanEndFileName,
                              Offset(compacted.clean_end)));
    EXPECT_OK(WriteOffsetFile(&files_, entry, kTombstoneFloorFileName,
                              Offset(compacted.floor)));
    const std::unique_ptr<PartitionLog> log = Open(entry + "-log");
    EXPECT_OK(log->Restart(Offset(0), Offset(compacted.leader_floor)));
    Copy(*log, batches.front());
    EXPECT_OK(ContinueFrom(&files_, entry, log.get()).status());
    return log->facts().log_end.value();
  }

  support::FaultFiles files_;
  support::FakeClock clock_;
  int entries_ = 0;
  // Each has ten offsets.
  const std::string plain_ = support::SimpleBatch(10, clock_.WallMs());
  const std::string emptied_ =
      BuildEmptyBatch({Offset(0), Offset(10)}, LeaderEpoch(0), clock_.WallMs());
  const std::string transactional_ = [this] {
    std::string batch = support::SimpleBatch(
        10, clock_.WallMs(),
        {ProducerId(kTransactionalProducersBegin), ProducerEpoch(0), 0});
    record::BatchHeader header = support::HeaderOf(batch);
    header.attributes |= 1 << 4;
    support::Reseal(header, &batch);
    return batch;
  }();
};

TEST_F(CompactedRepairTest, ALogTakesNoBatchThatMayLackATombstone) {
  const std::vector batches{plain_, plain_, emptied_};
  EXPECT_EQ(ContinuedEnd(batches, {.floor = 20}), 30);
  EXPECT_EQ(ContinuedEnd(batches, {.floor = 25, .leader_floor = 24}), 20);
  EXPECT_EQ(ContinuedEnd(batches, {.floor = 25, .leader_floor = 25}), 30);
  EXPECT_EQ(ContinuedEnd(batches, {.floor = 40, .leader_floor = 30}), 30);
}

TEST_F(CompactedRepairTest, ALogTakesNoKeyWhoseTombstoneTheLeaderHasRemoved) {
  const std::vector batches{plain_, plain_};
  EXPECT_EQ(ContinuedEnd(batches, {.leader_floor = 10}), 20);
  EXPECT_EQ(ContinuedEnd(batches, {.clean_end = 24, .leader_floor = 25}), 10);
  EXPECT_EQ(ContinuedEnd(batches, {.clean_end = 25, .leader_floor = 25}), 20);
}

TEST_F(CompactedRepairTest, NoTransactionIsLeftWithoutItsMarker) {
  const Compacted both{.clean_end = 25, .floor = 25, .leader_floor = 25};
  EXPECT_EQ(ContinuedEnd({plain_, transactional_}, {}), 20);
  EXPECT_EQ(ContinuedEnd({plain_, transactional_}, both), 10);
  EXPECT_EQ(ContinuedEnd({transactional_, plain_, emptied_}, both), 20);
}

// No checksum covers these fields, and a higher offset looks like a gap.
TEST_F(CompactedRepairTest, ALogTakesNoBatchWithADamagedOffsetOrEpoch) {
  constexpr int64_t kOffsetByte = 7;
  constexpr int64_t kEpochByte = 15;
  const std::vector batches{plain_, plain_, plain_, plain_};
  for (const int64_t batch : {1, 2, 3}) {
    for (const int64_t byte : {kOffsetByte, kEpochByte}) {
      SCOPED_TRACE(testing::Message() << "batch " << batch << " byte " << byte);
      const int64_t position = batch * std::ssize(plain_);
      EXPECT_EQ(ContinuedEnd(batches, {.damaged = position + byte}),
                10 * batch);
      if (byte != kOffsetByte) continue;
      ASSERT_OK_AND_ASSIGN(
          const BatchCopy copy,
          ReadEntry(&files_, "entry" + std::to_string(entries_),
                    {Offset(0), Offset(1000)}));
      EXPECT_EQ(std::ssize(copy.batches), position);
      EXPECT_EQ(copy.offsets.end, Offset(10 * batch));
    }
  }
}

TEST_F(CompactedRepairTest, AFailedReadIsNotTakenForAHeaderWithoutAnOffset) {
  const std::unique_ptr<PartitionLog> log = Open("log");
  Copy(*log, plain_);
  ASSERT_OK(Flush(log.get()));
  files_.FlipBits("log/" + FileName(Offset(0), kLogSuffix),
                  std::ssize(plain_) - 1, 1);
  const std::unique_ptr<DamageScan> scan = log->cleaning().StartDamageScan();
  while (!scan->over()) ASSERT_OK(scan->Run());
  files_.plan()->Fail({.action = support::FileAction::kRead});
  EXPECT_THAT(ClaimedBegin(scan->spans().at(0)),
              support::HasErrorCode(ErrorCode::kStorageError));
}

TEST_F(CompactedRepairTest, CompactionRemovesADeletedKeyThatACopyBringsBack) {
  const std::unique_ptr<PartitionLog> log = Open("log");
  const int64_t now = clock_.WallMs();
  const std::string first =
      support::BatchOf({{now, "gone", "secret", {}}, {now, "a", "kept", {}}});
  Copy(*log, first);
  Copy(*log, support::BatchOf({{now, "b", std::string(200, 'b'), {}}}));
  Copy(*log, support::BatchOf({{now, "gone", std::nullopt, {}}}));
  ASSERT_OK(CompactAll(log.get()).status());
  // The zeros reach into the second batch.
  const std::string path = "log/" + FileName(Offset(0), kLogSuffix);
  ASSERT_OK(files_.Open(path, env::OpenMode::kReadWrite)
                .value()
                ->WriteAt(0, {std::string(first.size() + 30, '\0')}));
  LogMaintenance& cleaning = log->cleaning();
  const auto scan = [&cleaning] {
    std::unique_ptr<DamageScan> result = cleaning.StartDamageScan();
    while (!result->over()) EXPECT_OK(result->Run());
    return result;
  };
  ASSERT_OK(
      cleaning
          .RestoreBatches(scan()->spans().at(0),
                          {{Offset(0), Offset(2)},
                           support::Stored(first, Offset(0), LeaderEpoch(0))})
          .status());
  ASSERT_OK_AND_ASSIGN(auto job, cleaning.StartDamageRemoval(*scan(), {}));
  ASSERT_NE(job, nullptr);
  while (!cleaning.AdvanceCompaction(job.get(), job->Run()).value()) continue;
  job.reset();

  Copy(*log, plain_);
  ASSERT_OK(CompactAll(log.get()).status());
  ASSERT_OK_AND_ASSIGN(const auto batches, ReadAll(*log));
  EXPECT_THAT(batches.at(0).bytes, testing::HasSubstr("kept"));
  EXPECT_THAT(batches.at(0).bytes, testing::Not(testing::HasSubstr("secret")));
}

}  // namespace
}  // namespace barnabas::log
