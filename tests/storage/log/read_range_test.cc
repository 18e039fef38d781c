#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <random>
#include <string>

#include "storage/env/posix_file.h"
#include "storage/log/trusted_bytes.h"
#include "tests/storage/log/log_fixture.h"
#include "tests/support/matchers.h"
#include "tests/support/watched_files.h"

namespace barnabas::log {
namespace {

// A log on a real disk, because only that has a page cache.
class ReadRangeTest : public testing::Test {
 protected:
  ReadRangeTest() {
    options_.directory =
        testing::TempDir() + "/" +
        testing::UnitTest::GetInstance()->current_test_info()->name();
    options_.config.segment_bytes = 20'000;
    std::filesystem::remove_all(options_.directory);
    log_ = PartitionLog::Open(options_).value();
    std::mt19937_64 random(1);
    for (int i = 0; i < 200; ++i)
      EXPECT_OK(AppendTo(log_.get(), support::SimpleBatch(
                                         1 + static_cast<int>(random() % 20))));
  }

  void SetUp() override {
    const auto file = files_.Open(FirstSegment(), env::OpenMode::kRead).value();
    char byte = 0;
    ASSERT_OK(file->ReadAt(0, 1, &byte));
    if (file->cache_misses() > 0) {
      GTEST_SKIP() << "this file system cannot say what is in the page cache";
    }
  }

  std::string FirstSegment() const {
    return options_.directory + "/00000000000000000000.log";
  }

  bool EvictFirstSegment() {
    const auto file =
        files_.Open(FirstSegment(), env::OpenMode::kReadWrite).value();
    EXPECT_OK(file->Sync());
    EXPECT_OK(file->WithDescriptor([](int descriptor) {
      EXPECT_EQ(posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED), 0);
      return absl::OkStatus();
    }));
    return !file->IsCached(0, 1);
  }

  void Reopen() {
    ASSERT_OK(log_->Close());
    options_.clean = true;
    log_ = PartitionLog::Open(options_).value();
  }

  absl::StatusOr<RangeOutcome> Read(Offset from, int64_t bytes_max = 5000,
                                    Offset end = Offset(INT64_MAX)) {
    return log_->ReadRange(from, end, {.bytes_max = bytes_max}, &cursor_,
                           [this](size_t size) {
                             memory_.resize(size);
                             return memory_.data();
                           });
  }

  static std::string BytesOf(const RangeOutcome& outcome) {
    if (!outcome.range.has_value()) return std::string(outcome.bytes);
    std::string bytes(outcome.range->size, '\0');
    EXPECT_OK(outcome.range->file->ReadAt(outcome.range->position, bytes.size(),
                                          bytes.data()));
    return bytes;
  }

