#include "storage/log/folder_removal.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "storage/env/posix_file.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

class GradualRemovalTest : public testing::Test {
 protected:
  static constexpr int64_t kStep = GradualRemoval::kStepBytes;

  void SetUp() override { std::filesystem::create_directories(folder_); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  static std::string Make(const std::string& path, int64_t size) {
    std::ofstream(path).put('x');
    std::filesystem::resize_file(path, size);
    return path;
  }

  const std::string root_ = testing::TempDir() + "/gradual";
  const std::string folder_ = root_ + "/log";
  env::PosixFileSystem files_;
  GradualRemoval removal_{&files_};
};

TEST_F(GradualRemovalTest, ASmallFolderIsRemovedAtOnce) {
  Make(folder_ + "/a", kStep);
  ASSERT_OK(removal_.Add(folder_));
  EXPECT_FALSE(files_.Exists(folder_));
  EXPECT_EQ(removal_.bytes(), 0);
}

TEST_F(GradualRemovalTest, AFileIsCutAtMultiplesOfTheStep) {
  const std::string path = Make(folder_ + "/a", 3 * kStep + 1);
  ASSERT_OK(files_.CreateDirectory(folder_ + "/inner"));
  ASSERT_OK(removal_.Add(folder_));
  for (const int64_t rest : {2 * kStep, kStep}) {
    ASSERT_OK(removal_.Step());
    EXPECT_EQ(std::filesystem::file_size(path), rest);
    EXPECT_EQ(removal_.bytes(), rest);
  }
  ASSERT_OK(removal_.Step());
  EXPECT_FALSE(files_.Exists(folder_));
}

TEST_F(GradualRemovalTest, LinkedCopiesStayWhole) {
  const std::string hard = Make(root_ + "/hard", 2 * kStep);
  const std::string soft = Make(root_ + "/soft", 2 * kStep);
  std::filesystem::create_hard_link(hard, folder_ + "/a");
  std::filesystem::create_symlink(soft, folder_ + "/b");
  ASSERT_OK(removal_.Add(folder_));
  for (int step = 0; step < 4; ++step) ASSERT_OK(removal_.Step());
  EXPECT_FALSE(files_.Exists(folder_));
  EXPECT_EQ(std::filesystem::file_size(hard), 2 * kStep);
  EXPECT_EQ(std::filesystem::file_size(soft), 2 * kStep);
}

TEST_F(GradualRemovalTest, AnOpenFileStaysWholeForItsReader) {
  std::ifstream reader(Make(folder_ + "/a", 2 * kStep));
  ASSERT_OK(removal_.Add(folder_));
  for (int step = 0; step < 2; ++step) ASSERT_OK(removal_.Step());
  EXPECT_FALSE(files_.Exists(folder_));
  EXPECT_EQ(reader.seekg(0, std::ios::end).tellg(), 2 * kStep);
}

TEST_F(GradualRemovalTest, AFileThatHasVanishedDoesNotKeepTheOthers) {
  Make(folder_ + "/a", 3 * kStep);
  const std::string path = Make(folder_ + "/b", 3 * kStep);
  ASSERT_OK(removal_.Add(folder_));
  ASSERT_OK(files_.RemoveFile(path));
  ASSERT_OK(removal_.Step());
  EXPECT_FALSE(files_.Exists(folder_));
  EXPECT_EQ(removal_.bytes(), 0);
}

TEST_F(GradualRemovalTest, ALinkedFolderKeepsItsFiles) {
  ASSERT_OK(files_.CreateDirectory(root_ + "/copies"));
  const std::string copy = Make(root_ + "/copies/a", 1);
  std::filesystem::create_symlink(root_ + "/copies", folder_ + "/link");
  EXPECT_OK(RemoveTree(&files_, folder_));
  EXPECT_TRUE(files_.Exists(copy));
}

TEST_F(GradualRemovalTest, ALogBehindALinkIsRemovedWithTheLink) {
  const std::string segment = Make(folder_ + "/a", 1);
  std::filesystem::create_symlink(folder_, root_ + "/link");
  EXPECT_OK(RemoveTree(&files_, root_ + "/link"));
  EXPECT_FALSE(files_.Exists(segment));
  EXPECT_FALSE(files_.Exists(root_ + "/link"));
}

}  // namespace
}  // namespace barnabas::log
