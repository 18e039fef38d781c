#include "storage/log/recovery.h"

#include <glog/logging.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"
#include "storage/log/verify.h"
#include "tests/storage/log/recovery_fixture.h"

namespace barnabas::log {
namespace {

class RecoveryTest : public RecoveryFixture {
 protected:
  void ExpectAll(const PartitionLog& log) {
    ASSERT_OK_AND_ASSIGN(const auto found, ReadAll(log));
    EXPECT_EQ(found, batches_);
    for (size_t i = 0; i < batches_.size(); ++i) {
      std::string memory;
      ASSERT_OK_AND_ASSIGN(
          const ReadOutcome read,
          ReadFrom(log, batches_[i].next.Plus(-1), 1, &memory));
      EXPECT_EQ(read.bytes, batches_[i].bytes);
    }
  }
};

TEST_F(RecoveryTest, AnIncompleteEndIsTruncatedKeptAsideAndReported) {
  Fill(25, /*close=*/false);
  const std::string path = LastSegment();
  const int64_t size = SizeOfFile(path);
  const std::string& last = batches_.back().bytes;
  const int64_t begin = size - static_cast<int64_t>(last.size());
  Resize(path, size - 10);
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  const RecoveryReport& report = log->recovery();
  EXPECT_FALSE(report.clean);
  EXPECT_EQ(report.cut_bytes, static_cast<int64_t>(last.size()) - 10);
  EXPECT_EQ(report.end, batches_.back().base);
  EXPECT_THAT(ReadSmallFile(&files_, report.cut_file),
              support::IsOkAndHolds(last.substr(0, last.size() - 10)));
  EXPECT_EQ(SizeOfFile(path), begin);
  batches_.pop_back();
  ExpectAll(*log);
  ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(1, 9), 4).status());
}

// Above the durable point, the log ends at the first invalid batch, whatever
// follows.
TEST_F(RecoveryTest, SegmentsAfterTheFirstDamagedBatchAreSetAside) {
  Fill(5, /*close=*/false);
  const std::vector<Offset> bases = ListLogFiles(&files_, "log")->segments;
  ASSERT_GE(bases.size(), 3);
  files_.FlipBits(FileOf(bases[1]), 70, 1);
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  EXPECT_EQ(log->facts().log_end, bases[1]);
  ASSERT_OK_AND_ASSIGN(const LogFiles left, ListLogFiles(&files_, "log"));
  EXPECT_EQ(left.segments, (std::vector{bases[0], bases[1]}));
  EXPECT_EQ(left.cuts.size(), bases.size() - 1);
}

// S5: opening the log repairs any damage to the indexes.
TEST_F(RecoveryTest, DamagedIndexesAreRebuilt) {
  Fill(25, /*close=*/true);
  const auto good = Everything();
  for (const auto& [name, bytes] : good) {
    if (!name.ends_with("index") || bytes.empty()) continue;
    const std::string path = "log/" + name;
    for (int damage = 0; damage < 5; ++damage) {
      switch (damage) {
        case 0:
          ASSERT_OK(files_.RemoveFile(path));
          break;
        case 1:
          Resize(path, 0);
          break;
        case 2:
          Resize(path, static_cast<int64_t>(bytes.size()) - 5);
          break;
        case 3:
          Overwrite(path, 0, std::string(bytes.size(), '\0'));
          break;
        case 4:
          // Longer than the log.
          Overwrite(path, static_cast<int64_t>(bytes.size()),
                    std::string(48, '\x3f'));
          break;
      }
      {
        ASSERT_OK_AND_ASSIGN(const auto log, Open(/*clean=*/true));
        ASSERT_NO_FATAL_FAILURE(ExpectAll(*log)) << name << " " << damage;
        EXPECT_EQ(log->recovery().cut_bytes, 0);
        ASSERT_OK(log->Close());
      }
      EXPECT_EQ(Everything().at(name), bytes) << name << " " << damage;
    }
  }
}

