#include "storage/log/missing_segment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/log/format.h"
#include "storage/log/lost_bytes.h"
#include "storage/log/lost_start.h"
#include "storage/log/verify.h"
#include "tests/storage/log/recovery_fixture.h"

namespace barnabas::log {
namespace {

class MissingSegmentTest : public RecoveryFixture {
 protected:
  void RemoveFilesWith(std::string_view part) {
    for (const auto& [name, bytes] : Everything()) {
      if (name.find(part) == std::string::npos) continue;
      ASSERT_OK(files_.RemoveFile("log/" + name));
    }
  }

  // Opens the log as after an unclean election, and then in the usual way.
  void ExpectGivenUp(Offset lost_end, Offset start_max, Offset start) {
    PartitionLog::Options options = OptionsOn(&files_, &clock_);
    options.config.opens_damaged = true;
    options.config.lost_start_max = start_max;
    ASSERT_OK(PartitionLog::Open(options));
    ASSERT_OK_AND_ASSIGN(const auto log, Open());
    EXPECT_EQ(log->facts().log_start, start);
    // Followers that end among the lost offsets must begin again.
    if (start < lost_end) EXPECT_EQ(log->facts().tombstone_floor, lost_end);
    ASSERT_OK_AND_ASSIGN(const auto kept, ReadAll(*log));
    int64_t records = 0;
    for (const StoredBatch& batch : kept)
      records += record::BatchHeader::Parse(batch.bytes)->record_count;
    EXPECT_EQ(records, Distance(lost_end, batches_.back().next));
    EXPECT_TRUE(VerifyLog(&files_, "log")->IsUndamaged());
  }

  Offset LoseTwoSegments() {
    Fill(40, /*close=*/true);
    const std::vector<Offset> bases = ListLogFiles(&files_, "log")->segments;
    for (const Offset base : {bases.at(0), bases.at(1)})
      EXPECT_OK(RemoveSegmentFiles(&files_, "log", base));
    return bases.at(2);
  }