  support::FakeClock clock_;
  env::PosixFileSystem files_;
  // Its reads report no misses, like those of a very fast disk.
  support::WatchedFiles fast_disk_{&files_, nullptr};
  PartitionLog::Options options_ = OptionsOn(&files_, &clock_);
  std::unique_ptr<PartitionLog> log_;
  ReadCursor cursor_;
  std::string memory_;
};

TEST_F(ReadRangeTest, FindsTheBatchesThatReadReturns) {
  std::mt19937_64 random(2);
  const int64_t count = log_->facts().log_end.value();
  Offset from(0);
  int ranges = 0;
  for (int i = 0; i < 3000; ++i) {
    if (i % 2 == 0) from = Offset(static_cast<int64_t>(random() % count));
    const Offset end(static_cast<int64_t>(random() % (2 * count)));
    const auto bytes_max =
        static_cast<int64_t>(1 + random() % (i % 3 == 0 ? 30'000 : 1000));
    std::string copied;
    ASSERT_OK_AND_ASSIGN(
        const ReadOutcome expected,
        ReadFrom(*log_, from, bytes_max, &copied, nullptr, end));
    ASSERT_OK_AND_ASSIGN(const RangeOutcome outcome,
                         Read(from, bytes_max, end));
    ASSERT_EQ(BytesOf(outcome), expected.bytes)
        << from << " " << end << " " << bytes_max;
    ASSERT_EQ(outcome.next_offset, expected.next_offset);
    ranges += outcome.range.has_value() ? 1 : 0;
    from = outcome.next_offset;
  }
  EXPECT_GT(ranges, 1500);
}

TEST_F(ReadRangeTest, ChecksTheBatchesOfAnEarlierRunOnce) {
  Reopen();
  EXPECT_FALSE(Read(Offset(0))->range.has_value());
  EXPECT_TRUE(Read(Offset(0))->range.has_value());
  EXPECT_FALSE(Read(Offset(0), 10'000)->range.has_value());
}

TEST_F(ReadRangeTest, TrustsWhatACheckHasRead) {
  Reopen();
  ASSERT_OK(log_->Check({.from = Offset(0), .bytes_max = 10'000}, nullptr));
  EXPECT_TRUE(Read(Offset(0))->range.has_value());
}

TEST_F(ReadRangeTest, FindsDamageFromAnEarlierRun) {
  Reopen();
  ASSERT_OK(files_.Open(FirstSegment(), env::OpenMode::kReadWrite)
                .value()
                ->WriteAt(70, {"damage"}));
  EXPECT_THAT(Read(Offset(0)),
              support::HasErrorCode(ErrorCode::kCorruptRecord));
}

TEST_F(ReadRangeTest, StopsTrustingASegmentInWhichACheckFindsDamage) {
  ASSERT_OK(files_.Open(FirstSegment(), env::OpenMode::kReadWrite)
                .value()
                ->WriteAt(70, {"damage"}));
  EXPECT_FALSE(log_->Check({.from = Offset(0)}, nullptr)->damage.ok());
  EXPECT_THAT(Read(Offset(0)),
              support::HasErrorCode(ErrorCode::kCorruptRecord));
}

TEST_F(ReadRangeTest, ChecksWrittenBatchesThatComeFromTheDisk) {
  if (!EvictFirstSegment())
    GTEST_SKIP() << "this file system keeps its files in memory";
  ASSERT_OK_AND_ASSIGN(const RangeOutcome first, Read(Offset(0), 1000));
  EXPECT_FALSE(first.range.has_value());
  // The first read has brought these batches into the page cache too.
  EXPECT_FALSE(Read(first.next_offset, 1000)->range.has_value());
}

TEST_F(ReadRangeTest, ANewCursorNoticesAnEvictionOnAFastDisk) {
  options_.files = &fast_disk_;
  Reopen();
  ASSERT_OK(Read(Offset(0), 1000));
  ASSERT_TRUE(Read(Offset(0), 1000)->range.has_value());
  if (!EvictFirstSegment())
    GTEST_SKIP() << "this file system keeps its files in memory";
  cursor_ = {.next = Offset(0)};
  EXPECT_FALSE(Read(Offset(0), 1000)->range.has_value());
}

TEST_F(ReadRangeTest, ARangeOutlivesRetentionButNotTruncation) {
  ASSERT_OK_AND_ASSIGN(const RangeOutcome outcome, Read(Offset(0)));
  const std::string bytes = BytesOf(outcome);
  ASSERT_OK(log_->AdvanceStart(log_->facts().log_end.Plus(-100)));
  EXPECT_TRUE(outcome.range->IsIntact());
  EXPECT_EQ(BytesOf(outcome), bytes);
  ASSERT_OK(log_->TruncateSuffix(log_->facts().log_end.Plus(-1)));
  EXPECT_FALSE(outcome.range->IsIntact());
}

TEST_F(ReadRangeTest, DoesNotWaitForTheDiskOnRequest) {
  ASSERT_OK(Flush(log_.get()));
  const int descriptor = open(FirstSegment().c_str(), O_RDONLY);
  // A read that does not wait may start the disk, which may win the race.
  bool missed = false;
  for (int attempt = 0; attempt < 100 && !missed; ++attempt) {
    ASSERT_EQ(posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED), 0);
    const env::CachedReadsOnly cached_only;
    const absl::Status status = Read(Offset(0)).status();
    missed = cached_only.missed();
    EXPECT_EQ(CodeOf(status),
              missed ? ErrorCode::kOverloaded : ErrorCode::kUnspecified);
  }
  close(descriptor);
  if (!missed) GTEST_SKIP() << "this file system keeps its files in memory";
  EXPECT_OK(Read(Offset(0)));
}

TEST(TrustedBytesTest, JoinsCheckedAndWrittenRanges) {
  TrustedBytes trusted;
  trusted.AddWritten(100);
  trusted.AddWritten(150);
  trusted.AddChecked(10, 20);
  trusted.AddChecked(30, 100);
  EXPECT_TRUE(trusted.Contains(30, 500));
  EXPECT_FALSE(trusted.Contains(10, 31));
  trusted.AddChecked(20, 30);
  EXPECT_TRUE(trusted.Contains(10, 500));
  EXPECT_FALSE(trusted.Contains(9, 11));
  trusted.Clear();
  EXPECT_FALSE(trusted.Contains(200, 201));
}

TEST(TrustedBytesTest, ForgetsRangesAboveTheLimit) {
  TrustedBytes trusted;
  for (int64_t i = 0; i <= int64_t{TrustedBytes::kRangesMax}; ++i)
    trusted.AddChecked(2 * i, 2 * i + 1);
  EXPECT_FALSE(trusted.Contains(0, 1));
  EXPECT_TRUE(trusted.Contains(2, 3));
}

}  // namespace
}  // namespace barnabas::log
