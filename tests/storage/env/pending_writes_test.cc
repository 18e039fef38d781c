#include "storage/env/pending_writes.h"

#include <gtest/gtest.h>

#include <optional>

namespace barnabas::env {
namespace {

TEST(PendingWritesTest, OnlyUnfinishedCallsCount) {
  PendingWrites writes;
  std::optional<PendingWrites::Guard> slow(std::in_place, &writes);
  // The clock advances every few milliseconds.
  while (writes.LongestWait() == absl::ZeroDuration()) {
    const PendingWrites::Guard fast(&writes);
  }
  EXPECT_GT(writes.LongestWait(), absl::ZeroDuration());
  slow.reset();
  EXPECT_EQ(writes.LongestWait(), absl::ZeroDuration());
}

}  // namespace

}  // namespace barnabas::env