  void ExpectDamaged(const std::string& cause) {
    const auto before = Everything();
    const auto log = Open();
    EXPECT_THAT(log, support::HasErrorCode(ErrorCode::kCorruptLog));
    EXPECT_THAT(std::string(log.status().message()), testing::HasSubstr(cause));
    EXPECT_EQ(Everything(), before);
    EXPECT_FALSE(VerifyLog(&files_, "log")->IsUndamaged());
  }
};

TEST_F(MissingSegmentTest, ALogWithoutItsFirstSegmentIsDamaged) {
  Fill(40, /*close=*/true);
  ASSERT_OK(RemoveSegmentFiles(&files_, "log", Offset(0)));
  ExpectDamaged("log start, offset 0, is missing");
}

TEST_F(MissingSegmentTest, ATrimmedLogWithoutItsFirstSegmentIsDamaged) {
  Fill(40, /*close=*/true);
  const Offset second = ListLogFiles(&files_, "log")->segments[1];
  ASSERT_OK(Open().value()->AdvanceStart(second.Next()));
  ASSERT_OK(Open());
  EXPECT_TRUE(VerifyLog(&files_, "log")->IsUndamaged());
  ASSERT_OK(RemoveSegmentFiles(&files_, "log", second));
  ExpectDamaged("is missing");
}

TEST_F(MissingSegmentTest, ALogThatGivesUpItsFirstSegmentsKeepsItsStart) {
  ExpectGivenUp(LoseTwoSegments(), Offset(0), Offset(0));
}

TEST_F(MissingSegmentTest, FirstSegmentsThatAFollowerMayHaveStayDamage) {
  const Offset lost_end = LoseTwoSegments();
  PartitionLog::Options options = OptionsOn(&files_, &clock_);
  options.config.opens_damaged = options.config.has_followers = true;
  options.config.lost_start_max = Offset(3);
  ASSERT_OK_AND_ASSIGN(const auto log, PartitionLog::Open(options));
  EXPECT_EQ(log->facts().log_start, Offset(3));
  const std::unique_ptr<DamageScan> scan = log->cleaning().StartDamageScan();
  while (!scan->over()) ASSERT_OK(scan->Run());
  ASSERT_EQ(scan->spans().size(), 1u);
  EXPECT_EQ(scan->spans()[0].offsets, (OffsetRange{Offset(3), lost_end}));
}

TEST_F(MissingSegmentTest, LaterSegmentsStayIfTheDurablePointIsDamagedToo) {
  Fill(40, /*close=*/true);
  const Offset second = ListLogFiles(&files_, "log")->segments.at(1);
  ASSERT_OK(RemoveSegmentFiles(&files_, "log", second));
  for (const int64_t slot : {0, 512})
    Overwrite(JoinPath("log", kDurablePointFileName), slot + 8, "damaged");
  ASSERT_THAT(Open(), support::HasErrorCode(ErrorCode::kCorruptLog));
  PartitionLog::Options options = OptionsOn(&files_, &clock_);
  options.config.opens_damaged = true;
  ASSERT_OK_AND_ASSIGN(const auto log, PartitionLog::Open(options));
  EXPECT_EQ(log->facts().log_end, batches_.back().next);
}

TEST_F(MissingSegmentTest, TheRepairableEndNeedsTheEpochsButNoDurablePoint) {
  LoseTwoSegments();
  RemoveFilesWith(kDurablePointFileName);
  EXPECT_EQ(RepairableEnd(&files_, "log")->second, batches_.back().next);
  RemoveFilesWith(kEpochFileName);
  EXPECT_EQ(RepairableEnd(&files_, "log")->second, Offset(0));
}

TEST_F(MissingSegmentTest, TheStartMovesPastTheLostRecordsOfTheStore) {
  ExpectGivenUp(LoseTwoSegments(), LostStartMax(false, Offset(3)), Offset(3));
}

TEST_F(MissingSegmentTest, TheStartOfAnInternalTopicMovesPastItsLoss) {
  const Offset lost_end = LoseTwoSegments();
  ExpectGivenUp(lost_end, LostStartMax(true, Offset(0)), lost_end);
}

TEST_F(MissingSegmentTest, TheStartStaysWithoutTheDurablePointAndTheEpochs) {
  const Offset lost_end = LoseTwoSegments();
  RemoveFilesWith(kDurablePointFileName);
  RemoveFilesWith(kEpochFileName);
  ExpectGivenUp(lost_end, Offset(0), Offset(0));
}

TEST_F(MissingSegmentTest, TheStartStaysIfItsFileIsDamaged) {
  const Offset lost_end = LoseTwoSegments();
  Overwrite("log/log-start", 0, "damaged");
  ExpectGivenUp(lost_end, Offset(0), Offset(0));
}

TEST_F(MissingSegmentTest, TheEpochsTellTheStartIfItsFileIsMissing) {
  Fill(40, /*close=*/true);
  const Offset start = ListLogFiles(&files_, "log")->segments[2];
  {
    ASSERT_OK_AND_ASSIGN(const auto log, Open());
    ASSERT_OK(log->AdvanceStart(start));
    ASSERT_OK(log->Close());
  }
  ASSERT_OK(Open());
  RemoveFilesWith(kLogStartFileName);
  ExpectGivenUp(start, Offset(0), start);
}

TEST_F(MissingSegmentTest, EpochsShowRecordsThatTheDurablePointLacks) {
  {
    ASSERT_OK_AND_ASSIGN(const auto log, Open());
    ASSERT_OK(AppendTo(log.get(), support::SimpleBatch(3)));
    ASSERT_OK(Flush(log.get()));
  }
  ASSERT_OK(RemoveSegmentFiles(&files_, "log", Offset(0)));
  ExpectDamaged("leader-epoch-checkpoint shows records");
}

TEST_F(MissingSegmentTest, SnapshotsAndIndexesShowRecordsWithoutCheckpoints) {
  Fill(40, /*close=*/true);
  RemoveFilesWith(".log");
  ExpectDamaged("durable-point shows records");
  RemoveFilesWith("point");
  ExpectDamaged(".snapshot shows records");
  RemoveFilesWith(".snapshot");
  ExpectDamaged("index shows records");
}

TEST_F(MissingSegmentTest, ACrashWhileALogBeginsAgainIsNoDamage) {
  Fill(40, /*close=*/true);
  for (const int64_t start : {0, 31}) {
    for (const int64_t restart : {0, 10, 31, 500}) {
      bool completed = false;
      for (int64_t changes = 0; !completed; ++changes) {
        const auto files = files_.Crash(0);
        ASSERT_OK_AND_ASSIGN(const auto log, PartitionLog::Open(OptionsOn(
                                                 files.get(), &clock_)));
        ASSERT_OK(log->AdvanceStart(Offset(start)));
        files->plan()->DieAfter(changes);
        completed = log->Restart(Offset(restart), Offset(0)).ok();
        for (uint64_t seed = 0; seed < 4; ++seed) {
          const auto after = files->Crash(seed);
          ASSERT_OK(PartitionLog::Open(OptionsOn(after.get(), &clock_)))
              << "from " << start << " to " << restart << " after " << changes
              << " changes, seed " << seed;
        }
      }
    }
  }
}

}  // namespace
}  // namespace barnabas::log
