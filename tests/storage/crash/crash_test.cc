// Tests the directory of a node after power failures, disk errors and flipped
// bits (S1 to S11, P8, I5 and C6 by name). crash_images runs more of the same
// checks.

#include <glog/logging.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>

#include "tests/harness/seed.h"
#include "tests/storage/crash/campaign.h"
#include "tests/storage/crash/cuts.h"
#include "tests/storage/crash/tally.h"

namespace barnabas::crash {
namespace {

// Smaller than in tests/bugs, to save time.
constexpr Scale kWhole{.seeds = 4, .flip_stride = 61, .index_bits = 5};

// Returns the workloads of the present seed, as tests/harness/rotation.py does.
Scale RotatingShare() {
  const char* const all = std::getenv("BARNABAS_ALL_CASES");
  if (all != nullptr && std::string_view(all) == "1") return kWhole;
  Scale scale = kWhole;
  scale.turns = 7;
  scale.turn = harness::Seed();
  return scale;
}

// All parts share a counter, so that the last test can verify that each was
// used.
class CrashTest : public testing::Test {
 protected:
  // Otherwise every truncated or failed log would be logged.
  void SetUp() override { FLAGS_minloglevel = google::GLOG_FATAL; }

  static void Run(std::string_view name, const Scale& scale = RotatingShare()) {
    for (const Part& part : Parts()) {
      if (part.name != name) continue;
      const std::optional<Failure> failure = part.run(scale, &tally_);
      EXPECT_FALSE(failure.has_value()) << failure->ToString();
      return;
    }
    FAIL() << "there is no part " << name;
  }

  static Tally tally_;
};

Tally CrashTest::tally_;

TEST_F(CrashTest, PowerCutsLoseNoDurableData) {
  // The scripts use every operation, so they run with each seed.
  Run("power cuts", Scale{.seeds = 0});
  Run("power cuts");
}
TEST_F(CrashTest, ARestartKeepsTheTruncatedBytesAside) { Run("restarts"); }
// It does not rotate, because it is the regression test for a journal whose
// size was not synced.
TEST_F(CrashTest, AFailedSyncIsFinal) { Run("failed syncs", kWhole); }
TEST_F(CrashTest, AFullDiskRefusesAndRecovers) { Run("full disks", kWhole); }
TEST_F(CrashTest, DataWithAFlippedBitIsNeverServed) { Run("flipped bits"); }
TEST_F(CrashTest, RecoveryMayBeInterruptedAnywhere) {
  Run("cuts while recovering");
}
TEST_F(CrashTest, AFailedOperationKeepsAllInvariants) {
  Run("failed operations");
}

TEST_F(CrashTest, EveryKindOfImageAndEveryInvariantWasTried) {
  std::printf("%s", tally_.Table().c_str());
  for (int kind = 0; kind < kImageKinds; ++kind) {
    EXPECT_GT(tally_.images(static_cast<ImageKind>(kind)), 0)
        << NameOf(static_cast<ImageKind>(kind));
  }
  for (const char* const name : {"S1", "S2", "S3", "S4", "S5", "S6", "S7", "S8",
                                 "S9", "S10", "S11", "P8", "I5", "C6", "T15"}) {
    EXPECT_GT(tally_.checks(name), 0) << name;
  }
}

}  // namespace
}  // namespace barnabas::crash
