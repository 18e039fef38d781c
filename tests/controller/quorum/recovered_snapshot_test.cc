// Tests of the installation of recovered metadata.
#include "controller/quorum/recovered_snapshot.h"

#include <gtest/gtest.h>

#include <memory>

#include "controller/quorum/hard_state_file.h"
#include "controller/quorum/quorum_disk.h"
#include "proto/types/status_macros.h"
#include "tests/controller/quorum/quorum_fixture.h"
#include "tests/support/matchers.h"

namespace barnabas::quorum {
namespace {

// Returns the last index of the log that a start finds.
absl::StatusOr<LogIndex> LastIndexAtStart(env::FileSystem* files,
                                          const env::Clock* clock) {
  log::LogDirectory::Options options;
  options.files = files;
  options.clock = clock;
  options.path = kDirectory;
  options.node_id = NodeId(1);
  options.role = "controller";
  ASSIGN_OR_RETURN(const auto directory, log::LogDirectory::Open(options));
  ASSIGN_OR_RETURN(const QuorumDisk disk,
                   OpenQuorumDisk(files, directory.get()));
  EXPECT_EQ(disk.found.hard, raft::HardState());
  EXPECT_EQ(disk.found.snapshot_voters.size(), 1U);
  EXPECT_TRUE(disk.found.voter_entries.empty());
  return disk.log->last();
}

TEST(RecoveredSnapshotTest, AStartCompletesAnInstallationAfterAnyCrash) {
  support::SimScheduler scheduler(3);
  const Snapshot snapshot{{Term(70), LogIndex(5000)},
                          raft::VoterSet({raft::Voter{
                              {NodeId(9), Uuid::FromRandom(9, 9)}, "h", 9}}),
                          "payload"};
  bool interrupted = true;
  for (int changes = 0; interrupted && changes < 1000; ++changes) {
    SCOPED_TRACE(changes);
    support::FaultFiles files;
    ASSERT_OK(
        FormatController(FormatFor(&files, scheduler.clock()), OneVoter()));
    ASSERT_OK(WriteHardState(&files, kDirectory, {Term(3), std::nullopt}));
    ASSERT_OK(StageRecoveredSnapshot({&files, kDirectory, kCluster}, snapshot));
    files.plan()->DieAfter(changes);
    interrupted = !LastIndexAtStart(&files, scheduler.clock()).ok();
    const std::unique_ptr<support::FaultFiles> after = files.Crash(changes);
    ASSERT_THAT(LastIndexAtStart(after.get(), scheduler.clock()),
                support::IsOkAndHolds(LogIndex(5000)));
    EXPECT_TRUE(after->Exists(std::string(kDirectory) +
                              "/before-recovery-5000/" + kHardStateName));
  }
  EXPECT_FALSE(interrupted);
}

}  // namespace
}  // namespace barnabas::quorum