TEST_F(RecoveryTest, AnIndexOfTheLastSegmentIsUsedOnlyIfItIsExact) {
  Fill(25, /*close=*/true, /*count=*/36);
  std::string path = LastSegment();
  path.replace(path.size() - 3, 3, "index");
  ASSERT_GT(SizeOfFile(path), 0) << path;
  files_.FlipBits(path, 3, 1);
  ASSERT_OK_AND_ASSIGN(const auto log, Open(/*clean=*/true));
  EXPECT_EQ(log->recovery().indexes_rebuilt, 1);
  ExpectAll(*log);
}

TEST_F(RecoveryTest, IndexEntriesAfterTheEndAreRemovedWithoutAFlush) {
  Fill(25, /*close=*/true);
  std::string path = LastSegment();
  path.replace(path.size() - 3, 3, "timeindex");
  const int64_t size = SizeOfFile(path);
  Overwrite(path, size, std::string(kTimeEntryBytes, '\x3f'));
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  EXPECT_EQ(SizeOfFile(path), size);
}

TEST_F(RecoveryTest, TheSnapshotOfAKilledProcessSurvivesALaterPowerCut) {
  Fill(25, /*close=*/true);
  const std::string name = FileName(batches_.back().next, kSnapshotSuffix);
  const std::string path = "log/" + name;
  const std::string bytes = Everything().at(name);
  // The same bytes, but only in the page cache.
  Resize(path, 0);
  ASSERT_OK_AND_ASSIGN(const auto file,
                       files_.Open(path, env::OpenMode::kReadWrite));
  ASSERT_OK(file->Sync());
  const std::string_view parts[] = {bytes};
  ASSERT_OK(file->WriteAt(0, parts));
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    EXPECT_THAT(ReadSmallFile(files_.Crash(seed).get(), path),
                support::IsOkAndHolds(bytes))
        << "seed " << seed;
  }
}

TEST_F(RecoveryTest, TheEpochCheckpointIsRebuiltFromTheLog) {
  Fill(25, /*close=*/true);
  const std::string good = Everything().at("leader-epoch-checkpoint");
  for (const char* bad : {"", "nonsense", "0\n1\n0 0\n", "0\n1\n9 0\n",
                          "0\n4\n0 0\n1 20\n2 42\n3 61\n"}) {
    ASSERT_OK(ReplaceFile(&files_, "log", "leader-epoch-checkpoint", bad));
    ASSERT_OK_AND_ASSIGN(const auto log, Open(/*clean=*/true));
    EXPECT_EQ(log->EndOfEpoch(LeaderEpoch(1)),
              std::make_pair(LeaderEpoch(1), Offset(40)))
        << bad;
    EXPECT_EQ(Everything().at("leader-epoch-checkpoint"), good) << bad;
  }
}

TEST_F(RecoveryTest, FilesThatAreRebuiltAfterACleanStopAreLogged) {
  struct Lines : google::LogSink {
    using google::LogSink::send;
    void send(google::LogSeverity, const char*, const char*, int,
              const google::LogMessageTime&, const char* message,
              size_t size) override {
      text.append(message, size);
    }
    std::string text;
  };
  const auto logged_by_open = [this] {
    Lines lines;
    google::AddLogSink(&lines);
    EXPECT_OK(Open(/*clean=*/true).status());
    google::RemoveLogSink(&lines);
    return lines.text;
  };
  Fill(25, /*close=*/true);
  EXPECT_EQ(logged_by_open(), "");
  ASSERT_OK(ReplaceFile(&files_, "log", kEpochFileName, "nonsense"));
  EXPECT_THAT(logged_by_open(), testing::HasSubstr("the leader epochs of log"));
  ASSERT_OK(files_.RemoveFile("log/" + FileName(Offset(0), kTimeIndexSuffix)));
  EXPECT_THAT(logged_by_open(), testing::HasSubstr("the indexes of log"));
}

TEST_F(RecoveryTest, ALogThatStartsAtItsDurablePointHasNoFindings) {
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(1, 1), 0));
  ASSERT_OK(Flush(log.get()));
  ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(1, 2), 0));
  ASSERT_OK(log->AdvanceStart(Offset(1)));
  ASSERT_OK(Flush(log.get()));
  ASSERT_OK_AND_ASSIGN(const auto verified, VerifyLog(&files_, "log"));
  EXPECT_TRUE(verified.findings.empty()) << verified.findings[0].what;
}

