#include "broker/partition/core/flush_pacer.h"

#include <gtest/gtest.h>

namespace barnabas::replica {
namespace {

using Step = FlushPacer::Step;

TEST(FlushPacer, DiskSyncsAtOnceAndOneAtATime) {
  FlushPacer pacer(FlushMode::kDisk, 1000);
  EXPECT_EQ(pacer.OnAppended(100), Step{.start_flush = true});
  EXPECT_EQ(pacer.OnAppended(200), Step());
  EXPECT_EQ(pacer.OnFlushed(100), Step{.start_flush = true});
  EXPECT_EQ(pacer.OnFlushed(0), Step());
}

TEST(FlushPacer, OsSyncsAfterATimeOrANumberOfBytes) {
  FlushPacer pacer(FlushMode::kOs, 1000);
  EXPECT_EQ(pacer.OnAppended(10), Step{.arm_timer = true});
  EXPECT_EQ(pacer.OnAppended(20), Step()) << "the timer is armed once";
  EXPECT_EQ(pacer.OnFlushDue(), Step{.start_flush = true});
  EXPECT_EQ(pacer.OnFlushed(0), Step());
  EXPECT_EQ(pacer.OnFlushDue(), Step());
  EXPECT_EQ(pacer.OnAppended(1000), Step{.start_flush = true});
}

TEST(FlushPacer, NothingIsSyncedAfterAFailure) {
  FlushPacer pacer(FlushMode::kDisk, 1000);
  EXPECT_TRUE(pacer.OnAppended(100).start_flush);
  pacer.OnFlushFailed();
  EXPECT_TRUE(pacer.failed());
  EXPECT_EQ(pacer.OnAppended(200), Step());
  EXPECT_EQ(pacer.OnFlushDue(), Step());
}

TEST(FlushPacer, ChangingToDiskSyncsWhatWaited) {
  FlushPacer pacer(FlushMode::kOs, 1000);
  EXPECT_FALSE(pacer.OnAppended(10).start_flush);
  EXPECT_EQ(pacer.SetFlush(FlushMode::kDisk, 1000), Step{.start_flush = true});
}

}  // namespace
}  // namespace barnabas::replica
