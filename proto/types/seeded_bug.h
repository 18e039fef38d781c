// SeededBug: names of bugs with which the simulators are tested.
//
// Barnabas does not use this header. It is part of the C++ package, and stays
// so that programs that include it still compile. The bugs and their switches
// are in tests/bugs; a new bug needs no name here.
#ifndef BARNABAS_PROTO_TYPES_SEEDED_BUG_H_
#define BARNABAS_PROTO_TYPES_SEEDED_BUG_H_

namespace barnabas {

enum class SeededBug {
  kNone,
  // Raft.
  kVotesTwice,
  kVotesForShorterLog,
  kCommitsOldTermByCount,
  kCountsItselfBeforeSync,
  kAcknowledgesBeforeSync,
  kTwoChangesAtOnce,
  // Driver.
  kForgetsVote,
  kSendsBeforeSync,
  kKeepsReplacedAcknowledgements,
  kBelievesFailedSync,
  kNotifiesBeforeCommit,
  kReadsWithoutQuorum,
  kReadsWhatWasReplaced,
  // Snapshots.
  kTrimsBeforeSnapshotIsDurable,
  kNamesSnapshotOneEarlier,
  kSnapshotWithoutVoters,
  kInstallsWithoutNotifying,
  // Controller.
  kRepliesBeforeCommit,
  kKeepsPendingOnStepDown,
  kLeadsBeforeTakeover,
  kRefusesWhatIsPending,
  // Controller: replicas of partitions.
  kKeepsEligibleAboveMinimum,
  kTrustsUnprovenLogs,
  kTrustsReplacedDisks,
  // Replication: the leader of a partition.
  kCountsCommittedIsrOnly,
  kCountsOldSessions,
  kJoinsWithoutEpochStart,
  kJoinsWithOldBrokerEpoch,
  kHandsOverTooEarly,
  kAcceptsOldEpoch,
  kAnswersTrimEarly,
  kNewLeaderTruncates,
  kIgnoresMissedTombstones,
  // Replication: followers.
  kTruncatesToHighWatermark,
  kReportsBeforeSync,
  kOpensMissingLogEmpty,
  // Replication: one node with wrong state.
  kElectsFirstReport,
  kIgnoresCommittedMarks,
  kTruncatesCommitted,
  kDropsRemovedRecords,
  kAdoptsUncheckedStart,
  kTrustsShortLog,
  kTrustsOwnClock,
  kIgnoresDamagedBatch,
  kIgnoresStalledDisk,
  kResumesOpenHandover,
  kHidesDamage,
  kAcknowledgesWhileCutOff,
  // The journal.
  kSkipsJournalSync,
  kBelievesFailedJournal,
  kReleasesNewerBatches,
  kOverwritesPinnedRounds,
  kReplaysTruncatedBatches,
  kReplaysWithoutSync,
  // Consumer groups.
  kAssignsBeforeRelease,
  kChecksCommitOnArrivalOnly,
  kRepliesBeforeHighWatermark,
  kReadsWithoutConfirmation,
  kWritesAppliedPositionSeparately,
  kTrustsOldTable,
  kTableIgnoresMissedTombstones,
  kForgetsMemberEpoch,
  kKeepsSessionTimeAfterMove,
  kExpiresSubscribedOffsets,
  kReleasesBeforeLastCommit,
  // Groups of Kafka's clients.
  kAcceptsOldGeneration,
  kReusesGeneration,
  kCommitsWhileCompleting,
  kKeepsFencedInstance,
  kForgetsStaticReplacement,
  kWaitsForSilentMember,
  kIgnoresInterruptedRebalance,
  kReleasesOwnedPartitions,
  // Transactions.
  kMarksBeforeDecisionIsStored,
  kRegistersInMemoryOnly,
  kAppliesRepeatedMarker,
  kAdmitsBeforeEarlierMarker,
  kAcknowledgesUncommittedMarker,
  kEndsOnEarlierConnection,
  kKeepsAdmissionAfterMarker,
  kGivesFencedProducerNewEpoch,
  kForgetsOutcome,
  kForgetsMarkersAfterMove,
  kNeverInquires,
  kStableBeforeMarkerIsCommitted,
  kReadsMissingIndexAsEmpty,
  kKeepsAbortsAfterTruncation,
  kLearnsAbortedKeys,
  kAbortsWithoutConfirmation,
  kEvictsOpenProducer,
  kRemovesMarkerWithoutFloor,
  kOpensTransactionForOldBatch,
  kAssignsWithStagedOffset,
  kLetsEarlierStagedOffsetWin,
  kStagesForRemovedMember,
  // Clients.
  kReportsDoubtAsFailure,
};

#ifdef BARNABAS_SEEDED_BUGS
inline SeededBug seeded_bug = SeededBug::kNone;
#define SEEDED_BUG(name) (::barnabas::seeded_bug == ::barnabas::SeededBug::name)
#else
#define SEEDED_BUG(name) false
#endif

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_SEEDED_BUG_H_
