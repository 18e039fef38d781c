// Tests of the malloc settings for large buffers.
#include "storage/env/allocator.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <cstring>
#include <memory>
#include <thread>

#include "proto/types/units.h"
#include "storage/env/memory.h"

namespace barnabas::env {
namespace {

TEST(AllocatorTest, KeepsLargeBuffersUntilItIsTrimmed) {
  TuneAllocator();
  constexpr size_t kBytes = 8 * kMiB;
  {
    auto buffer = std::make_unique<char[]>(kBytes);
    std::memset(buffer.get(), 1, kBytes);
    // By default, glibc maps such a buffer separately and unmaps it
    // immediately.
    EXPECT_EQ(mallinfo2().hblks, 0u);
  }
  EXPECT_GE(mallinfo2().fordblks, kBytes);
  TrimAllocator();
  EXPECT_LT(mallinfo2().keepcost, kBytes);
}

TEST(AllocatorTest, TrimsTheArenasOfOtherThreads) {
  // The arenas of earlier tests must not exist.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto kept_mib = [] {
    TuneAllocator();
    const int64_t before = ResidentBytes();
    std::thread([] {
      const auto buffer = std::make_unique<volatile char[]>(30 * kMiB);
      for (size_t i = 0; i < 30 * kMiB; i += kKiB) buffer[i] = 1;
    }).join();
    TrimAllocator();
    return (ResidentBytes() - before) / kMiB;
  };
  EXPECT_EXIT(_exit(kept_mib() > 10), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace barnabas::env
