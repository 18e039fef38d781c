// Tests the journal through a data directory. tests/storage/crash cuts the
// power at every operation; these are the cases with a known outcome.
#include "storage/log/journal.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/journal_link.h"
#include "storage/log/journal_replay.h"
#include "storage/log/log_directory.h"
#include "storage/log/lost_start.h"
#include "storage/log/missing_segment.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

using support::FileAction;

class JournalTest : public testing::Test {
 protected:
  static constexpr JournalShape kShape = {64 * kKiB, 512, 16 * kKiB};

  // Loses all that was not synced.
  class OnlySynced final : public support::MemoryDisk::PowerCut {
   public:
    bool KeepsName(size_t) override { return false; }
    std::string BytesOf(const support::MemoryDisk::Node& file) override {
      return file.durable;
    }
  };

  void SetUp() override {
    ASSERT_OK(WriteIdentity(files_.get(), "d", identity_));
    ASSERT_OK(files_->SyncDirectory("."));
    Start();
    ASSERT_OK(directory_->StartJournal());
  }

  static TopicPartition Key(int32_t index) {
    return {Uuid::FromRandom(3, 3), PartitionIndex(index)};
  }
  static std::string Folder(int32_t index) {
    return "d/" + Key(index).ToString();
  }

  void Start() {
    ASSERT_OK_AND_ASSIGN(directory_,
                         LogDirectory::Open({.files = files_.get(),
                                             .clock = &clock_,
                                             .path = "d",
                                             .node_id = NodeId(100),
                                             .role = "broker",
                                             .seed = ++starts_,
                                             .journal_shape = shape_}));
  }
  void Kill() {
    logs_.clear();
    directory_.reset();
  }
  void CutPower() {
    Kill();
    OnlySynced cut;
    files_ = std::make_unique<support::FaultFiles>(
        files_->disk().AfterPowerCut(&cut));
  }

  PartitionLog* Log(int32_t index) {
    std::unique_ptr<PartitionLog>& log = logs_[index];
    if (log == nullptr)
      log = directory_->OpenLog(Key(index), "t", config_).value();
    return log.get();
  }
  // Makes `count` batches of one record durable, one at a time.
  void Store(int32_t index, int count, int32_t epoch = 0) {
    for (int i = 0; i < count; ++i) {
      ASSERT_OK(AppendTo(Log(index), support::SimpleBatch(1), epoch));
      ASSERT_OK(Flush(Log(index)));
    }
  }
  void Checkpoint(int32_t index) {
    const std::unique_ptr<FlushJob> job = Log(index)->StartCheckpoint();
    ASSERT_NE(job, nullptr);
    Log(index)->FinishFlush(*job, job->Run());
  }
  int64_t End(int32_t index) { return Log(index)->facts().log_end.value(); }
  int64_t SyncedEnd(int32_t index) {
    return Log(index)->facts().synced_end.value();
  }
  int64_t Syncs() { return files_->plan()->CountOf(FileAction::kSync); }
  // A byte in the n-th of several small rounds.
  static int64_t InRound(int64_t n) {
    return kShape.InFile(n * kShape.block_bytes) + 80;
  }

  const Identity identity_{kDirectoryFormatVersion, Uuid::FromRandom(1, 1),
                           NodeId(100), "broker", Uuid::FromRandom(2, 2)};
  std::unique_ptr<support::FaultFiles> files_ =
      std::make_unique<support::FaultFiles>();
  support::FakeClock clock_;
  LogConfig config_;
  JournalShape shape_ = kShape;
  uint64_t starts_ = 0;
  std::unique_ptr<LogDirectory> directory_;
  std::map<int32_t, std::unique_ptr<PartitionLog>> logs_;
};

TEST_F(JournalTest, OneSyncMakesTheBatchesOfFiftyLogsDurable) {
  for (int32_t i = 0; i < 50; ++i)
    ASSERT_OK(AppendTo(Log(i), support::SimpleBatch(2)));
  const int64_t before = Syncs();
  for (int32_t i = 0; i < 50; ++i) ASSERT_OK(Flush(Log(i)));
  EXPECT_EQ(Syncs() - before, 1);
  CutPower();
  Start();
  for (int32_t i = 0; i < 50; ++i) {
    EXPECT_EQ(End(i), 2) << i;
    EXPECT_EQ(Log(i)->recovery().cut_bytes, 0) << i;
  }
  EXPECT_FALSE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, TheFormatRisesAndFormattingAgainIsAccepted) {
  ASSERT_OK(WriteIdentity(files_.get(), "d", identity_));
  EXPECT_EQ(ReadIdentity(files_.get(), "d")->format_version,
            kJournalFormatVersion);
  EXPECT_TRUE(directory_->Unknown().empty());
}

