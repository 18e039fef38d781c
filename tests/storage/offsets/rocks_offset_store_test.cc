#include "storage/offsets/rocks_offset_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <random>

#include "tests/harness/seed.h"
#include "tests/storage/offsets/memory_offset_store.h"
#include "tests/support/matchers.h"

namespace barnabas::offsets {
namespace {

namespace fs = std::filesystem;
using support::HasErrorCode;
using Rows = std::vector<std::pair<std::string, std::string>>;

// In 255 and 256, the prefix of a partition ends with its extreme bytes.
constexpr int32_t kPartitions[] = {0, 1, 49, 255, 256};
constexpr PartitionIndex kFirst(0);

// Runs `work` in another process. This process never opens RocksDB, because
// its threads would not survive a fork. Returns the status of waitpid.
int RunInChild(absl::FunctionRef<void()> work) {
  std::fflush(nullptr);
  const pid_t child = fork();
  if (child == 0) {
    work();
    std::fflush(nullptr);
    _exit(testing::Test::HasFailure() ? 1 : 0);
  }
  int status = -1;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return status;
}

Rows RowsOf(const OffsetStore& store, PartitionIndex partition,
            std::string_view prefix = "", std::string_view from = "",
            size_t rows_max = SIZE_MAX) {
  Rows rows;
  EXPECT_OK(store.Scan(partition, prefix, from,
                       [&](std::string_view key, std::string_view value) {
                         rows.emplace_back(key, value);
                         return rows.size() < rows_max;
                       }));
  return rows;
}

// The same seed gives the same operations.
class Operations {
 public:
  Operations(uint64_t seed, size_t value_bytes_max)
      : random_(seed), value_bytes_max_(value_bytes_max) {}

  // Runs the next operation, and returns what it has read.
  Rows RunNext(OffsetStore& store) {
    const PartitionIndex partition(kPartitions[Below(std::size(kPartitions))]);
    const size_t kind = Below(1000);
    const std::string key = Key();
    if (kind < 250) {
      const std::optional<std::string> value =
          store.Get(partition, key).value();
      return value.has_value() ? Rows{{key, *value}} : Rows();
    }
    if (kind < 400) {
      const std::string from = Key();
      return RowsOf(store, partition, key, from, 1 + Below(8));
    }
    if (kind == 400) {
      EXPECT_OK(store.Clear(partition));
      return {};
    }
    std::vector<Change> changes(Below(5));
    for (Change& change : changes) {
      change.key = Key();
      if (Below(4) == 0) continue;
      const auto byte = static_cast<char>(Below(256));
      change.value = std::string(Below(value_bytes_max_), byte);
    }
    // The random position identifies the write.
    const auto end = static_cast<int64_t>(random_() >> 1);
    EXPECT_OK(store.Apply(
        partition, changes,
        {TopicId::FromRandom(end, kind), Offset(end),
         LeaderEpoch(static_cast<int32_t>(kind)), Offset(end / 3)}));
    return {};
  }

 private:
  size_t Below(size_t end) { return random_() % end; }
  std::string Key() {
    std::string key(Below(5), '\0');
    for (char& byte : key) byte = "\x00\x7f\x80\xff"[Below(4)];
    return key;
  }

  std::mt19937_64 random_;
  const size_t value_bytes_max_;
};

class RocksOffsetStoreTest : public testing::Test {
 protected:
  void SetUp() override { fs::create_directories(root_); }
  void TearDown() override { fs::remove_all(root_); }

  // Returns how many writes of `model` the store lacks. It must be equal to
  // the model without them.
  size_t CountLostWrites(MemoryOffsetStore& model) const {
    const auto compare = [&] {
      ASSERT_OK_AND_ASSIGN(const auto store, OpenRocksOffsetStore(folder_));
      ASSERT_OK_AND_ASSIGN(const auto positions, store->Positions());
      size_t lost = 0;
      for (; model.Positions().value() != positions; ++lost) {
        ASSERT_GT(model.unflushed(), 0u) << "the store was never in this state";
        model.LoseNewest(1);
      }
      for (const int32_t index : kPartitions) {
        const PartitionIndex partition(index);
        ASSERT_TRUE(RowsOf(*store, partition) == RowsOf(model, partition));
      }
      std::ofstream(root_ / "lost") << lost;
    };
    EXPECT_EQ(RunInChild(compare), 0);
    size_t lost = 0;
    std::ifstream(root_ / "lost") >> lost;
    return lost;
  }

  // Makes a store with one row, and overwrites the start of the files whose
  // names contain `part`.
  void MakeDamaged(const std::string& part) const {
    ASSERT_OK(OpenRocksOffsetStore(folder_, /*discard=*/true)
                  .value()
                  ->Apply(kFirst, {{"key", "value"}}, {}));
    for (const auto& file : fs::directory_iterator(folder_)) {
      if (file.path().filename().string().find(part) != std::string::npos) {
        std::fstream(file.path()) << "damaged bytes";
      }
    }
  }

