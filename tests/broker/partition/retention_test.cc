#include "broker/partition/retention.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "tests/support/batches.h"
#include "tests/support/fake_clock.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kBegin = support::FakeClock::kBeginMs;

// A log with ten segments of one batch and one record each. Their timestamps
// are one second apart, but they are written at the same time.
class RetentionTest : public testing::Test {
 protected:
  RetentionTest() {
    // One batch fits in a segment, two do not.
    settings_.log.segment_bytes = 120;
    settings_.retention_ms = -1;
    Open("/log");
    for (int i = 0; i < 10; ++i) {
      Append(support::SimpleBatch(1, kBegin + i * 1000));
    }
  }

  void Open(const std::string& directory) {
    EXPECT_OK(files_.CreateDirectory(directory));
    log_ = *log::PartitionLog::Open({.files = &files_,
                                     .clock = &clock_,
                                     .directory = directory,
                                     .config = settings_.log});
  }

  void Append(const std::string& bytes) {
    const std::string_view view = bytes;
    EXPECT_OK(log_->AppendAsLeader(
        {.header = support::HeaderOf(bytes), .slices = {&view, 1}},
        LeaderEpoch(0)));
    batch_bytes_ = static_cast<int64_t>(bytes.size());
  }

  Offset StartAfter(std::optional<int64_t> now_ms,
                    Offset high_watermark = Offset(10)) {
    const auto outcome =
        ApplyRetention(settings_, now_ms, high_watermark, log_.get());
    EXPECT_OK(outcome);
    if (outcome.ok()) explained_ = Explain(*outcome, settings_);
    return log_->facts().log_start;
  }

  support::FaultFiles files_;
  support::FakeClock clock_;
  PartitionSettings settings_;
  std::unique_ptr<log::PartitionLog> log_;
  int64_t batch_bytes_ = 0;
  std::string explained_;
};

TEST_F(RetentionTest, WithoutBoundsEverythingStays) {
  EXPECT_EQ(StartAfter(kBegin + 1000 * 1000), Offset(0));
}

TEST_F(RetentionTest, WithTheLargestBoundsEverythingStays) {
  settings_.retention_ms = INT64_MAX;
  settings_.retention_bytes = INT64_MAX;
  settings_.log.segment_ms = INT64_MAX;
  settings_.log.segment_open_ms_max = INT64_MAX;
  log_->SetConfig(settings_.log);
  clock_.Advance(absl::Hours(24 * 365));
  for (const int64_t now_ms : {int64_t{-2}, int64_t{0}, 100 * kBegin}) {
    EXPECT_EQ(StartAfter(now_ms), Offset(0));
  }
  EXPECT_EQ(log_->facts().segments, 10);
}

TEST_F(RetentionTest, OldSealedSegmentsGo) {
  settings_.retention_ms = 5000;
  EXPECT_EQ(StartAfter(kBegin + 5000), Offset(0));
  EXPECT_EQ(StartAfter(kBegin + 8500), Offset(4));
  // The active segment stays, however old it is.
  EXPECT_EQ(StartAfter(kBegin + 1000 * 1000), Offset(9));
}

TEST_F(RetentionTest, WithoutTrafficTheLastSegmentGoesAsWell) {
  settings_.retention_ms = 5000;
  settings_.log.segment_open_ms_max = 5000;
  log_->SetConfig(settings_.log);
  EXPECT_EQ(StartAfter(kBegin + 1000 * 1000), Offset(9));
  clock_.Advance(absl::Milliseconds(5001));
  EXPECT_EQ(StartAfter(kBegin + 1000 * 1000), Offset(10));
  EXPECT_EQ(log_->facts().log_end, Offset(10));
}

TEST_F(RetentionTest, TheOldestGoWhileEnoughIsLeft) {
  settings_.retention_bytes = 4 * batch_bytes_;
  EXPECT_EQ(StartAfter(kBegin), Offset(6));
}