TEST_F(JournalTest, ALargeBatchIsNotWrittenTwice) {
  support::TestRecord large;
  large.value = std::string(JournalLink::kDirectBytesMin, 'x');
  Store(0, 1);
  const int64_t used = directory_->journal().usage().used_bytes;
  ASSERT_OK(AppendTo(Log(0), support::BatchOf({large})));
  ASSERT_OK(AppendTo(Log(0), support::SimpleBatch(1)));
  ASSERT_OK(Flush(Log(0)));
  EXPECT_EQ(directory_->journal().usage().used_bytes, used);
  EXPECT_EQ(SyncedEnd(0), 3);
  // After one more sync of its own, the log returns to the journal.
  Store(0, 2);
  EXPECT_EQ(SyncedEnd(0), 4);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 5);
}

TEST_F(JournalTest, ABacklogInManyLogsDoesNotCostASyncForEach) {
  shape_ = {16 * kMiB, 512, 8 * kMiB};
  Kill();
  Start();
  support::TestRecord large;
  large.value = std::string(JournalLink::kDirectBytesMin, 'x');
  for (int32_t i = 0; i < 20; ++i)
    ASSERT_OK(AppendTo(Log(i), support::BatchOf({large})));
  large.value = std::string(JournalLink::kDirectBytesAmongManyMin, 'x');
  ASSERT_OK(AppendTo(Log(20), support::BatchOf({large})));
  for (int32_t i = 0; i <= 20; ++i) {
    ASSERT_OK(Flush(Log(i)));
    EXPECT_EQ(SyncedEnd(i) == 1, i < JournalLink::kManyDirectLogs || i == 20)
        << i;
  }
  EXPECT_EQ(directory_->journal().direct_logs(), 0);
  CutPower();
  Start();
  for (int32_t i = 0; i <= 20; ++i) EXPECT_EQ(End(i), 1) << i;
}

TEST_F(JournalTest, RoundsTrimTheRingWithoutFurtherSyncs) {
  Store(0, 1);
  for (int i = 0; i < 10; ++i) {
    Checkpoint(0);
    const int64_t before = Syncs();
    Store(0, 50);
    ASSERT_EQ(Syncs() - before, 50) << i;
  }
  EXPECT_GT(directory_->journal().usage().laps, 3);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 501);
  EXPECT_FALSE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, OneHeaderIsEnoughWhileRoundsTrimANearlyFullRing) {
  for (const int64_t slot : {int64_t{0}, kJournalSlotDistance}) {
    for (int rounds = 1; rounds <= 8; ++rounds) {
      const int64_t before = End(0);
      Store(0, 124);
      Checkpoint(0);
      Store(0, rounds);
      EXPECT_EQ(directory_->journal().usage().fill > 0.9, rounds == 1)
          << "space is free when the second header is synced";
      CutPower();
      files_->FlipBits("d/journal", slot + 20, 1);
      Start();
      ASSERT_EQ(End(0), before + 124 + rounds);
      ASSERT_FALSE(directory_->HasJournalDamage());
    }
  }
}

TEST_F(JournalTest, AFullRingLetsLogsSyncThemselvesUntilItIsTrimmed) {
  Store(1, 1);
  Store(0, 200);
  EXPECT_EQ(SyncedEnd(0), 200);
  ASSERT_OK(directory_->journal().Trim());
  EXPECT_EQ(directory_->journal().usage().fill, 1) << "log 1 pins the ring";
  EXPECT_THAT(directory_->journal().PinnedFor(absl::ZeroDuration()),
              testing::ElementsAre(Key(1)));
  Checkpoint(1);
  ASSERT_OK(directory_->journal().Trim());
  Store(0, 100);
  EXPECT_EQ(SyncedEnd(0), 200);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 300);
  EXPECT_EQ(End(1), 1);
}

TEST_F(JournalTest, AFailedSyncOfTheJournalCostsNoRecordAndNoLog) {
  Store(0, 2);
  files_->plan()->Fail({.action = FileAction::kSync, .path_part = "journal"});
  ASSERT_OK(AppendTo(Log(0), support::SimpleBatch(1)));
  EXPECT_FALSE(Flush(Log(0)).ok());
  EXPECT_EQ(Log(0)->facts().durable_end, Offset(2));
  EXPECT_FALSE(directory_->StartJournal().ok())
      << "the log still needs the ring";
  ASSERT_OK(Flush(Log(0)));
  EXPECT_EQ(SyncedEnd(0), 3);
  ASSERT_OK(directory_->StartJournal());
  Store(0, 1);
  EXPECT_EQ(SyncedEnd(0), 3);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 4);
}

