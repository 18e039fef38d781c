// Tests the batches that wait in memory, through logs with a journal.
#include "storage/log/buffered_file.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <map>
#include <memory>
#include <string>

#include "storage/log/journal.h"
#include "storage/log/log_directory.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

class BufferedFileTest : public testing::Test {
 protected:
  static constexpr JournalShape kShape = {256 * kKiB, 512, 16 * kKiB};

  // Afterwards, log 0 has batches in its file and in memory.
  void SetUp() override {
    ASSERT_OK(WriteIdentity(&files_, "d",
                            {kDirectoryFormatVersion, Uuid::FromRandom(1, 1),
                             NodeId(100), "broker", Uuid::FromRandom(2, 2)}));
    KillAndStart();
    ASSERT_OK(directory_->StartJournal());
    Store(10);
    ASSERT_GT(Waiting(), 0);
  }
  void KillAndStart() {
    logs_.clear();
    directory_.reset();
    directory_ = LogDirectory::Open({.files = &files_,
                                     .clock = &clock_,
                                     .path = "d",
                                     .node_id = NodeId(100),
                                     .role = "broker",
                                     .seed = ++starts_,
                                     .journal_shape = kShape})
                     .value();
  }
  static TopicPartition Key(int32_t index) {
    return {Uuid::FromRandom(3, 3), PartitionIndex(index)};
  }
  PartitionLog* Log(int32_t index = 0) {
    std::unique_ptr<PartitionLog>& log = logs_[index];
    if (log == nullptr) log = directory_->OpenLog(Key(index), "t", {}).value();
    return log.get();
  }
  static std::string Batch(size_t bytes = 900) {
    support::TestRecord record;
    record.value = std::string(bytes, 'x');
    return support::BatchOf({record});
  }
  void Store(int count, int32_t index = 0) {
    for (int i = 0; i < count; ++i) {
      ASSERT_OK(AppendTo(Log(index), Batch()));
      ASSERT_OK(Flush(Log(index)));
    }
  }
  // The bytes of log 0 that its first file lacks.
  int64_t Waiting() {
    const std::string path =
        "d/" + Key(0).ToString() + "/00000000000000000000.log";
    return Log()->facts().size_bytes -
           std::ssize(files_.disk().Find(path)->bytes);
  }
  void ExpectBatches(int count, int32_t index = 0) {
    for (const int64_t bytes_max : {1, 2500, 1000000}) {
      ASSERT_OK_AND_ASSIGN(const auto read, ReadAll(*Log(index), bytes_max));
      ASSERT_EQ(std::ssize(read), count);
      for (int i = 0; i < count; ++i)
        ASSERT_EQ(read[i].bytes,
                  support::Stored(Batch(), Offset(i), LeaderEpoch(0)));
    }
  }
  void FailAlways(support::FileAction action, int error) {
    files_.plan()->Fail({.action = action,
                         .path_part = ".log",
                         .times = support::FaultPlan::kForEver,
                         .error = error});
  }
  WriteBuffers& buffers() { return directory_->journal().buffers(); }

  support::FaultFiles files_;
  support::FakeClock clock_;
  uint64_t starts_ = 0;
  std::unique_ptr<LogDirectory> directory_;
  std::map<int32_t, std::unique_ptr<PartitionLog>> logs_;
};

TEST_F(BufferedFileTest, ManyBatchesShareAWriteAndAFollowerReadsNoFile) {
  std::string memory;
  ReadCursor cursor;
  ASSERT_OK(ReadFrom(*Log(), Offset(0), kMiB, &memory, &cursor));
  const auto& operations = files_.plan()->operations();
  size_t seen = operations.size();
  for (int i = 10; i < 110; ++i) {
    Store(1);
    ASSERT_OK(ReadFrom(*Log(), Offset(i), kMiB, &memory, &cursor));
  }
  std::map<support::FileAction, int> counts;
  for (; seen < operations.size(); ++seen)
    counts[operations[seen].action] += operations[seen].path.ends_with(".log");
  EXPECT_EQ(counts[support::FileAction::kWrite], 6);
  EXPECT_EQ(counts[support::FileAction::kRead], 0);
  ExpectBatches(110);
}

TEST_F(BufferedFileTest, TheBackgroundCheckFindsAllBatches) {
  ASSERT_OK_AND_ASSIGN(
      const CheckOutcome checked,
      Log()->Check({.from = Offset(0), .bytes_max = kMiB, .uncached = true},
                   nullptr));
  EXPECT_OK(checked.damage);
  EXPECT_EQ(checked.next_offset, Offset(10));
}

