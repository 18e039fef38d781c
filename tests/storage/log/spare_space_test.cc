#include "storage/log/spare_space.h"

#include <gtest/gtest.h>

#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

class SpareSpaceTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(files_.CreateDirectory("d")); }

  // As a copy of the file of an earlier version is.
  void MakeEmptyFile() {
    ASSERT_OK(files_.Open(path_, env::OpenMode::kTruncate));
  }
  int64_t FileSize() {
    return files_.Open(path_, env::OpenMode::kRead).value()->Size().value();
  }

  support::FaultFiles files_;
  const std::string path_ = "d/" + std::string(SpareSpace::kFileName);
};

TEST_F(SpareSpaceTest, TheFileHasContentsThatACopyKeeps) {
  SpareSpace(&files_, "d").Keep(SpareSpace::kFreeBytesMin);
  EXPECT_EQ(FileSize(), SpareSpace::kBytes);
}

TEST_F(SpareSpaceTest, ASmallerFileNeedsLessFreeSpace) {
  SpareSpace spare(&files_, "d", SpareSpace::kBytes / 512);
  spare.Keep(SpareSpace::kFreeBytesMin / 512);
  EXPECT_FALSE(spare.full());
  EXPECT_TRUE(files_.Exists(path_));
}

TEST_F(SpareSpaceTest, AnEmptyFileIsCompletedAlsoBelowTheReserve) {
  MakeEmptyFile();
  SpareSpace(&files_, "d").Keep(0);
  EXPECT_GE(files_.disk().UsedBytes(), SpareSpace::kBytes);
}

TEST_F(SpareSpaceTest, AFileThatAnotherProgramEmptiesOrRemovesReturns) {
  SpareSpace spare(&files_, "d");
  spare.Keep(SpareSpace::kFreeBytesMin);
  MakeEmptyFile();
  spare.Keep(SpareSpace::kFreeBytesMin);
  EXPECT_EQ(FileSize(), SpareSpace::kBytes);
  ASSERT_OK(files_.RemoveFile(path_));
  spare.Keep(SpareSpace::kFreeBytesMin);
  EXPECT_TRUE(files_.Exists(path_));
}

TEST_F(SpareSpaceTest, AStartOnAFullDiskKeepsTheFile) {
  SpareSpace(&files_, "d").Keep(SpareSpace::kFreeBytesMin);
  files_.plan()->SetCapacity(files_.disk().UsedBytes());
  SpareSpace(&files_, "d").Keep(0);
  EXPECT_EQ(FileSize(), SpareSpace::kBytes);
}

TEST_F(SpareSpaceTest, TheFileIsWrittenOnAFileSystemWithoutReservations) {
  files_.plan()->Fail(
      {.action = support::FileAction::kAllocate, .error = EOPNOTSUPP});
  SpareSpace(&files_, "d").Keep(SpareSpace::kFreeBytesMin);
  EXPECT_EQ(FileSize(), SpareSpace::kBytes);
}

}  // namespace
}  // namespace barnabas::log