TEST_F(JournalTest, AFailedCheckpointKeepsTheBatchesForTheNextStart) {
  Store(0, 3);
  files_->plan()->Fail({.action = FileAction::kSync, .path_part = ".log"});
  Checkpoint(0);
  ASSERT_TRUE(Log(0)->facts().failed);
  ASSERT_OK(directory_->journal().Trim());
  Store(1, 200);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 3);
}

TEST_F(JournalTest, ABatchThatArrivesDuringACheckpointStaysInTheRing) {
  Store(0, 1);
  const std::unique_ptr<FlushJob> job = Log(0)->StartCheckpoint();
  ASSERT_NE(job, nullptr);
  const absl::Status synced = job->Run();
  Store(0, 1);
  Log(0)->FinishFlush(*job, synced);
  ASSERT_OK(directory_->journal().Trim());
  CutPower();
  Start();
  EXPECT_EQ(End(0), 2);
}

TEST_F(JournalTest, TruncatedBatchesDoNotReturn) {
  Store(0, 5);
  ASSERT_OK(Log(0)->TruncateSuffix(Offset(2)));
  Store(0, 1, /*epoch=*/1);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 3);
  EXPECT_EQ(Log(0)->facts().last_epoch, LeaderEpoch(1));
  EXPECT_EQ(Log(0)->recovery().cut_bytes, 0);
}

TEST_F(JournalTest, ALogThatReplacesAnotherGetsNoneOfItsBatches) {
  Store(0, 5);
  logs_.clear();
  ASSERT_OK(directory_->Retire(Key(0), "damaged"));
  Store(0, 1);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 1);
}

// Its last batch may differ from the one that the journal continues.
TEST_F(JournalTest, AnOlderCopyOfALogIsNotContinued) {
  Store(0, 1);
  const auto copy = files_->disk().Everything();
  Checkpoint(0);
  Store(0, 2);
  ASSERT_OK(directory_->journal().Trim());
  CutPower();
  for (const auto& [path, bytes] : copy) {
    if (!path.starts_with(Folder(0)) || path.ends_with("/")) continue;
    ASSERT_OK(ReplaceFile(files_.get(), Folder(0),
                          path.substr(Folder(0).size() + 1), bytes));
  }
  Start();
  EXPECT_EQ(End(0), 1);
}

TEST_F(JournalTest, DamageInOneSlotOfTheDurablePointCostsNoBatch) {
  for (const int64_t slot : {0, 512}) {
    const auto index = static_cast<int32_t>(slot);
    Store(index, 1);
    Checkpoint(index);
    Store(index, 2);
    CutPower();
    files_->FlipBits(Folder(index) + "/durable-point", slot + 20, 1);
    Start();
    EXPECT_EQ(End(index), 3) << slot;
  }
}

TEST_F(JournalTest, TheRepairOfADamagedDurablePointKeepsTheSyncedBatches) {
  Store(0, 2);
  Checkpoint(0);
  Store(0, 1);
  CutPower();
  for (const int64_t slot : {0, 512})
    files_->FlipBits(Folder(0) + "/durable-point", slot + 20, 1);
  Start();
  ASSERT_FALSE(directory_->OpenLog(Key(0), "t", config_).ok());
  config_.opens_damaged = true;
  EXPECT_EQ(End(0), 2);
  EXPECT_OK(directory_->StartJournal());
}

TEST_F(JournalTest, ALostSegmentCostsNoBatchOfTheNextOne) {
  config_.segment_bytes = 4 * std::ssize(support::SimpleBatch(1));
  for (const int32_t i : {0, 1}) {
    Store(i, 2);
    Checkpoint(i);
    Store(i, 5);
  }
  CutPower();
  const auto first = [](int32_t index) {
    return JoinPath(Folder(index), FileName(Offset(0), kLogSuffix));
  };
  ASSERT_OK(files_->RemoveFile(first(0)));
  ASSERT_OK(
      files_->Open(first(1), env::OpenMode::kReadWrite).value()->Truncate(10));
  Start();
  ASSERT_OK(files_->RemoveFile(first(1)));
  for (const int32_t i : {0, 1}) {
    ASSERT_OK_AND_ASSIGN(const OffsetRange lost,
                         FindLostStart(files_.get(), Folder(i)));
    EXPECT_EQ(lost.end, Offset(4));
    ASSERT_OK(GiveUpLostStart(files_.get(), Folder(i), lost, Offset(0), 0));
    EXPECT_EQ(End(i), 7) << i;
  }
}

