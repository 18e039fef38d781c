#include "storage/log/log_directory.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/log_files.h"
#include "storage/log/spare_space.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

using support::FaultFiles;
using support::HasErrorCode;

TopicPartition Partition(uint64_t topic, int32_t index) {
  return {Uuid::FromRandom(topic, topic), PartitionIndex(index)};
}

class LogDirectoryTest : public testing::Test {
 protected:
  void SetUp() override { Format(&files_); }

  static void Format(env::FileSystem* files) {
    ASSERT_OK(
        WriteIdentity(files, "d",
                      Identity{kDirectoryFormatVersion, Uuid::FromRandom(1, 1),
                               NodeId(100), "broker", Uuid::FromRandom(2, 2)}));
    ASSERT_OK(files->SyncDirectory("."));
  }

  absl::StatusOr<std::unique_ptr<LogDirectory>> Open(env::FileSystem* files,
                                                     int32_t node = 100) {
    LogDirectory::Options options;
    options.files = files;
    options.clock = &clock_;
    options.path = "d";
    options.node_id = NodeId(node);
    options.role = "broker";
    return LogDirectory::Open(options);
  }
  absl::StatusOr<std::unique_ptr<LogDirectory>> Open() { return Open(&files_); }

  FaultFiles files_;
  support::FakeClock clock_;
};

TEST_F(LogDirectoryTest, ANewDirectoryIsEmptyAndUnclean) {
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  EXPECT_TRUE(directory->Present().empty());
  EXPECT_TRUE(directory->Unknown().empty());
  EXPECT_EQ(directory->clean_stop_epoch(), std::nullopt);
  EXPECT_EQ(directory->identity().node_id, NodeId(100));
  EXPECT_OK(directory->Space());
}

TEST_F(LogDirectoryTest, ASecondProcessIsRefused) {
  ASSERT_OK_AND_ASSIGN(auto directory, Open());
  EXPECT_THAT(Open(), HasErrorCode(ErrorCode::kDirectoryLocked));
  directory.reset();
  EXPECT_OK(Open());
}

// S11: a directory of another owner is not changed.
TEST_F(LogDirectoryTest, DirectoriesOfOthersAreNotChanged) {
  ASSERT_OK_AND_ASSIGN(const auto before, files_.List("d"));
  EXPECT_THAT(Open(&files_, 101), HasErrorCode(ErrorCode::kWrongIdentity));
  ASSERT_OK(files_.CreateDirectory("e"));
  EXPECT_THAT(files_.List("d"), support::IsOkAndHolds(before));
  FaultFiles empty;
  EXPECT_THAT(Open(&empty), HasErrorCode(ErrorCode::kNotFormatted));
  EXPECT_THAT(empty.List("."), support::IsOkAndHolds(testing::IsEmpty()));
}

TEST_F(LogDirectoryTest, LogsAreReopenedByPartition) {
  {
    ASSERT_OK_AND_ASSIGN(const auto directory, Open());
    ASSERT_OK_AND_ASSIGN(
        const auto log,
        directory->OpenLog(Partition(1, 3), "orders", SmallConfig()));
    ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(4)).status());
    ASSERT_OK(log->Close());
    ASSERT_OK(directory->MarkCleanStop(BrokerEpoch(77)));
  }
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  EXPECT_EQ(directory->clean_stop_epoch(), BrokerEpoch(77));
  EXPECT_EQ(directory->Present(), std::vector{Partition(1, 3)});
  ASSERT_OK_AND_ASSIGN(
      const auto log,
      directory->OpenLog(Partition(1, 3), "orders", SmallConfig()));
  EXPECT_TRUE(log->recovery().clean);
  EXPECT_EQ(log->facts().log_end, Offset(4));
  ASSERT_OK_AND_ASSIGN(
      const auto metadata,
      ReadSmallFile(&files_,
                    "d/" + Partition(1, 3).ToString() + "/partition.metadata"));
  EXPECT_EQ(metadata,
            "version: 0\ntopic_id: " + Partition(1, 3).topic.ToString() +
                "\ntopic_name: orders\npartition: 3\n");
}