TEST_F(RecoveryTest, APreparedStartNeedsNoSyncOfTheWriter) {
  Fill(25, /*close=*/true);
  ASSERT_OK_AND_ASSIGN(auto log, Open(/*clean=*/true));
  KeptRange nothing;
  nothing.bytes_max = 0;
  log->cleaning().PrepareStart(nothing, Offset(20))();
  EXPECT_EQ(log->facts().log_start, Offset(0));
  files_.plan()->Fail(
      {.action = support::FileAction::kSync, .path_part = "log"});
  ASSERT_OK(log->cleaning().ApplyPreparedStart());
  EXPECT_EQ(log->facts().log_start, Offset(20));
  files_.plan()->Clear();
  ASSERT_OK_AND_ASSIGN(log, Open());
  EXPECT_EQ(log->facts().log_start, Offset(20));
}

// The only batch of a producer is in a closed segment.
class EvictedProducerTest : public RecoveryTest {
 protected:
  void SetUp() override {
    RecoveryTest::SetUp();
    ASSERT_OK_AND_ASSIGN(evicting_, Open());
    ASSERT_OK(AppendTo(
        evicting_.get(),
        support::SimpleBatch(1, 1, {ProducerId(7), ProducerEpoch(0), 0})));
    ASSERT_OK(Flush(evicting_.get()));
    ASSERT_OK(evicting_->cleaning().RollActive(RollWhen::kAlways));
  }

  void Evict() {
    KeptRange nothing;
    nothing.bytes_max = 0;
    evicting_->cleaning().PrepareStart(nothing, Offset(1))();
    ASSERT_OK(evicting_->cleaning().ApplyPreparedStart());
    ASSERT_EQ(evicting_->facts().log_start, Offset(1));
  }

  void ExpectKnownAfterACrash() {
    ASSERT_OK_AND_ASSIGN(evicting_, Open());
    EXPECT_NE(evicting_->FindEntry(ProducerId(7)), nullptr);
  }

  const std::string snapshot_ = "log/" + FileName(Offset(1), kSnapshotSuffix);
  std::shared_ptr<PartitionLog> evicting_;
};

TEST_F(EvictedProducerTest, ItsSnapshotIsSynced) {
  Evict();
  EXPECT_FALSE(files_.disk().Find(snapshot_)->durable.empty());
  ExpectKnownAfterACrash();
}

TEST_F(EvictedProducerTest, ASnapshotThatACrashHasLostIsComputed) {
  ASSERT_OK(files_.RemoveFile(snapshot_));
  ExpectKnownAfterACrash();
  Evict();
  ASSERT_OK(AppendTo(evicting_.get(), support::SimpleBatch(1)));
  ASSERT_OK(evicting_->TruncateSuffix(Offset(1)));
  EXPECT_NE(evicting_->FindEntry(ProducerId(7)), nullptr);
  ExpectKnownAfterACrash();
}

TEST_F(EvictedProducerTest, ADamagedSnapshotIsComputed) {
  files_.FlipBits(snapshot_, 20, 1);
  Evict();
  ExpectKnownAfterACrash();
}

TEST_F(EvictedProducerTest, AFullDiskLeavesNoIncompleteSnapshot) {
  ASSERT_OK(files_.RemoveFile(snapshot_));
  files_.plan()->Fail({.action = support::FileAction::kWrite,
                       .path_part = std::string(kSnapshotSuffix),
                       .error = ENOSPC});
  Evict();
  EXPECT_FALSE(files_.Exists(snapshot_));
}

TEST_F(EvictedProducerTest, AFailedWriteLeavesTheOnlySnapshot) {
  Evict();
  files_.plan()->Fail({.action = support::FileAction::kWrite,
                       .path_part = std::string(kSnapshotSuffix)});
  ASSERT_OK(evicting_->Close());
  files_.plan()->Clear();
  ExpectKnownAfterACrash();
}