TEST_F(JournalTest, DamageBeforeTheLastRoundIsReportedUntilItIsCleared) {
  Store(0, 2);
  Store(1, 2);
  CutPower();
  files_->FlipBits("d/journal", InRound(1), 1);
  Start();
  EXPECT_EQ(End(0), 1);
  EXPECT_EQ(End(1), 2) << "later rounds are replayed";
  EXPECT_TRUE(directory_->HasJournalDamage());
  CutPower();
  Start();
  EXPECT_TRUE(directory_->HasJournalDamage());
  ASSERT_OK(directory_->ClearJournalDamage());
  CutPower();
  Start();
  EXPECT_FALSE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, AnInvalidLastRoundIsATornEnd) {
  Store(0, 2);
  CutPower();
  files_->FlipBits("d/journal", InRound(1), 1);
  Start();
  EXPECT_EQ(End(0), 1);
  EXPECT_FALSE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, OneHeaderIsEnough) {
  for (const int64_t slot : {int64_t{0}, kJournalSlotDistance}) {
    const int64_t before = End(0);
    Store(0, 2);
    CutPower();
    files_->FlipBits("d/journal", slot + 20, 1);
    Start();
    EXPECT_EQ(End(0), before + 2);
    EXPECT_FALSE(directory_->HasJournalDamage());
  }
}

TEST_F(JournalTest, AMissingJournalIsDamageUnlessTheStopWasClean) {
  Store(0, 2);
  ASSERT_OK(Log(0)->Close());
  ASSERT_OK(directory_->MarkCleanStop(BrokerEpoch(1)));
  CutPower();
  ASSERT_OK(files_->RemoveFile("d/journal"));
  Start();
  EXPECT_FALSE(directory_->HasJournalDamage());
  Store(0, 1);
  EXPECT_EQ(SyncedEnd(0), 2) << "there is a new journal";
  CutPower();
  ASSERT_OK(files_->RemoveFile("d/journal"));
  Start();
  EXPECT_TRUE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, AJournalOfAnEarlierStartIsKeptAndOverwritesNothing) {
  Store(0, 5);
  CutPower();
  ASSERT_OK(files_->Rename("d/journal", "saved"));
  Start();
  ASSERT_OK(directory_->ClearJournalDamage());
  Store(0, 2, /*epoch=*/1);
  Kill();
  ASSERT_OK(files_->Rename("saved", "d/journal"));
  Start();
  EXPECT_EQ(End(0), 2);
  EXPECT_EQ(Log(0)->facts().last_epoch, LeaderEpoch(1));
  EXPECT_TRUE(directory_->HasJournalDamage());
  EXPECT_TRUE(files_->Exists("d/journal.damaged"));
  EXPECT_TRUE(directory_->Unknown().empty());
}

TEST_F(JournalTest, AStartThatCannotRecordItsSaltLeavesNoDamage) {
  Store(0, 2);
  for (int start = 0; start < 2; ++start) {
    CutPower();
    files_->plan()->Fail(
        {.action = FileAction::kWrite, .path_part = "salt", .error = ENOSPC});
    Start();
    EXPECT_FALSE(directory_->journal().running());
    EXPECT_FALSE(directory_->HasJournalDamage());
    EXPECT_EQ(End(0), 2);
  }
}

TEST_F(JournalTest, AShortenedJournalIsDamage) {
  Store(0, 5);
  CutPower();
  ASSERT_OK(files_->Open("d/journal", env::OpenMode::kReadWrite)
                .value()
                ->Truncate(InRound(3)));
  Start();
  EXPECT_EQ(End(0), 3);
  EXPECT_TRUE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, AJournalThatEndsBeforeItsFirstRoundIsDamage) {
  Store(0, 5);
  Checkpoint(0);
  ASSERT_OK(directory_->journal().Trim());
  Store(0, 1);
  CutPower();
  ASSERT_OK(files_->Open("d/journal", env::OpenMode::kReadWrite)
                .value()
                ->Truncate(InRound(3)));
  Start();
  EXPECT_TRUE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, AJournalOfTheNextStartIsDamage) {
  const std::string salt =
      ReadSmallFile(files_.get(), "d/journal-salt").value().value();
  Kill();
  Start();
  Store(0, 1);
  Kill();
  ASSERT_OK(ReplaceFile(files_.get(), "d", "journal-salt", salt));
  Start();
  EXPECT_TRUE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, ADamagedJournalIsKeptAlsoAfterAFullDisk) {
  Store(0, 3);
  CutPower();
  files_->FlipBits("d/journal", InRound(1), 1);
  files_->plan()->Fail({.action = FileAction::kWrite,
                        .path_part = "journal-damage",
                        .error = ENOSPC});
  Start();
  ASSERT_OK(directory_->ClearJournalDamage());
  ASSERT_OK(directory_->StartJournal());
  EXPECT_TRUE(files_->Exists("d/journal.damaged"));
}