TEST_F(RetentionTest, ItIsExplainedWhatWasDeletedAndWhy) {
  settings_.retention_ms = 5000;
  settings_.retention_bytes = 4 * batch_bytes_;
  EXPECT_EQ(StartAfter(kBegin + 8500), Offset(6));
  EXPECT_EQ(
      explained_,
      absl::StrCat("offsets [0, 6) in 6 segments of ", 6 * batch_bytes_,
                   " bytes: 4 by age (the newest record is of "
                   "2024-01-01T00:00:03+00:00, retention.ms is 5000) 2 by "
                   "size (retention.bytes is ",
                   4 * batch_bytes_, ")"));
}

TEST_F(RetentionTest, WithoutATrustedClockNothingIsDeletedByAge) {
  settings_.retention_ms = 5000;
  EXPECT_EQ(StartAfter(std::nullopt), Offset(0));
  settings_.retention_bytes = 4 * batch_bytes_;
  EXPECT_EQ(StartAfter(std::nullopt), Offset(6));
}

// Timestamps that do not show when a record was written: absent, in seconds, of
// a historic event.
TEST_F(RetentionTest, RecordsWithoutAWriteTimeAreKeptFromWhenTheyWereWritten) {
  settings_.retention_ms = 5000;
  for (const int64_t timestamp_ms :
       {int64_t{-1}, kBegin / 1000, int64_t{500'000'000'000}}) {
    SCOPED_TRACE(timestamp_ms);
    Open(absl::StrCat("/log", timestamp_ms));
    const int64_t written_ms = clock_.WallMs();
    const auto append = [&] {
      std::string bytes = support::SimpleBatch(1, timestamp_ms);
      record::BatchHeader header = support::HeaderOf(bytes);
      header.base_timestamp_ms = header.max_timestamp_ms = timestamp_ms;
      support::Reseal(header, &bytes);
      Append(bytes);
    };
    for (int i = 0; i < 4; ++i) append();
    EXPECT_EQ(StartAfter(written_ms + 5000), Offset(0));
    clock_.Advance(absl::Seconds(3));
    append();
    append();
    // The result is the same after a restart.
    ASSERT_OK(log_->Close());
    Open(absl::StrCat("/log", timestamp_ms));
    EXPECT_EQ(StartAfter(written_ms + 5000), Offset(0));
    EXPECT_EQ(StartAfter(written_ms + 5001), Offset(4));
  }
}

// They also count together with others in one segment.
TEST_F(RetentionTest, ALateRecordWithoutATimestampKeepsItsSegment) {
  settings_.retention_ms = 5000;
  settings_.log.segment_bytes = 2 * batch_bytes_ + 10;
  Open("/mixed");
  Append(support::SimpleBatch(1, kBegin));
  clock_.Advance(absl::Seconds(4));
  Append(support::SimpleBatch(1, kBegin / 1000));
  Append(support::SimpleBatch(1, kBegin + 4000));
  EXPECT_EQ(StartAfter(kBegin + 6000), Offset(0));
  EXPECT_EQ(StartAfter(kBegin + 9001), Offset(2));
}

TEST_F(RetentionTest, NothingBeyondTheHighWatermarkGoes) {
  settings_.retention_bytes = 0;
  EXPECT_EQ(StartAfter(kBegin, Offset(3)), Offset(3));
}

TEST_F(RetentionTest, AFollowerChecksTheLeadersLogStartInsideASegment) {
  settings_.log.segment_bytes = 1 << 20;
  Open("/one-segment");
  for (int i = 0; i < 10; ++i)
    Append(support::SimpleBatch(1, kBegin + i * 1000));
  const auto expired = [&](const log::KeptRange& kept, int64_t wanted) {
    return log_->ExpiredEnd(kept, Offset(wanted)).value().value();
  };
  EXPECT_EQ(expired({}, 6), 0);
  EXPECT_EQ(expired({.oldest_ms = kBegin + 4000}, 6), 4);
  EXPECT_EQ(expired({.oldest_ms = kBegin + 9000}, 6), 6);
  EXPECT_EQ(expired({.bytes_max = 4 * batch_bytes_}, 6), 6);
  EXPECT_EQ(expired({.bytes_max = 5 * batch_bytes_}, 6), 0);
}

}  // namespace
}  // namespace barnabas::broker
