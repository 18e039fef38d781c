// Tests the simulator: the invariants must detect each of a list of known bugs.
//
//   seeded_bugs [SEEDS [NAME|AREA [FIRST]]]
//
// AREA is quorum, replication, wrong-state, journal, groups or transactions.
// It enables one bug at a time and runs seeds until an invariant is violated,
// at most SEEDS: of Raft alone and of complete controllers, or, for bugs of the
// replication and of groups, of whole clusters. The seeds begin at FIRST, or 1.
// It prints a table, and for one NAME also the violation. The exit code is 1 if
// a bug was not detected. Build it with --config=bugs; otherwise the bugs do
// not exist.
#include <glog/logging.h>

#include <cstdint>
#include <cstdlib>
#include <iomanip>
#include <iostream>
#include <string>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "proto/types/seeded_bug.h"
#include "tests/sim/controller_cluster.h"
#include "tests/sim/raft_cluster.h"
#include "tests/sim/replicated_cluster.h"

#ifdef BARNABAS_SEEDED_BUGS

namespace barnabas::sim {
namespace {

struct Known {
  SeededBug bug;
  const char* name;
  std::string_view area;
};

#define KNOWN(name) \
  { SeededBug::name, #name, "quorum" }
#define REPLICATION(name) \
  { SeededBug::name, #name, "replication" }
#define WRONG_STATE(name) \
  { SeededBug::name, #name, "wrong-state" }
#define JOURNAL(name) \
  { SeededBug::name, #name, "journal" }
#define GROUPS(name) \
  { SeededBug::name, #name, "groups" }
#define TRANSACTIONS(name) \
  { SeededBug::name, #name, "transactions" }
constexpr Known kKnown[] = {
    KNOWN(kVotesTwice),
    KNOWN(kVotesForShorterLog),
    KNOWN(kCommitsOldTermByCount),
    KNOWN(kCountsItselfBeforeSync),
    KNOWN(kAcknowledgesBeforeSync),
    KNOWN(kTwoChangesAtOnce),
    KNOWN(kForgetsVote),
    KNOWN(kSendsBeforeSync),
    KNOWN(kKeepsReplacedAcknowledgements),
    KNOWN(kBelievesFailedSync),
    KNOWN(kNotifiesBeforeCommit),
    KNOWN(kReadsWithoutQuorum),
    KNOWN(kReadsWhatWasReplaced),
    KNOWN(kTrimsBeforeSnapshotIsDurable),
    KNOWN(kNamesSnapshotOneEarlier),
    KNOWN(kSnapshotWithoutVoters),
    KNOWN(kInstallsWithoutNotifying),
    KNOWN(kRepliesBeforeCommit),
    KNOWN(kKeepsPendingOnStepDown),
    KNOWN(kLeadsBeforeTakeover),
    KNOWN(kRefusesWhatIsPending),
    REPLICATION(kCountsCommittedIsrOnly),
    REPLICATION(kCountsOldSessions),
    REPLICATION(kJoinsWithoutEpochStart),
    REPLICATION(kJoinsWithOldBrokerEpoch),
    REPLICATION(kHandsOverTooEarly),
    REPLICATION(kAcceptsOldEpoch),
    REPLICATION(kAnswersTrimEarly),
    REPLICATION(kNewLeaderTruncates),
    REPLICATION(kIgnoresMissedTombstones),
    REPLICATION(kTruncatesToHighWatermark),
    REPLICATION(kReportsBeforeSync),
    REPLICATION(kOpensMissingLogEmpty),
    REPLICATION(kReportsDoubtAsFailure),
    REPLICATION(kKeepsEligibleAboveMinimum),
    REPLICATION(kTrustsUnprovenLogs),
    REPLICATION(kTrustsReplacedDisks),
    WRONG_STATE(kElectsFirstReport),
    WRONG_STATE(kIgnoresCommittedMarks),
    WRONG_STATE(kTruncatesCommitted),
    WRONG_STATE(kDropsRemovedRecords),
    WRONG_STATE(kAdoptsUncheckedStart),
    WRONG_STATE(kTrustsShortLog),
    WRONG_STATE(kTrustsOwnClock),
    WRONG_STATE(kIgnoresDamagedBatch),
    WRONG_STATE(kIgnoresStalledDisk),
    WRONG_STATE(kResumesOpenHandover),
    WRONG_STATE(kHidesDamage),
    WRONG_STATE(kAcknowledgesWhileCutOff),
    JOURNAL(kSkipsJournalSync),
    JOURNAL(kBelievesFailedJournal),
    JOURNAL(kReleasesNewerBatches),
    JOURNAL(kOverwritesPinnedRounds),
    JOURNAL(kReplaysTruncatedBatches),
    JOURNAL(kReplaysWithoutSync),
    GROUPS(kAssignsBeforeRelease),
    GROUPS(kChecksCommitOnArrivalOnly),
    GROUPS(kRepliesBeforeHighWatermark),
    GROUPS(kReadsWithoutConfirmation),
    GROUPS(kWritesAppliedPositionSeparately),
    GROUPS(kTrustsOldTable),
    GROUPS(kTableIgnoresMissedTombstones),
    GROUPS(kForgetsMemberEpoch),
    GROUPS(kKeepsSessionTimeAfterMove),
    GROUPS(kExpiresSubscribedOffsets),
    GROUPS(kReleasesBeforeLastCommit),
    GROUPS(kAcceptsOldGeneration),
    GROUPS(kReusesGeneration),
    GROUPS(kCommitsWhileCompleting),
    GROUPS(kKeepsFencedInstance),
    GROUPS(kForgetsStaticReplacement),
    GROUPS(kWaitsForSilentMember),
    GROUPS(kIgnoresInterruptedRebalance),
    GROUPS(kReleasesOwnedPartitions),
    TRANSACTIONS(kMarksBeforeDecisionIsStored),
    TRANSACTIONS(kRegistersInMemoryOnly),
    TRANSACTIONS(kAppliesRepeatedMarker),
    TRANSACTIONS(kAdmitsBeforeEarlierMarker),
    TRANSACTIONS(kAcknowledgesUncommittedMarker),
    TRANSACTIONS(kEndsOnEarlierConnection),
    TRANSACTIONS(kKeepsAdmissionAfterMarker),
    TRANSACTIONS(kGivesFencedProducerNewEpoch),
    TRANSACTIONS(kForgetsOutcome),
    TRANSACTIONS(kForgetsMarkersAfterMove),
    TRANSACTIONS(kNeverInquires),
    TRANSACTIONS(kStableBeforeMarkerIsCommitted),
    TRANSACTIONS(kReadsMissingIndexAsEmpty),
    TRANSACTIONS(kKeepsAbortsAfterTruncation),
    TRANSACTIONS(kLearnsAbortedKeys),
    TRANSACTIONS(kAbortsWithoutConfirmation),
    TRANSACTIONS(kEvictsOpenProducer),
    TRANSACTIONS(kRemovesMarkerWithoutFloor),
    TRANSACTIONS(kOpensTransactionForOldBatch),
    TRANSACTIONS(kAssignsWithStagedOffset),
    TRANSACTIONS(kLetsEarlierStagedOffsetWin),
    TRANSACTIONS(kStagesForRemovedMember),
};
#undef GROUPS
#undef JOURNAL
#undef KNOWN
#undef REPLICATION
#undef TRANSACTIONS
#undef WRONG_STATE

constexpr int64_t kRaftEvents = 4000;
constexpr int64_t kControllerEvents = 20000;
constexpr int64_t kClusterEvents = 20000;

std::string FirstWord(const std::string& broken) {
  return broken.substr(0, broken.find_first_of(":\n"));
}

// Prints the row of one bug. Returns false if it was not detected.
bool Hunt(const Known& known, uint64_t first, uint64_t seeds, bool verbose) {
  seeded_bug = known.bug;
  std::string broken;
  std::string where;
  uint64_t needed = 0;
  for (uint64_t seed = first; needed < seeds && broken.empty(); ++seed) {
    ++needed;
    if (known.area == "transactions") {
      where = "transactions";
      broken = TransactionCluster(seed).Run(kClusterEvents).broken;
      continue;
    }
    if (known.area == "groups") {
      where = "groups";
      broken = GroupCluster(seed).Run(kClusterEvents).broken;
      continue;
    }
    if (known.area != "quorum") {
      where = "clusters";
      broken = ReplicatedCluster(seed).Run(kClusterEvents).broken;
      continue;
    }
    where = "raft";
    broken = RaftCluster(seed).Run(kRaftEvents).broken;
    if (!broken.empty()) break;
    where = "controllers";
    broken = ControllerCluster(seed).Run(kControllerEvents).broken;
  }
  seeded_bug = SeededBug::kNone;
  std::cout << std::left << std::setw(34) << known.name + 1 << std::right
            << std::setw(7) << needed << "  " << std::left << std::setw(13)
            << (broken.empty() ? "-" : where)
            << (broken.empty() ? "SURVIVED" : FirstWord(broken)) << std::endl;
  if (verbose) std::cout << broken << std::endl;
  return !broken.empty();
}

}  // namespace
}  // namespace barnabas::sim

int main(int argc, char** argv) {
  FLAGS_minloglevel = google::GLOG_FATAL;
  // There is only one thread, and deadlock detection takes a tenth of the time.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const uint64_t seeds = argc > 1 ? std::stoull(argv[1]) : 300;
  const uint64_t first = argc > 3 ? std::stoull(argv[3]) : 1;
  std::cout << std::left << std::setw(34) << "MISTAKE" << std::right
            << std::setw(7) << "SEEDS"
            << "  " << std::left << std::setw(13) << "FOUND IN"
            << "BY" << std::endl;
  int survived = 0;
  for (const auto& known : barnabas::sim::kKnown) {
    if (argc > 2 && std::string(argv[2]) != known.name + 1 &&
        argv[2] != known.area) {
      continue;
    }
    survived += barnabas::sim::Hunt(known, first, seeds,
                                    argc > 2 && argv[2] != known.area)
                    ? 0
                    : 1;
  }
  std::cout << survived << " survived" << std::endl;
  return survived == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

#else

int main() {
  std::cerr << "built without seeded bugs; use --config=bugs\n";
  return 2;
}

#endif  // BARNABAS_SEEDED_BUGS
