#include "storage/log/shared_syncs.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cerrno>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_directory.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/watched_files.h"

namespace barnabas::log {
namespace {

using support::FaultFiles;
using support::FileAction;

class SharedSyncsTest : public testing::Test {
 protected:
  static constexpr int kTasks = 16;

  SharedSyncsTest() { files_->AllowFileSystemSyncs(); }

  static void RunEach(SharedSyncs& syncs, int count,
                      const std::function<void(int)>& work) {
    std::vector<env::Task> tasks;
    tasks.reserve(count);
    for (int i = 0; i < count; ++i) tasks.emplace_back([&work, i] { work(i); });
    syncs.RunTogether(std::move(tasks));
  }

  SharedSyncs Over(env::FileSystem* files) {
    return SharedSyncs({files, &clock_, ".", absl::InfiniteDuration()});
  }

  void ReplaceAndCutPower(SharedSyncs& syncs, int task) {
    const std::string name = absl::StrCat("file-", task, "-");
    for (const std::string text : {"first", "second", "third"}) {
      ASSERT_OK(ReplaceFile(&syncs, ".", name, text));
      EXPECT_EQ(ReadSmallFile(files_->Crash(task).get(), name).value(), text);
    }
  }

  int64_t FileSyncs() { return files_->plan()->CountOf(FileAction::kSync); }

  std::unique_ptr<FaultFiles> files_ = std::make_unique<FaultFiles>();
  support::FakeClock clock_;
};

TEST_F(SharedSyncsTest, TasksShareSyncsAndEachIsDurableWhenItsSyncReturns) {
  SharedSyncs syncs = Over(files_.get());
  RunEach(syncs, 256, [&](int i) { ReplaceAndCutPower(syncs, i); });
  EXPECT_LT(FileSyncs() + files_->plan()->CountOf(FileAction::kSyncDirectory),
            256 * 6 / 8);
}

TEST_F(SharedSyncsTest, FewTasksAndOtherThreadsSyncTheirOwnFiles) {
  SharedSyncs syncs = Over(files_.get());
  RunEach(syncs, 2, [&](int i) { ReplaceAndCutPower(syncs, i); });
  ReplaceAndCutPower(syncs, 2);
  EXPECT_EQ(FileSyncs(), 3 * 3);
}

TEST_F(SharedSyncsTest, AfterAFailedSharedSyncOnlyTheDamagedFileFails) {
  SharedSyncs syncs = Over(files_.get());
  files_->plan()->Fail({.action = FileAction::kSyncDirectory,
                        .path_part = FaultFiles::kWholeFileSystem});
  files_->plan()->Fail({.action = FileAction::kSync, .path_part = "damaged"});
  RunEach(syncs, kTasks, [&](int i) {
    if (i > 0) return ReplaceAndCutPower(syncs, i);
    EXPECT_FALSE(ReplaceFile(&syncs, ".", "damaged", "text").ok());
  });
}

TEST_F(SharedSyncsTest, SharingPausesWhileTheFileSystemIsSlow) {
  std::atomic<int> shared = 0;
  support::WatchedFiles slow(files_.get(),
                             [&](FileAction, const std::string& path) {
                               if (path != FaultFiles::kWholeFileSystem) return;
                               ++shared;
                               clock_.Advance(absl::Seconds(1));
                             });
  SharedSyncs syncs = Over(&slow);
  RunEach(syncs, kTasks, [&](int i) { ReplaceAndCutPower(syncs, i); });
  EXPECT_EQ(shared, 2);
  clock_.Advance(absl::Minutes(1));
  RunEach(syncs, kTasks, [&](int i) { ReplaceAndCutPower(syncs, i); });
  EXPECT_EQ(shared, 3);
}

class ManyLogsTest : public SharedSyncsTest {
 protected:
  struct Node {
    std::unique_ptr<LogDirectory> directory;
    std::vector<std::unique_ptr<PartitionLog>> logs;
  };

  void SetUp() override {
    ASSERT_OK(WriteIdentity(files_.get(), "d",
                            {kDirectoryFormatVersion, Uuid::FromRandom(1, 1),
                             NodeId(100), "broker", Uuid::FromRandom(2, 2)}));
    ASSERT_OK(files_->SyncDirectory("."));
  }

  // Opens the logs together if the file system can share syncs.
  Node Start(env::FileSystem* files, int logs) {
    Node node;
    node.directory =
        LogDirectory::Open(
            {.files = files,
             .clock = &clock_,
             .path = "d",
             .node_id = NodeId(100),
             .role = "broker",
             .seed = ++starts_,
             .journal_shape = JournalShape{256 * kKiB, 512, 16 * kKiB}})
            .value();
    node.logs.resize(logs);
    const auto open = [&node](int i) {
      ASSERT_OK_AND_ASSIGN(
          node.logs[i],
          node.directory->OpenLog({Uuid::FromRandom(3, 3), PartitionIndex(i)},
                                  "t", LogConfig()));
    };
    if (files->CanSyncFileSystem("d")) {
      RunEach(node.directory->shared_syncs(), logs, open);
    } else {
      for (int i = 0; i < logs; ++i) open(i);
    }
    EXPECT_OK(node.directory->StartJournal());
    return node;
  }

  // Makes one more record durable in each log, with a new leader epoch.
  void Store(const Node& node) {
    for (const auto& log : node.logs) {
      ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(1), stored_));
      ASSERT_OK(Flush(log.get()));
    }
    ++stored_;
  }

