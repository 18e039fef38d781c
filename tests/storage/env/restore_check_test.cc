#include "storage/env/restore_check.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "tests/support/matchers.h"

namespace barnabas::env {
namespace {

class RestoreCheckTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(data_.data()), nullptr);
    copy_ = data_ + ".copy";
    std::ofstream(data_ + "/identity") << "node";
    ASSERT_FALSE(RestoreCheck(data_).restored());
    std::filesystem::copy(data_, copy_);
  }

  std::string data_ = testing::TempDir() + "/restore-XXXXXX";
  std::string copy_;
};

TEST_F(RestoreCheckTest, ARenamedDirectoryIsNoCopy) {
  std::filesystem::rename(data_, data_ + ".renamed");
  EXPECT_FALSE(RestoreCheck(data_ + ".renamed").restored());
}

TEST_F(RestoreCheckTest, ACopyIsRestoredAtEachStartUntilItIsSettled) {
  EXPECT_TRUE(RestoreCheck(copy_).restored());
  EXPECT_TRUE(RestoreCheck(copy_).restored());
  RestoreCheck(copy_).Settle();
  EXPECT_FALSE(RestoreCheck(copy_).restored());
}

TEST_F(RestoreCheckTest, NoticesACopyOverTheExistingFiles) {
  ASSERT_FALSE(RestoreCheck(data_).restored());
  std::ofstream(data_ + "/inode") << std::ifstream(copy_ + "/inode").rdbuf();
  EXPECT_TRUE(RestoreCheck(data_).restored());
}

TEST_F(RestoreCheckTest, AnOperatorMarksASnapshot) {
  std::ofstream(data_ + "/restored").close();
  EXPECT_TRUE(RestoreCheck(data_).restored());
  RestoreCheck(data_).Settle();
  EXPECT_FALSE(RestoreCheck(data_).restored());
}

TEST_F(RestoreCheckTest, ABrokenLinkDoesNotPreventTheSync) {
  std::filesystem::create_symlink("nowhere", data_ + "/link");
  EXPECT_OK(SyncTree(data_));
  EXPECT_FALSE(SyncTree(data_ + "/link").ok());
}

}  // namespace
}  // namespace barnabas::env
