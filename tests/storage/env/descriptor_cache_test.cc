#include "storage/env/descriptor_cache.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/matchers.h"

namespace barnabas::env {
namespace {

class DescriptorCacheTest : public testing::Test {
 protected:
  using Entry = DescriptorCache::Entry;

  void SetUp() override { ASSERT_NE(mkdtemp(directory_.data()), nullptr); }
  void TearDown() override {
    for (const auto& entry : entries_) cache_.Release(*entry);
  }

  std::string At(const std::string& name) { return directory_ + "/" + name; }

  // Creates a file that contains its name.
  Entry& Create(const std::string& name) {
    entries_.push_back(
        cache_.Open(At(name), O_RDWR | O_CREAT | O_TRUNC).value());
    Entry& entry = *entries_.back();
    EXPECT_EQ(write(cache_.Use(entry)->get(), name.data(), name.size()),
              std::ssize(name));
    return entry;
  }

  Entry& CreateUnsynced(const std::string& name) {
    Entry& entry = Create(name);
    cache_.Use(entry)->NoteWritten();
    return entry;
  }

  void OpenManyOthers() {
    for (int i = 0; i < 30; ++i) Create(absl::StrCat("other", entries_.size()));
  }

  // Returns the contents, or the message of the error.
  std::string Read(Entry& entry) {
    const auto lease = cache_.Use(entry);
    if (!lease.ok()) return std::string(lease.status().message());
    std::string text(32, '\0');
    text.resize(pread(lease->get(), text.data(), text.size(), 0));
    return text;
  }

  int64_t CountOpen() const {
    return std::count_if(
        entries_.begin(), entries_.end(),
        [](const auto& entry) { return DescriptorCache::IsOpen(*entry); });
  }

  std::string directory_ = testing::TempDir() + "/descriptors.XXXXXX";
  int syncs_ = 0;
  absl::Status sync_result_;
  DescriptorCache cache_{{.usual = 8, .most = 12},
                         [this](int, const std::string&) {
                           ++syncs_;
                           return sync_result_;
                         }};
  std::vector<std::shared_ptr<Entry>> entries_;
};

TEST_F(DescriptorCacheTest, OpensAClosedFileWithoutEmptyingIt) {
  Entry& file = Create("a");
  OpenManyOthers();
  ASSERT_FALSE(DescriptorCache::IsOpen(file));
  EXPECT_EQ(Read(file), "a");
  EXPECT_EQ(CountOpen(), 8);
}

TEST_F(DescriptorCacheTest, KeepsLeasedAndUnsyncedFilesOpen) {
  Entry& leased = Create("a");
  const auto lease = cache_.Use(leased);
  Entry& unsynced = CreateUnsynced("b");
  OpenManyOthers();
  EXPECT_TRUE(DescriptorCache::IsOpen(leased));
  EXPECT_TRUE(DescriptorCache::IsOpen(unsynced));
  ASSERT_OK(cache_.Sync(unsynced));
  OpenManyOthers();
  EXPECT_FALSE(DescriptorCache::IsOpen(unsynced));
  EXPECT_EQ(syncs_, 1);
}

TEST_F(DescriptorCacheTest, TheOwnerGetsTheErrorOfASyncBeforeAClose) {
  sync_result_ = absl::DataLossError("the disk has failed");
  for (int i = 0; i < 20; ++i) CreateUnsynced(absl::StrCat(i));
  EXPECT_EQ(CountOpen(), 12);
  EXPECT_EQ(syncs_, 8);
  sync_result_ = absl::OkStatus();
  int failed = 0;
  for (const auto& entry : entries_) failed += cache_.Sync(*entry).ok() ? 0 : 1;
  EXPECT_EQ(failed, 8);
}

TEST_F(DescriptorCacheTest, FollowsRenamesOfAFileAndItsDirectory) {
  ASSERT_EQ(mkdir(At("t-1").c_str(), 0700), 0);
  ASSERT_EQ(mkdir(At("t-10").c_str(), 0700), 0);
  Entry& moved = Create("t-1/a");
  Entry& similar = Create("t-10/a");
  OpenManyOthers();
  ASSERT_OK(cache_.Rename(At("t-1/a"), At("t-1/b")));
  ASSERT_OK(cache_.Rename(At("t-1"), At("aside")));
  ASSERT_FALSE(cache_.Rename(At("aside"), At("missing/aside")).ok());
  EXPECT_EQ(Read(moved), "t-1/a");
  EXPECT_EQ(Read(similar), "t-10/a");
}

TEST_F(DescriptorCacheTest, ReadersKeepRemovedAndReplacedFiles) {
  Entry& removed = Create("a");
  Entry& replaced = Create("b");
  Entry& replacement = Create("c");
  OpenManyOthers();
  ASSERT_OK(cache_.Remove(At("a")));
  ASSERT_OK(cache_.Rename(At("c"), At("b")));
  OpenManyOthers();
  EXPECT_EQ(Read(removed), "a");
  EXPECT_EQ(Read(replaced), "b");
  EXPECT_EQ(Read(replacement), "c");
}

TEST_F(DescriptorCacheTest, RemovingManyHeldFilesKeepsTheBound) {
  OpenManyOthers();
  for (int i = 0; i < 30; ++i) {
    ASSERT_OK(cache_.Remove(At(absl::StrCat("other", i))));
  }
  EXPECT_LE(CountOpen(), 8);
  Create("other10");
  EXPECT_THAT(cache_.Use(*entries_[10]).status(),
              support::HasErrorCode(ErrorCode::kOverloaded));
}

TEST_F(DescriptorCacheTest, TheSyncOfARemovedFileNeedsNoDescriptor) {
  OpenManyOthers();
  for (int i = 0; i < 30; ++i) {
    ASSERT_OK(cache_.Remove(At(absl::StrCat("other", i))));
  }
  ASSERT_FALSE(DescriptorCache::IsOpen(*entries_[10]));
  EXPECT_OK(cache_.Sync(*entries_[10]));
}

TEST_F(DescriptorCacheTest, NeverReadsAFileThatAnotherProgramPutInPlace) {
  Entry& closed = Create("a");
  OpenManyOthers();
  Entry& open = Create("b");
  ASSERT_EQ(std::rename(At("b").c_str(), At("a").c_str()), 0);
  OpenManyOthers();
  EXPECT_THAT(Read(closed), testing::HasSubstr("another program has replaced"));
  EXPECT_EQ(Read(open), "b");
}

TEST_F(DescriptorCacheTest, ThreadsReadTheirFilesDuringRenames) {
  ASSERT_EQ(mkdir(At("0").c_str(), 0700), 0);
  for (int i = 0; i < 31; ++i) Create(absl::StrCat("0/", i));
  std::atomic<int> reading = 3;
  std::vector<std::thread> readers;
  for (const int step : {1, 2, 3}) {
    readers.emplace_back([&, step] {
      for (int i = 0; i < 3000; ++i) {
        const int file = i * step % 31;
        EXPECT_EQ(Read(*entries_[file]), absl::StrCat("0/", file));
      }
      --reading;
    });
  }
  for (int i = 0; reading > 0; ++i) {
    EXPECT_OK(cache_.Rename(At(absl::StrCat(i)), At(absl::StrCat(i + 1))));
  }
  for (std::thread& reader : readers) reader.join();
}

}  // namespace
}  // namespace barnabas::env
