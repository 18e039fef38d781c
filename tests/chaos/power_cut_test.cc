// Simulates power failures under load. Afterwards, all records that were
// acknowledged as durable exist, there are no records that no client sent, and
// producers continue without errors.
//
//   --rounds=60 --seed=7   number of power failures; every other one copies the
//                          disk of stopped processes, the others shut down the
//                          file system under them
//
// It needs root and loop devices. Without root it is skipped, without loop
// devices it fails.

#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <cstdint>
#include <iostream>
#include <memory>
#include <string>

#include "absl/flags/flag.h"
#include "absl/flags/parse.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "tests/chaos/loop_disk.h"
#include "tests/chaos/process_proof.h"
#include "tests/chaos/record_text.h"
#include "tests/chaos/workload.h"
#include "tests/e2e/local_cluster.h"
#include "tests/harness/seed.h"
#include "tests/support/matchers.h"

ABSL_FLAG(int32_t, rounds, 6, "How many power cuts.");
ABSL_FLAG(uint64_t, seed, barnabas::harness::Seed(), "Decides when they come.");

namespace barnabas::chaos {
namespace {

constexpr int64_t kDiskBytes = int64_t{512} << 20;
// The least number of records acknowledged before each power failure, and after
// it.
constexpr int64_t kBeforeCut = 400;
constexpr int64_t kAfterCut = 400;
// The power fails up to this many records later, which can be any time between
// two background syncs.
constexpr uint64_t kLaterMax = 1500;

// Stops broker and controller, copies the disk, and kills them.
absl::Status CutByCopy(e2e::LocalCluster* cluster, LoopDisk* disk) {
  RETURN_IF_ERROR(PauseProven(cluster->broker()));
  RETURN_IF_ERROR(PauseProven(cluster->controller()));
  RETURN_IF_ERROR(disk->Copy());
  RETURN_IF_ERROR(KillProven(cluster->broker()));
  RETURN_IF_ERROR(KillProven(cluster->controller()));
  return disk->SwapInCopy();
}

// Shuts the disk down while they run, and lets them continue for some time.
absl::Status CutByFailure(e2e::LocalCluster* cluster, LoopDisk* disk,
                          absl::Duration time) {
  // While the processes are stopped, no sync is in progress. ext4 would report
  // success for syncs during the shutdown, although their data is lost.
  RETURN_IF_ERROR(PauseProven(cluster->broker()));
  RETURN_IF_ERROR(PauseProven(cluster->controller()));
  RETURN_IF_ERROR(disk->Fail());
  cluster->broker()->Signal(SIGCONT);
  cluster->controller()->Signal(SIGCONT);
  // They may end or refuse requests, but must not acknowledge any.
  cluster->broker()->WaitForExit(time);
  cluster->broker()->Kill();
  cluster->controller()->Kill();
  return disk->Remount();
}

// `forgotten` gets the number of unsynced records that the cuts have removed.
void RunPowerCuts(uint64_t seed, int64_t* forgotten) {
  const int32_t rounds = absl::GetFlag(FLAGS_rounds);
  const std::string name = absl::StrCat("power_cut_", seed);
  SCOPED_TRACE(absl::StrCat("seed ", seed));
  const std::string folder = testing::TempDir() + "/" + name + "_disk";
  ASSERT_OK_AND_ASSIGN(const std::unique_ptr<LoopDisk> disk,
                       LoopDisk::Make(folder, kDiskBytes));
  e2e::LocalCluster cluster({name, disk->path()});
  cluster.Start();
  ASSERT_FALSE(testing::Test::HasFatalFailure());
  const std::string history = cluster.folder() + "/history.ndjson";
  Workload load(&cluster, history, seed);
  load.Start();
  uint64_t bits = seed;
  int copies = 0;
  for (int round = 0; round < rounds; ++round) {
    SCOPED_TRACE(absl::StrCat("round ", round));
    bits = SplitMix64(bits);
    const int64_t count = kBeforeCut + static_cast<int64_t>(bits % kLaterMax);
    ASSERT_TRUE(load.AwaitAcknowledged(load.acknowledged(), count))
        << load.first_failure() << "\n"
        << e2e::ReadText(cluster.broker_output());
    if (round % 2 == 0) {
      ASSERT_OK(CutByCopy(&cluster, disk.get()));
      ++copies;
    } else {
      ASSERT_OK(
          CutByFailure(&cluster, disk.get(), absl::Milliseconds(bits % 300)));
    }
    cluster.StartController();
    cluster.StartBroker();
    cluster.WaitForBroker();
    ASSERT_FALSE(testing::Test::HasFatalFailure());
    load.NoteCut();
    load.Jump();
    ASSERT_TRUE(load.AwaitAcknowledged(load.acknowledged(), kAfterCut))
        << load.first_failure() << "\n"
        << e2e::ReadText(cluster.broker_output());
  }
  ASSERT_OK_AND_ASSIGN(const Judgement judgement, load.Finish());
  std::cout << "seed " << seed << ", " << copies
            << " power cuts by copy of the disk, " << rounds - copies
            << " by its failure\n"
            << judgement.ToString() << "\n";
  EXPECT_TRUE(judgement.Holds()) << "the history lies in " << history;
  EXPECT_EQ(judgement.unknown, 0);
  EXPECT_GE(judgement.acknowledged, rounds * (kBeforeCut + kAfterCut));
  EXPECT_GT(judgement.receipts_on_disk, 0);
  *forgotten = judgement.forgotten;
}

TEST(PowerCut, RecordsAcknowledgedAsDurableAreKept) {
  if (geteuid() != 0) GTEST_SKIP() << "loop devices need root";
  // By chance, no cut of a run may meet an unsynced record. Such a run does not
  // show that the cuts have an effect, so another one follows.
  constexpr int kRunsMax = 4;
  int64_t forgotten = 0;
  for (int run = 0; run < kRunsMax && forgotten == 0 && !HasFailure(); ++run)
    RunPowerCuts(absl::GetFlag(FLAGS_seed) + run, &forgotten);
  EXPECT_GT(forgotten, 0);
}

}  // namespace
}  // namespace barnabas::chaos

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  absl::ParseCommandLine(argc, argv);
  return RUN_ALL_TESTS();
}