// S10: the marker is removed durably before anything is written.
TEST_F(LogDirectoryTest, TheCleanStopMarkerIsRemovedAtTheStart) {
  {
    ASSERT_OK_AND_ASSIGN(const auto directory, Open());
    ASSERT_OK(directory->MarkCleanStop(BrokerEpoch(5)));
  }
  {
    ASSERT_OK_AND_ASSIGN(const auto directory, Open());
    EXPECT_EQ(directory->clean_stop_epoch(), BrokerEpoch(5));
    for (uint64_t seed = 0; seed < 20; ++seed) {
      const auto after = files_.Crash(seed);
      ASSERT_OK_AND_ASSIGN(const auto again, Open(after.get()));
      EXPECT_EQ(again->clean_stop_epoch(), std::nullopt);
    }
  }
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  EXPECT_EQ(directory->clean_stop_epoch(), std::nullopt);
}

TEST_F(LogDirectoryTest, ACleanStopSyncsTheLogsThatWereNotRecovered) {
  // A process was killed before it synced this file.
  const std::string folder = "d/" + Partition(1, 3).ToString();
  const std::string path = folder + "/00000000000000000004.snapshot";
  ASSERT_OK(files_.CreateDirectory(folder));
  ASSERT_OK_AND_ASSIGN(const auto file,
                       files_.Open(path, env::OpenMode::kCreate));
  ASSERT_OK(file->WriteAt(0, {std::string_view("producers")}));

  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  ASSERT_OK(directory->MarkCleanStop(BrokerEpoch(5)));
  for (uint64_t seed = 0; seed < 20; ++seed) {
    ASSERT_OK_AND_ASSIGN(const auto content,
                         ReadSmallFile(files_.Crash(seed).get(), path));
    EXPECT_EQ(content, "producers");
  }
}

TEST_F(LogDirectoryTest, ADamagedMarkerCountsAsAnUncleanStop) {
  {
    ASSERT_OK_AND_ASSIGN(const auto directory, Open());
    ASSERT_OK(directory->MarkCleanStop(BrokerEpoch(5)));
  }
  files_.FlipBits("d/clean-stop", 14, 1);
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  EXPECT_EQ(directory->clean_stop_epoch(), std::nullopt);
}

// C6: unknown partitions are moved, never deleted.
TEST_F(LogDirectoryTest, SetAsideKeepsAllFiles) {
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  std::vector<std::string> paths;
  for (int round = 0; round < 2; ++round) {
    ASSERT_OK_AND_ASSIGN(
        const auto log,
        directory->OpenLog(Partition(1, 0), "t", SmallConfig()));
    ASSERT_OK(log->Close());
    ASSERT_OK_AND_ASSIGN(paths.emplace_back(),
                         directory->SetAside(Partition(1, 0)));
    EXPECT_TRUE(directory->Present().empty());
  }
  EXPECT_NE(paths[0], paths[1]);
  for (const std::string& path : paths) {
    EXPECT_TRUE(files_.Exists(path + "/00000000000000000000.log")) << path;
  }
  EXPECT_THAT(directory->SetAside(Partition(1, 0)),
              HasErrorCode(ErrorCode::kUnknownPartition));
}

TEST_F(LogDirectoryTest, UnknownNamesAreListedAndKept) {
  ASSERT_OK(files_.CreateDirectory("d/letters"));
  ASSERT_OK(files_.CreateDirectory("d/" + Partition(1, 0).ToString() + "x"));
  for (int round = 0; round < 2; ++round) {
    ASSERT_OK_AND_ASSIGN(const auto directory, Open());
    EXPECT_EQ(directory->Unknown().size(), 2);
    EXPECT_TRUE(directory->Present().empty());
  }
}

