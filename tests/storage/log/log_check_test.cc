#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "storage/log/partition_log.h"
#include "storage/record/batch_check.h"
#include "tests/storage/log/recovery_fixture.h"

namespace barnabas::log {
namespace {

class LogCheckTest : public RecoveryFixture {
 protected:
  struct BatchPlace {
    std::string path;
    int64_t position = 0;
  };

  void SetUp() override {
    Fill(0, /*close=*/true);
    log_ = Open().value();
    const std::vector<Offset> bases = ListLogFiles(&files_, "log")->segments;
    for (size_t i = 0; i < batches_.size(); ++i) {
      const bool first =
          std::count(bases.begin(), bases.end(), batches_[i].base);
      places_.push_back(
          first ? BatchPlace{FileOf(batches_[i].base), 0}
                : BatchPlace{places_.back().path,
                             places_.back().position +
                                 std::ssize(batches_[i - 1].bytes)});
    }
  }

  void Flip(size_t batch, int64_t byte, uint8_t mask) {
    files_.FlipBits(places_[batch].path, places_[batch].position + byte, mask);
  }
  CheckOutcome CheckAll() {
    return log_->Check({.from = Offset(0), .bytes_max = kGiB}, nullptr).value();
  }
  // Whether a reader that begins at `from` gets the batch that was stored
  // there, or can tell that it does not.
  bool ReadsRightOrFails(Offset from, const StoredBatch& stored,
                         ReadCursor* cursor = nullptr) {
    std::string memory;
    const auto read = ReadFrom(*log_, from, 1, &memory, cursor);
    return !read.ok() || read->bytes == stored.bytes ||
           (!read->bytes.empty() && !record::CheckBatch({read->bytes}).ok());
  }