TEST_F(BufferedFileTest, WaitingBatchesAreNeverARangeOfTheFile) {
  std::string memory;
  ASSERT_OK_AND_ASSIGN(
      const RangeOutcome read,
      Log()->ReadRange(Offset(9), Offset(10), {.bytes_max = kMiB}, nullptr,
                       [&memory](size_t size) {
                         memory.resize(size);
                         return memory.data();
                       }));
  EXPECT_EQ(read.bytes, support::Stored(Batch(), Offset(9), LeaderEpoch(0)));
}

TEST_F(BufferedFileTest, AKillOnAFullDiskLosesNoDurableBatch) {
  files_.plan()->SetCapacity(0);
  KillAndStart();
  ExpectBatches(10);
}

TEST_F(BufferedFileTest, WithFlushOsAKillLosesNoAppendedBatch) {
  ASSERT_OK(AppendTo(Log(), Batch()));
  LogConfig config;
  config.flush = FlushMode::kOs;
  Log()->SetConfig(config);
  EXPECT_EQ(Waiting(), 0);
  ASSERT_OK(AppendTo(Log(), Batch()));
  KillAndStart();
  ExpectBatches(12);
}

TEST_F(BufferedFileTest, AnIdleLogIsWrittenAndHoldsNoMemory) {
  buffers().WriteOverdue();
  EXPECT_GT(Waiting(), 0);
  clock_.Advance(absl::Seconds(2));
  buffers().WriteOverdue();
  EXPECT_EQ(Waiting(), 0);
  Store(1);
  EXPECT_EQ(buffers().held_bytes(), 0);
}

TEST_F(BufferedFileTest, AnAppendWritesOldBatches) {
  clock_.Advance(absl::Milliseconds(1500));
  Store(1);
  EXPECT_EQ(Waiting(), std::ssize(Batch()));
}

TEST_F(BufferedFileTest, AllLogsShareOneLimit) {
  for (int32_t i = 1; i < 14; ++i) Store(13, i);
  EXPECT_LE(buffers().held_bytes(), kShape.ring_bytes / 2);
  EXPECT_GT(buffers().held_bytes(), kShape.ring_bytes / 2 - 4 * kKiB);
  for (int32_t i = 1; i < 14; ++i) ExpectBatches(13, i);
  logs_.clear();
  EXPECT_EQ(buffers().held_bytes(), 0);
}

TEST_F(BufferedFileTest, NoBatchWaitsWithoutReservedBlocks) {
  FailAlways(support::FileAction::kAllocate, ENOSPC);
  Store(10);
  EXPECT_EQ(Waiting(), 0);
}

TEST_F(BufferedFileTest, ALogSurvivesADiskThatIgnoresReservations) {
  FailAlways(support::FileAction::kWrite, ENOSPC);
  clock_.Advance(absl::Seconds(2));
  buffers().WriteOverdue();
  const auto full = support::HasErrorCode(ErrorCode::kDiskFull);
  EXPECT_THAT(AppendTo(Log(), Batch()).status(), full);
  EXPECT_THAT(AppendTo(Log(), Batch(200 * kKiB)).status(), full);
  EXPECT_THAT(Log()->TruncateSuffix(Offset(9)), full);
  EXPECT_EQ(Log()->StartCheckpoint(), nullptr);
  ExpectBatches(10);
  files_.plan()->Clear();
  Store(1);
  KillAndStart();
  ExpectBatches(11);
}

TEST_F(BufferedFileTest, AfterAWriteErrorTheJournalKeepsTheBatches) {
  FailAlways(support::FileAction::kWrite, EIO);
  EXPECT_FALSE(Log()->StartCheckpoint()->Run().ok());
  EXPECT_TRUE(Log()->facts().failed);
  ExpectBatches(10);
  ASSERT_OK(directory_->journal().Trim());
  files_.plan()->Clear();
  KillAndStart();
  ExpectBatches(10);
}

TEST_F(BufferedFileTest, AFailedLogWritesItsBatchesWhenItIsClosed) {
  FailAlways(support::FileAction::kWrite, EIO);
  ASSERT_FALSE(AppendTo(Log(), Batch(200 * kKiB)).ok());
  files_.plan()->Clear();
  EXPECT_FALSE(Log()->Close().ok());
  EXPECT_EQ(Waiting(), 0);
}

TEST_F(BufferedFileTest, ATruncationKeepsTheWaitingBatchesBelowIt) {
  ASSERT_OK(Log()->TruncateSuffix(Offset(9)));
  KillAndStart();
  ExpectBatches(9);
}

}  // namespace
}  // namespace barnabas::log