  const fs::path root_ = fs::path(testing::TempDir()) / "offset_store";
  const std::string folder_ = root_ / kDirectoryName;
};

TEST_F(RocksOffsetStoreTest, EqualsAnOrderedMapThroughCrashesAndOldCopies) {
  constexpr int kRuns = 20;
  constexpr int kOperationsPerRun = 5000;
  const uint64_t seed = harness::Seed();
  SCOPED_TRACE(testing::Message() << "BARNABAS_SEED=" << seed);
  MemoryOffsetStore model;
  MemoryOffsetStore old_model;
  int partial_losses = 0;
  for (int run = 0; run < kRuns && !HasFailure(); ++run) {
    // Large values fill more write buffers than the store has, so it must
    // flush some before the crash.
    Operations operations(seed * kRuns + run, run % 5 == 1 ? 16000 : 40);
    const bool crash = run % 3 != 0;
    const int status = RunInChild([&] {
      ASSERT_OK_AND_ASSIGN(const auto store, OpenRocksOffsetStore(folder_));
      Operations same = operations;
      for (int i = 0; i < kOperationsPerRun; ++i) {
        ASSERT_TRUE(operations.RunNext(*store) == same.RunNext(model)) << i;
      }
      if (crash && !HasFailure()) std::raise(SIGKILL);
    });
    ASSERT_EQ(status, crash ? SIGKILL : 0) << "run " << run;
    for (int i = 0; i < kOperationsPerRun; ++i) operations.RunNext(model);
    const size_t lost = CountLostWrites(model);
    EXPECT_TRUE(crash || lost == 0) << "run " << run;
    if (lost > 0 && lost < model.unflushed()) ++partial_losses;
    model.LoseNewest(lost);
    model.Flush();
    if (run % 6 == 1) {
      fs::copy(folder_, root_ / "old");
      old_model = model;
    } else if (run % 6 == 4) {
      fs::remove_all(folder_);
      fs::rename(root_ / "old", folder_);
      model = old_model;
    }
  }
  EXPECT_GT(partial_losses, 0);
  std::cout << partial_losses << " crashes lost only a part of their run\n";
}

TEST_F(RocksOffsetStoreTest, ADamagedFolderFailsUntilItIsDiscarded) {
  for (const char* part : {"CURRENT", "MANIFEST", ".sst"}) {
    const auto check = [&] {
      MakeDamaged(part);
      {
        const auto store = OpenRocksOffsetStore(folder_);
        EXPECT_THAT(
            store.ok() ? (*store)->Get(kFirst, "key").status() : store.status(),
            HasErrorCode(ErrorCode::kStorageError));
      }
      ASSERT_OK_AND_ASSIGN(const auto store,
                           OpenRocksOffsetStore(folder_, /*discard=*/true));
      EXPECT_TRUE(store->Positions().value().empty());
      EXPECT_TRUE(RowsOf(*store, kFirst).empty());
    };
    EXPECT_EQ(RunInChild(check), 0) << part;
  }
}

// A limit of the file size makes writes fail as a full disk does. The limits
// stop RocksDB in each file that it writes: IDENTITY, MANIFEST, CURRENT,
// OPTIONS and tables.
TEST_F(RocksOffsetStoreTest, FailedWritesDoNotEndTheProcess) {
  const auto use = [this](bool discard) {
    const auto store = OpenRocksOffsetStore(folder_, discard);
    if (!store.ok()) return store.status();
    return (*store)->Apply(kFirst, {{"key", "value"}}, {});
  };
  for (const rlim_t bytes : {0, 10, 40, 100, 300, 900, 4096}) {
    const auto check = [&] {
      ASSERT_OK(use(/*discard=*/true));
      std::signal(SIGXFSZ, SIG_IGN);
      rlimit limit{bytes, RLIM_INFINITY};
      ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &limit), 0);
      const absl::Status opened = use(/*discard=*/false);
      const absl::Status created = use(/*discard=*/true);
      limit.rlim_cur = RLIM_INFINITY;
      ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &limit), 0);
      if (bytes == 0) {
        EXPECT_THAT(opened, HasErrorCode(ErrorCode::kStorageError));
        EXPECT_THAT(created, HasErrorCode(ErrorCode::kStorageError));
      }
      EXPECT_OK(use(/*discard=*/true));
    };
    EXPECT_EQ(RunInChild(check), 0) << "with files of " << bytes << " bytes";
  }
}

}  // namespace
}  // namespace barnabas::offsets