  std::unique_ptr<PartitionLog> log_;
  std::vector<BatchPlace> places_;
};

TEST_F(LogCheckTest, AnIntactLogIsCheckedInSlices) {
  std::vector<record::BatchHeader> headers;
  ReadCursor cursor;
  CheckRequest request{
      .from = Offset(0), .bytes_max = 250, .headers = &headers};
  int64_t bytes = 0;
  while (request.from < log_->facts().log_end) {
    ASSERT_OK_AND_ASSIGN(const CheckOutcome outcome,
                         log_->Check(request, &cursor));
    ASSERT_OK(outcome.damage);
    ASSERT_GT(outcome.next_offset, request.from);
    EXPECT_LT(outcome.bytes, 400);
    request.from = outcome.next_offset;
    bytes += outcome.bytes;
  }
  EXPECT_EQ(headers.size(), batches_.size());
  EXPECT_EQ(bytes, log_->facts().size_bytes);
}

TEST_F(LogCheckTest, EveryFlippedBitIsFoundAndNeverHidesRecords) {
  // The first and the last batch of the log, and two within it, one of which
  // begins an epoch.
  for (const size_t batch : {0, 7, 10, 39}) {
    const StoredBatch& stored = batches_[batch];
    for (int64_t bit = 0; bit < 8 * std::ssize(stored.bytes); ++bit) {
      // The checksum treats all bits of the records alike.
      if (bit / 8 >= int64_t{record::kBatchHeaderBytes} && bit % 67 != 0) {
        continue;
      }
      SCOPED_TRACE(
          absl::StrCat("batch ", batch, ", byte ", bit / 8, ", bit ", bit % 8));
      ReadCursor cursor;
      if (batch > 0) {
        std::string memory;
        ASSERT_OK(
            ReadFrom(*log_, batches_[batch - 1].base, 1, &memory, &cursor));
      }
      Flip(batch, bit / 8, 1 << bit % 8);
      const CheckOutcome outcome = CheckAll();
      ASSERT_THAT(outcome.damage,
                  support::HasErrorCode(ErrorCode::kCorruptRecord));
      ASSERT_EQ(outcome.next_offset, stored.base);
      ASSERT_EQ(OffsetRangeOf(outcome.damage)->begin, stored.base);
      ASSERT_FALSE(log_->Check({.from = stored.base}, nullptr)->damage.ok());
      ASSERT_TRUE(ReadsRightOrFails(stored.base, stored, &cursor));
      ASSERT_TRUE(ReadsRightOrFails(stored.base, stored));
      ASSERT_TRUE(ReadsRightOrFails(stored.base.Next(), stored));
      Flip(batch, bit / 8, 1 << bit % 8);
    }
  }
  EXPECT_OK(CheckAll().damage);
}

TEST_F(LogCheckTest, AChangedEpochIsStillFoundAfterARestart) {
  ASSERT_OK(log_->Close());
  // The lowest bit of the epoch, in the batches before and at the start of
  // epoch 1.
  for (const size_t batch : {9, 10}) {
    Flip(batch, 15, 1);
    log_ = Open(/*clean=*/true).value();
    EXPECT_EQ(CheckAll().next_offset, batches_[batch].base);
    ASSERT_OK(log_->Close());
    Flip(batch, 15, 1);
  }
}

TEST_F(LogCheckTest, RecoveryDoesNotEndALogWithAChangedEpoch) {
  ASSERT_OK(log_->Close());
  ASSERT_OK(files_.RemoveFile("log/durable-point"));
  ASSERT_EQ(places_[31].path, places_[32].path);
  Flip(31, 15, 4);
  log_ = Open().value();
  EXPECT_EQ(log_->facts().log_end, batches_[31].base);
  EXPECT_EQ(log_->facts().last_epoch, LeaderEpoch(3));
}

TEST_F(LogCheckTest, RecoveryDoesNotEndALogWithAChangedOffset) {
  ASSERT_OK(log_->Close());
  ASSERT_OK(files_.RemoveFile("log/durable-point"));
  Flip(39, 6, 1);
  PartitionLog::Options options = OptionsOn(&files_, &clock_);
  options.config.offset_gaps = true;
  log_ = PartitionLog::Open(options).value();
  EXPECT_EQ(log_->facts().log_end, batches_[39].base);
}

TEST_F(LogCheckTest, DamageNamesFileOffsetsAndCause) {
  Flip(7, 70, 1);
  const absl::Status damage = CheckAll().damage;
  EXPECT_EQ(damage.message(),
            absl::StrCat("offsets 14 to 15 are damaged: ", places_[7].path,
                         " at position ", places_[7].position,
                         ": its checksum does not match"));
  EXPECT_EQ(OffsetRangeOf(damage), (OffsetRange{Offset(14), Offset(16)}));
}

TEST_F(LogCheckTest, TheLogCanBeReadAfterADamagedHeader) {
  Flip(5, 16, 5);
  const Offset end = OffsetRangeOf(CheckAll().damage)->end;
  // The next index entry is at most four batches away.
  EXPECT_LE(end, batches_[9].base);
  const auto rest = log_->Check({.from = end, .bytes_max = kGiB}, nullptr);
  EXPECT_OK(rest->damage);
  EXPECT_EQ(rest->next_offset, log_->facts().log_end);
}

TEST_F(LogCheckTest, ALogOpensAfterItsDamageWasTrimmed) {
  ASSERT_OK(log_->Close());
  for (size_t batch = 30; batch < 39; ++batch) {
    log_ = Open().value();
    Flip(batch, 70, 1);
    ASSERT_OK(log_->AdvanceStart(batches_[batch].next));
    ASSERT_OK(log_->Close());
    ASSERT_OK_AND_ASSIGN(log_, Open());
    EXPECT_OK(CheckAll().damage);
    ASSERT_OK(log_->Close());
  }
}

TEST_F(LogCheckTest, AShortenedFileIsDamage) {
  Resize(places_[3].path, places_[3].position);
  EXPECT_EQ(CheckAll().next_offset, batches_[3].base);
  EXPECT_FALSE(CheckAll().damage.ok());
}

TEST_F(LogCheckTest, AnUnreadableFileIsDamage) {
  files_.plan()->Fail({.action = support::FileAction::kRead});
  EXPECT_THAT(CheckAll().damage,
              support::HasErrorCode(ErrorCode::kStorageError));
}

TEST_F(LogCheckTest, GapsOfACompactedLeaderAreNoDamage) {
  LogConfig config = SmallConfig();
  config.offset_gaps = true;
  log_->SetConfig(config);
  for (int32_t i = 0; i < 50; ++i) {
    ASSERT_OK(FollowTo(log_.get(), support::Stored(support::SimpleBatch(2),
                                                   Offset(100 + 5 * i),
                                                   LeaderEpoch(5 + i / 7))));
  }
  for (Offset from(0); from < log_->facts().log_end; from = from.Next()) {
    ASSERT_OK(log_->Check({.from = from}, nullptr)->damage) << from;
  }
  EXPECT_EQ(CheckAll().next_offset, log_->facts().log_end);
}

TEST_F(LogCheckTest, ARemovedSegmentIsFoundUnlessTheLogRemovedIt) {
  const std::vector<Offset> bases = ListLogFiles(&files_, "log")->segments;
  ASSERT_OK(log_->AdvanceStart(bases[1]));
  EXPECT_OK(log_->CheckFiles());
  ASSERT_OK(files_.RemoveFile(FileOf(bases[1])));
  EXPECT_THAT(log_->CheckFiles(),
              support::HasErrorCode(ErrorCode::kCorruptLog));
}

}  // namespace
}  // namespace barnabas::log