  void ExpectRecords(FaultFiles* image, int logs, int records) {
    const Node node = Start(image, logs);
    EXPECT_FALSE(node.directory->HasJournalDamage());
    EXPECT_THAT(
        image->List("d").value(),
        testing::Not(testing::Contains(testing::HasSubstr(".creating"))));
    for (const auto& log : node.logs) {
      ASSERT_NE(log, nullptr);
      const int64_t found = std::ssize(ReadAll(*log).value());
      EXPECT_GE(found, records);
      EXPECT_EQ(log->facts().last_epoch.value(), found - 1);
      EXPECT_EQ(log->recovery().clean,
                node.directory->clean_stop_epoch().has_value());
    }
  }

  uint64_t starts_ = 0;
  int stored_ = 0;
};

TEST_F(ManyLogsTest, PowerCutsDuringCreationRecoveryAndClosingLoseNothing) {
  absl::Mutex mutex;
  std::vector<std::pair<std::unique_ptr<FaultFiles>, int>> images;
  const auto cut_power = [&](FileAction, const std::string&) {
    absl::MutexLock lock(&mutex);
    images.emplace_back(files_->Crash(images.size()), stored_);
  };
  support::WatchedFiles watched(files_.get(), cut_power);
  // The first node is killed.
  Store(Start(&watched, kTasks));
  const Node node = Start(&watched, kTasks);
  Store(node);
  RunEach(node.directory->shared_syncs(), kTasks,
          [&](int i) { EXPECT_OK(node.logs[i]->Close()); });
  ASSERT_OK(node.directory->MarkCleanStop(BrokerEpoch(1)));
  for (size_t seed = 0; seed < images.size() && !HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    const auto [image, records] = std::move(images[seed]);
    ExpectRecords(image.get(), kTasks, records);
  }
}

TEST_F(ManyLogsTest, RecoveryAndClosingStoreTheFirstEpochWithoutARename) {
  std::atomic<int> temporary_uses = 0;
  support::WatchedFiles watched(
      files_.get(), [&](FileAction, const std::string& path) {
        if (path.ends_with("leader-epoch-checkpoint.tmp")) ++temporary_uses;
      });
  const auto durable_epochs = [this](int partition, uint64_t seed) {
    const TopicPartition key{Uuid::FromRandom(3, 3), PartitionIndex(partition)};
    return ReadSmallFile(files_->Crash(seed).get(),
                         JoinPath("d/" + key.ToString(), kEpochFileName))
        .value();
  };
  {
    const Node killed = Start(&watched, /*logs=*/2);
    Store(killed);
    ASSERT_OK(killed.logs[0]->Close());
  }
  Start(&watched, /*logs=*/2);
  EXPECT_EQ(temporary_uses, 0);
  for (uint64_t seed = 0; seed < 20; ++seed) {
    EXPECT_EQ(durable_epochs(0, seed), "0\n1\n0 0\n") << "seed " << seed;
    EXPECT_EQ(durable_epochs(1, seed), "0\n1\n0 0\n") << "seed " << seed;
  }
}

TEST_F(ManyLogsTest, PowerCutsDuringTheFirstCloseLoseNoEpoch) {
  bool closing = false;
  uint64_t seed = 0;
  support::WatchedFiles watched(
      files_.get(), [&](FileAction, const std::string&) {
        for (int i = 0; closing && i < 10; ++i) {
          SCOPED_TRACE(absl::StrCat("seed ", ++seed));
          ExpectRecords(files_->Crash(seed).get(), /*logs=*/1, /*records=*/2);
        }
      });
  const Node node = Start(&watched, /*logs=*/1);
  Store(node);
  Store(node);
  closing = true;
  ASSERT_OK(node.logs[0]->Close());
  EXPECT_GT(seed, 0);
}

TEST_F(ManyLogsTest, ALogIsDurableAlthoughSyncsOfItsNameHaveFailed) {
  Node node = Start(files_.get(), /*logs=*/0);
  const auto open = [&node] {
    return node.directory->OpenLog({Uuid::FromRandom(3, 3), PartitionIndex(0)},
                                   "t", LogConfig());
  };
  // The first sync is that of the temporary folder.
  files_->plan()->Fail({.action = FileAction::kSyncDirectory,
                        .after = 1,
                        .times = 2,
                        .error = EMFILE});
  RunEach(node.directory->shared_syncs(), 1,
          [&](int) { EXPECT_FALSE(open().ok()); });
  EXPECT_THAT(node.directory->Present(), testing::IsEmpty());
  EXPECT_FALSE(open().ok());
  EXPECT_THAT(node.directory->Present(), testing::IsEmpty());
  node.logs.push_back(open().value());
  Store(node);
  ExpectRecords(files_->Crash(1).get(), /*logs=*/1, /*records=*/1);
}

TEST_F(ManyLogsTest, TheReplayOfManyLogsIsDurableWithOneSync) {
  Store(Start(files_.get(), SharedSyncs::kLogsMin));
  const int64_t before = FileSyncs();
  Start(files_.get(), /*logs=*/0);
  EXPECT_LT(FileSyncs() - before, 16) << "only the journal syncs its files";
  ExpectRecords(files_->Crash(1).get(), SharedSyncs::kLogsMin, 1);
}

TEST_F(ManyLogsTest, AReplayWhoseSharedSyncFailsIsRepeated) {
  Store(Start(files_.get(), SharedSyncs::kLogsMin));
  files_->plan()->Fail({.action = FileAction::kSyncDirectory,
                        .path_part = FaultFiles::kWholeFileSystem});
  Start(files_.get(), /*logs=*/1);
  ExpectRecords(files_->Crash(1).get(), SharedSyncs::kLogsMin, 1);
}

}  // namespace
}  // namespace barnabas::log
