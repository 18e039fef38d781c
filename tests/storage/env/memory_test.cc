// Tests of memory use and limit of the process.
#include "storage/env/memory.h"

#include <gtest/gtest.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>

#include "proto/types/units.h"

namespace barnabas::env {
namespace {

TEST(MemoryTest, ResidentMemoryGrowsWithUsedPages) {
  const int64_t before = ResidentBytes();
  EXPECT_GT(before, kMiB);
  constexpr size_t kBytes = 64 * kMiB;
  const auto touched = std::make_unique<char[]>(kBytes);
  std::memset(touched.get(), 1, kBytes);
  EXPECT_GT(ResidentBytes(), before + 32 * kMiB) << touched[kBytes / 2];
}

TEST(MemoryTest, TheLimitIsAboveTheUsedMemory) {
  EXPECT_GT(MemoryLimitBytes(), ResidentBytes());
}

int64_t LimitWithFiles(const std::string& groups,
                       std::map<std::string, std::string> files) {
  const std::filesystem::path root = ::testing::TempDir() + "memory_limit";
  std::filesystem::remove_all(root);
  files["../../../proc/self/cgroup"] = groups;
  for (const auto& [name, text] : files) {
    const auto path = (root / "sys/fs/cgroup" / name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  return MemoryLimitBytes(root);
}

TEST(MemoryTest, RespectsTheLimitOfAContainerWithCgroupV1) {
  EXPECT_EQ(LimitWithFiles("5:cpu:/a\n4:memory:/pods/a\n0::/",
                           {{"memory/memory.limit_in_bytes", "1048576"}}),
            kMiB);
}

TEST(MemoryTest, RespectsTheLimitOfAParentGroupWithCgroupV2) {
  EXPECT_EQ(LimitWithFiles("0::/slice/unit", {{"slice/unit/memory.max", "max"},
                                              {"slice/memory.max", "1048576"}}),
            kMiB);
}

TEST(MemoryTest, AGroupWithoutALimitHasTheMemoryOfTheMachine) {
  EXPECT_EQ(LimitWithFiles("4:memory:/", {{"memory/memory.limit_in_bytes",
                                           "9223372036854771712"}}),
            LimitWithFiles("", {}));
}

}  // namespace
}  // namespace barnabas::env