TEST_F(JournalTest, TheSummaryHasTheEndsThatAReplayWouldRestore) {
  Store(0, 3);
  Store(1, 2);
  ASSERT_OK(Log(1)->TruncateSuffix(Offset(0)));
  CutPower();
  ASSERT_OK_AND_ASSIGN(const JournalSummary summary,
                       SummarizeJournal(files_.get(), "d"));
  EXPECT_EQ(summary.damage, "");
  EXPECT_THAT(summary.ends,
              testing::ElementsAre(testing::Pair(Key(0), Offset(3))));
}

TEST_F(JournalTest, ALogThatCannotBeReplayedWaitsAndTheOthersGoOn) {
  Store(0, 2);
  Store(1, 3);
  CutPower();
  files_->plan()->Fail({.action = FileAction::kWrite,
                        .path_part = Folder(0),
                        .times = support::FaultPlan::kForEver,
                        .error = ENOSPC});
  Start();
  EXPECT_THAT(directory_->OpenLog(Key(0), "t", config_),
              support::HasErrorCode(ErrorCode::kDiskFull));
  EXPECT_FALSE(directory_->StartJournal().ok());
  ASSERT_OK(Log(1)->TruncateSuffix(Offset(1)));
  CutPower();
  Start();
  EXPECT_EQ(End(0), 2);
  EXPECT_EQ(End(1), 1) << "the old journal is not replayed a second time";
}

TEST_F(JournalTest, TheReplayIsCompletedWhenThereIsSpaceAgain) {
  Store(0, 2);
  CutPower();
  files_->plan()->Fail(
      {.action = FileAction::kWrite, .path_part = Folder(0), .error = ENOSPC});
  Start();
  EXPECT_FALSE(directory_->journal().running());
  EXPECT_EQ(End(0), 2);
  EXPECT_OK(directory_->StartJournal());
}

TEST_F(JournalTest, AStopIsNotCleanWhileALogWaitsForItsReplay) {
  Store(0, 2);
  CutPower();
  files_->plan()->Fail(
      {.action = FileAction::kWrite, .path_part = Folder(0), .error = ENOSPC});
  Start();
  EXPECT_FALSE(directory_->MarkCleanStop(BrokerEpoch(1)).ok());
}

TEST_F(JournalTest, ALogWithoutItsDurablePointCountsAsDamage) {
  Store(0, 2);
  CutPower();
  ASSERT_OK(files_->RemoveFile(Folder(0) + "/durable-point"));
  Start();
  EXPECT_TRUE(directory_->HasJournalDamage());
}

TEST_F(JournalTest, ATruncationWithoutFileDescriptorsCanBeRepeated) {
  for (int32_t after = 0; after < 3; ++after) {
    Store(after, 3);
    files_->plan()->Fail({.action = FileAction::kOpen,
                          .path_part = "durable-point",
                          .after = after,
                          .error = EMFILE});
    EXPECT_THAT(Log(after)->TruncateSuffix(Offset(1)),
                support::HasErrorCode(ErrorCode::kLimitExceeded));
    Store(after, 1);
    EXPECT_EQ(SyncedEnd(after), 4);
    ASSERT_OK(Log(after)->TruncateSuffix(Offset(1)));
    Store(after, 1);
    CutPower();
    Start();
    EXPECT_EQ(End(after), 2);
  }
}

TEST_F(JournalTest, AfterAFailedRollTheNextFlushSyncsTheNames) {
  Store(0, 1);
  files_->plan()->Fail(
      {.action = FileAction::kTruncate, .path_part = "0.log", .error = EMFILE});
  ASSERT_FALSE(Log(0)->cleaning().RollActive(RollWhen::kAlways).ok());
  const int64_t before = files_->plan()->CountOf(FileAction::kSyncDirectory);
  Store(0, 1);
  EXPECT_GT(files_->plan()->CountOf(FileAction::kSyncDirectory), before);
}

// The point of the killed process was in the page cache only.
TEST_F(JournalTest, AKillInsideACheckpointAndALaterPowerCutCostNoBatch) {
  Store(0, 1);
  files_->plan()->Fail(
      {.action = FileAction::kSync, .path_part = "durable-point"});
  Checkpoint(0);
  Kill();
  Start();
  Store(0, 2);
  CutPower();
  Start();
  EXPECT_EQ(End(0), 3);
}

}  // namespace
}  // namespace barnabas::log