// S2: after a crash at any time, a deletion has happened completely or not at
// all.
TEST_F(LogDirectoryTest, DeletionIsAllOrNothing) {
  for (int64_t at = 0; at < 20; ++at) {
    for (uint64_t seed = 0; seed < 5; ++seed) {
      FaultFiles files;
      Format(&files);
      bool done = false;
      {
        ASSERT_OK_AND_ASSIGN(const auto directory, Open(&files));
        ASSERT_OK_AND_ASSIGN(
            const auto log,
            directory->OpenLog(Partition(1, 0), "t", SmallConfig()));
        ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(4)).status());
        ASSERT_OK(log->Close());
        files.plan()->DieAfter(at);
        done = directory->Delete(Partition(1, 0)).ok();
      }
      const auto after = files.Crash(seed);
      ASSERT_OK_AND_ASSIGN(const auto directory, Open(after.get()));
      EXPECT_FALSE(after->Exists("d/deleted"));
      const bool there = !directory->Present().empty();
      EXPECT_FALSE(done && there) << at;
      if (!there) continue;
      ASSERT_OK_AND_ASSIGN(
          const auto log,
          directory->OpenLog(Partition(1, 0), "t", SmallConfig()));
      EXPECT_EQ(log->facts().log_end, Offset(4)) << at;
    }
  }
}

TEST_F(LogDirectoryTest, AnotherPartitionsMetadataIsRefused) {
  const std::string path = "d/" + Partition(1, 0).ToString();
  ASSERT_OK(files_.CreateDirectory(path));
  ASSERT_OK(ReplaceFile(
      &files_, path, "partition.metadata",
      "version: 0\ntopic_id: " + Partition(2, 0).topic.ToString() + "\n"));
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  EXPECT_THAT(directory->OpenLog(Partition(1, 0), "t", SmallConfig()),
              HasErrorCode(ErrorCode::kCorruptLog));
  ASSERT_OK(directory->OpenLog(Partition(2, 1), "t", SmallConfig()));
  ASSERT_OK(files_.Rename("d/" + Partition(2, 1).ToString(),
                          "d/" + Partition(2, 0).ToString()));
  EXPECT_THAT(directory->OpenLog(Partition(2, 0), "t", SmallConfig()),
              HasErrorCode(ErrorCode::kCorruptLog));
  EXPECT_THAT(directory->OpenLog(Partition(3, 0), "a\nb", SmallConfig()),
              HasErrorCode(ErrorCode::kInvalidTopicName));
}

