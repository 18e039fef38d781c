// Tests of memory use and limit of the process.
#include "storage/env/memory.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "proto/types/units.h"
#include "storage/env/control_groups.h"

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

std::string RootWithFiles(const std::string& groups,
                          std::map<std::string, std::string> files) {
  const std::filesystem::path root = ::testing::TempDir() + "memory_limit";
  std::filesystem::remove_all(root);
  files["../../../proc/self/cgroup"] = groups;
  for (const auto& [name, text] : files) {
    const auto path = (root / "sys/fs/cgroup" / name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  return root;
}

int64_t LimitWithFiles(const std::string& groups,
                       const std::map<std::string, std::string>& files) {
  return MemoryLimitBytes(RootWithFiles(groups, files));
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

TEST(ProcessorLimitTest, RespectsTheQuotaOfAContainerWithCgroupV1) {
  for (const std::string mount : {"cpu", "cpu,cpuacct"}) {
    EXPECT_EQ(ProcessorLimit(
                  RootWithFiles("6:cpuset:/b\n5:cpu,cpuacct:/pods/a\n0::/",
                                {{mount + "/cpu.cfs_quota_us", "25000"},
                                 {mount + "/cpu.cfs_period_us", "100000"}})),
              1);
  }
}

TEST(ProcessorLimitTest, RespectsTheQuotaOfAParentGroupWithCgroupV2) {
  EXPECT_EQ(ProcessorLimit(RootWithFiles("0::/slice/unit",
                                         {{"slice/unit/cpu.max", "max 100000"},
                                          {"slice/cpu.max", "100000 100000"}})),
            1);
}

TEST(ProcessorLimitTest, RoundsAQuotaUp) {
  const int all = ProcessorLimit(RootWithFiles("", {}));
  EXPECT_EQ(
      ProcessorLimit(RootWithFiles("0::/", {{"cpu.max", "110000 100000"}})),
      std::min(all, 2));
}

TEST(ProcessorLimitTest, AGroupWithoutAQuotaHasAllProcessors) {
  const int all = ProcessorLimit(RootWithFiles("", {}));
  EXPECT_EQ(ProcessorLimit(RootWithFiles(
                "5:cpu:/", {{"cpu/cpu.cfs_quota_us", "-1"},
                            {"cpu/cpu.cfs_period_us", "100000"}})),
            all);
}

TEST(ProcessorLimitTest, RespectsTheAffinity) {
  std::thread([] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
    EXPECT_EQ(ProcessorLimit(), 1);
  }).join();
}

}  // namespace
}  // namespace barnabas::env