TEST_F(RecoveryTest, ATruncationWithdrawsAPreparedStart) {
  Fill(25, /*close=*/true, 80);
  KeptRange nothing;
  nothing.bytes_max = 0;
  for (const bool written : {true, false}) {
    ASSERT_OK_AND_ASSIGN(auto log, Open(/*clean=*/true));
    auto write = log->cleaning().PrepareStart(nothing, Offset(20));
    if (written) write();
    ASSERT_OK(log->TruncateSuffix(Offset(written ? 151 : 10)));
    if (!written) write();
    ASSERT_OK(log->cleaning().ApplyPreparedStart());
    ASSERT_OK(log->Close());
    ASSERT_OK_AND_ASSIGN(log, Open(/*clean=*/true));
    EXPECT_EQ(log->facts().log_start, Offset(0));
    ASSERT_OK(log->Close());
  }
}

TEST_F(RecoveryTest, WithoutADurablePointTheWholeLogIsRead) {
  Fill(25, /*close=*/true);
  ASSERT_OK(files_.RemoveFile("log/durable-point"));
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  EXPECT_EQ(log->recovery().scanned_bytes, log->facts().size_bytes);
  ExpectAll(*log);
}

TEST_F(RecoveryTest, ProducersAreRestored) {
  Fill(25, /*close=*/false);
  for (int round = 0; round < 2; ++round) {
    ASSERT_OK_AND_ASSIGN(const auto log, Open());
    EXPECT_EQ(log->facts().producers, 3);
    for (size_t i = sent_.size() - 15; i < sent_.size(); ++i) {
      ASSERT_OK_AND_ASSIGN(const AppendOutcome outcome,
                           AppendTo(log.get(), sent_[i], 9));
      EXPECT_TRUE(outcome.duplicate) << i;
    }
    if (round == 0) {
      ASSERT_OK(log->Close());
    }
  }
}

TEST_F(RecoveryTest, AStartAboveTheEndGivesAnEmptyLog) {
  Fill(25, /*close=*/true);
  ASSERT_OK(WriteOffsetFile(&files_, "log", kLogStartFileName, Offset(500)));
  ASSERT_OK_AND_ASSIGN(const auto log, Open());
  EXPECT_EQ(log->facts().log_start, Offset(500));
  EXPECT_EQ(log->facts().log_end, Offset(500));
  EXPECT_EQ(log->facts().segments, 1);
  ASSERT_OK_AND_ASSIGN(const AppendOutcome outcome,
                       AppendTo(log.get(), support::SimpleBatch(1)));
  EXPECT_EQ(outcome.base_offset, Offset(500));
}

// S6: data that a failed sync left in the cache is written again, so that a
// later sync that wrongly succeeds causes no loss.
TEST_F(RecoveryTest, UnsyncedDataIsWrittenAgainBeforeItCountsAsDurable) {
  {
    ASSERT_OK_AND_ASSIGN(const auto log, Open());
    ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(2), 0).status());
    ASSERT_OK(Flush(log.get()));
    ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(3), 0).status());
    files_.plan()->Fail({support::FileAction::kSync, ".log"});
    EXPECT_FALSE(Flush(log.get()).ok());
  }
  files_.plan()->Clear();
  {
    ASSERT_OK_AND_ASSIGN(const auto log, Open());
    EXPECT_EQ(log->facts().durable_end, Offset(5));
  }
  for (uint64_t seed = 0; seed < 30; ++seed) {
    const auto after = files_.Crash(seed);
    ASSERT_OK_AND_ASSIGN(const auto log,
                         PartitionLog::Open(OptionsOn(after.get(), &clock_)));
    EXPECT_EQ(log->facts().log_end, Offset(5));
  }
}

TEST_F(RecoveryTest, AFullDiskDuringTruncationChangesNothing) {
  Fill(25, /*close=*/false);
  Resize(LastSegment(), SizeOfFile(LastSegment()) - 10);
  const int64_t size = SizeOfFile(LastSegment());
  files_.plan()->Fail({support::FileAction::kWrite, ".cut", 0, 1, ENOSPC});
  EXPECT_THAT(Open(), support::HasErrorCode(ErrorCode::kDiskFull));
  EXPECT_EQ(SizeOfFile(LastSegment()), size);
  files_.plan()->Clear();
  EXPECT_OK(Open());
}

}  // namespace
}  // namespace barnabas::log
