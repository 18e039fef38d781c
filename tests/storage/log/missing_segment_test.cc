#include "storage/log/missing_segment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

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