TEST_F(LogDirectoryTest, LogsAreOpenedConcurrently) {
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  std::vector<std::thread> threads;
  std::vector<std::unique_ptr<PartitionLog>> logs(8);
  for (int32_t i = 0; i < 8; ++i) {
    threads.emplace_back([&, i] {
      auto log = directory->OpenLog(Partition(1, i), "t", SmallConfig());
      EXPECT_OK(log.status());
      if (log.ok()) logs[static_cast<size_t>(i)] = *std::move(log);
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(directory->Present().size(), 8);
}

// Fills the disk completely while there is a log with several segments.
class FullDiskTest : public LogDirectoryTest {
 protected:
  void SetUp() override {
    LogDirectoryTest::SetUp();
    config_.segment_bytes = 1000;
    config_.file_delete_delay_ms = kDayMs;
    ASSERT_OK_AND_ASSIGN(directory_, Open());
    directory_->KeepSpareSpace(SpareSpace::kFreeBytesMin);
    ASSERT_OK_AND_ASSIGN(log_, directory_->OpenLog(partition_, "t", config_));
    for (int i = 0; i < 50; ++i) {
      ASSERT_OK(AppendTo(log_.get(), support::SimpleBatch(2)));
    }
    ASSERT_OK(Flush(log_.get()));
    files_.plan()->SetCapacity(files_.disk().UsedBytes());
  }

  const TopicPartition partition_ = Partition(1, 0);
  LogConfig config_;
  std::unique_ptr<LogDirectory> directory_;
  std::unique_ptr<PartitionLog> log_;
};

TEST_F(FullDiskTest, ALogIsTrimmedAndItsFilesAreRemovedAtOnce) {
  const std::string spare = absl::StrCat("d/", AsAbsl(SpareSpace::kFileName));
  ASSERT_TRUE(files_.Exists(spare));
  const int64_t used = files_.disk().UsedBytes();
  ASSERT_OK(log_->AdvanceStart(Offset(60)));
  EXPECT_FALSE(files_.Exists(spare)) << "its space was needed";
  auto remove = log_->cleaning().TakeDeleted();
  ASSERT_NE(remove, nullptr);
  remove();
  EXPECT_LT(files_.disk().UsedBytes(), used - SpareSpace::kBytes - 2000);
  directory_->KeepSpareSpace(SpareSpace::kFreeBytesMin - 1);
  EXPECT_FALSE(files_.Exists(spare)) << "too little is free";
  files_.plan()->SetCapacity(std::nullopt);
  directory_->KeepSpareSpace(SpareSpace::kFreeBytesMin);
  EXPECT_TRUE(files_.Exists(spare));
  ASSERT_OK(log_->AdvanceStart(Offset(80)));
  EXPECT_EQ(log_->cleaning().TakeDeleted(), nullptr) << "they wait again";
  directory_->KeepSpareSpace(0);
  EXPECT_NE(log_->cleaning().TakeDeleted(), nullptr) << "producers need space";
}

TEST_F(FullDiskTest, ALogBeginsAgainBeyondItsEnd) {
  // The space suffices for the new start, but not for the epochs.
  files_.plan()->SetCapacity(std::nullopt);
  files_.plan()->Fail({.action = support::FileAction::kWrite,
                       .path_part = "leader-epoch",
                       .error = ENOSPC});
  ASSERT_OK(log_->AdvanceStart(Offset(1000)));
  EXPECT_FALSE(log_->facts().failed);
  EXPECT_EQ(log_->facts().log_end, Offset(1000));
}

TEST_F(FullDiskTest, APartitionIsDeleted) {
  log_.reset();
  files_.plan()->Fail({.action = support::FileAction::kCreateDirectory,
                       .path_part = "deleted",
                       .error = ENOSPC});
  EXPECT_OK(directory_->Delete(partition_));
  EXPECT_TRUE(directory_->Present().empty());
}

// As after a crash, the durable point is above the end.
TEST_F(FullDiskTest, ALogIsOpenedAndRead) {
  ASSERT_OK_AND_ASSIGN(const auto before, ReadAll(*log_));
  // Small files and indexes cannot be written.
  for (const char* const part : {".tmp", "index"}) {
    files_.plan()->Fail({.action = support::FileAction::kWrite,
                         .path_part = part,
                         .times = support::FaultPlan::kForEver,
                         .error = ENOSPC});
  }
  for (int restarts = 0; restarts < 2; ++restarts) {
    log_.reset();
    directory_.reset();
    ASSERT_OK_AND_ASSIGN(directory_, Open());
    ASSERT_OK_AND_ASSIGN(log_, directory_->OpenLog(partition_, "t", config_));
    EXPECT_THAT(ReadAll(*log_), support::IsOkAndHolds(before));
    EXPECT_EQ(log_->facts().durable_end, Offset(100));
  }
  files_.plan()->Clear();
  ASSERT_OK(AppendTo(log_.get(), support::SimpleBatch(2)));
  ASSERT_OK(log_->Close());
  ASSERT_OK_AND_ASSIGN(log_, directory_->OpenLog(partition_, "t", config_));
  EXPECT_EQ(log_->facts().log_end, Offset(102));
}

TEST_F(LogDirectoryTest, OnlyEntriesWithACauseAreDeletedFromSetAside) {
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  const std::string batch = support::SimpleBatch(100, clock_.WallMs());
  const std::string_view bytes = batch;
  std::vector<std::string> paths;
  for (int32_t i = 0; i < 3; ++i) {
    ASSERT_OK_AND_ASSIGN(const auto log,
                         directory->OpenLog(Partition(1, i), "t", {}));
    for (int n = 0; n < 2; ++n) {
      ASSERT_OK(log->AppendAsLeader({support::HeaderOf(batch), {&bytes, 1}},
                                    LeaderEpoch(0)));
    }
    if (i == 2) {
      paths.push_back(
          directory->KeepBatches(Partition(1, i), *log, Offset(100), "why")
              .value());
    }
    ASSERT_OK(log->Close());
    if (i == 0) paths.push_back(directory->SetAside(Partition(1, i)).value());
    if (i == 1)
      paths.push_back(directory->Retire(Partition(1, i), "why").value());
  }
  const std::string kept = paths[2] + "/00000000000000000100.log";
  EXPECT_EQ(files_.disk().Find(kept)->durable.substr(16), batch.substr(16));

  EXPECT_THAT(
      directory->LimitSetAside(std::ssize(batch) + 100, {Partition(1, 1)}),
      support::IsOkAndHolds(testing::Gt(2 * std::ssize(batch))));
  EXPECT_TRUE(files_.Exists(paths[1])) << "its successor is not complete";
  ASSERT_OK(directory->LimitSetAside(std::ssize(batch) + 100, {}));
  EXPECT_FALSE(files_.Exists(paths[1]));
  EXPECT_TRUE(files_.Exists(kept));
  ASSERT_OK(directory->LimitSetAside(0, {}));
  EXPECT_FALSE(files_.Exists(paths[2]));
  EXPECT_TRUE(files_.Exists(paths[0])) << "C6";
}

TEST_F(LogDirectoryTest, ARetiredLogLosesOnlyWhatItsSuccessorHas) {
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  const TopicPartition key = Partition(1, 0);
  const std::string batch = support::SimpleBatch(100, clock_.WallMs());
  // Each segment has one batch.
  LogConfig config;
  config.segment_bytes = std::ssize(batch) + 1;
  std::shared_ptr<PartitionLog> log =
      directory->OpenLog(key, "t", config).value();
  for (int n = 0; n < 6; ++n) ASSERT_OK(AppendTo(log.get(), batch));
  ASSERT_OK(log->Close());
  ASSERT_OK_AND_ASSIGN(const std::string entry, directory->Retire(key, "why"));
  const auto segments_left = [&] {
    EXPECT_OK(
        directory->ShortenSetAside([&](const TopicPartition&) { return log; }));
    return ListLogFiles(&files_, entry).value().segments.size();
  };

  log = directory->OpenLog(key, "t", config).value();
  for (int n = 0; n < 3; ++n) ASSERT_OK(AppendTo(log.get(), batch));
  ASSERT_OK(Flush(log.get()));
  EXPECT_EQ(segments_left(), 4u) << "the last common batch stays";
  for (int n = 0; n < 3; ++n)
    ASSERT_OK(AppendTo(log.get(), batch, /*epoch=*/1));
  ASSERT_OK(Flush(log.get()));
  EXPECT_EQ(segments_left(), 4u) << "these records differ";
  ASSERT_OK(log->AdvanceStart(Offset(450)));
  EXPECT_EQ(segments_left(), 2u) << "the partition begins later";
}

TEST_F(LogDirectoryTest, ARenamedEntryStaysInSetAside) {
  ASSERT_OK_AND_ASSIGN(const auto directory, Open());
  ASSERT_OK_AND_ASSIGN(auto log, directory->OpenLog(Partition(1, 0), "t", {}));
  ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(5, clock_.WallMs())));
  ASSERT_OK(log->Close());
  ASSERT_OK_AND_ASSIGN(const std::string path,
                       directory->Retire(Partition(1, 0), "why"));
  ASSERT_OK(files_.Rename(path, path + ".keep"));
  ASSERT_OK(directory->LimitSetAside(0, {}));
  EXPECT_TRUE(files_.Exists(path + ".keep"));

  ASSERT_OK_AND_ASSIGN(log, directory->OpenLog(Partition(1, 0), "t", {}));
  ASSERT_OK(directory->ContinueFromSetAside(Partition(1, 0), log.get()));
  EXPECT_EQ(log->facts().log_end, Offset(5)) << "repairs still use it";
}

TEST_F(LogDirectoryTest, AStartRemovesOnlyLogsFromTheFolderOfDeletedOnes) {
  const std::string log = "d/deleted/" + Partition(1, 0).ToString() + ".1";
  ASSERT_OK(files_.CreateDirectory("d/deleted"));
  ASSERT_OK(files_.CreateDirectory(log));
  ASSERT_OK(files_.CreateDirectory("d/deleted/notes"));
  ASSERT_OK(Open());
  EXPECT_FALSE(files_.Exists(log));
  EXPECT_TRUE(files_.Exists("d/deleted/notes"));
}

}  // namespace
}  // namespace barnabas::log
