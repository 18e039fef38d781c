// Replaces the state of a controller with the snapshot of `quorum recover`.
//
// A running controller stages the snapshot in the file "recovered-snapshot"
// (snapshot_codec.h). Before it opens its quorum the next time, it moves its
// log, snapshots, term and vote to the folder "before-recovery-<offset>" and
// makes the staged file its only snapshot. That rename is the last step, so the
// next start completes an interrupted installation. Nothing is deleted.
//
// Both functions block. Errors: those of the disk and of OpenSnapshot.
#ifndef BARNABAS_CONTROLLER_QUORUM_RECOVERED_SNAPSHOT_H_
#define BARNABAS_CONTROLLER_QUORUM_RECOVERED_SNAPSHOT_H_

#include "absl/status/status.h"
#include "controller/quorum/snapshot_codec.h"
#include "controller/quorum/snapshot_store.h"

namespace barnabas::quorum {

// Name of the staged file in the data directory.
inline constexpr char kRecoveredSnapshotName[] = "recovered-snapshot";

absl::Status StageRecoveredSnapshot(const SnapshotStore::Deps& place,
                                    const Snapshot& snapshot);

// Does nothing if no snapshot is staged.
absl::Status InstallRecoveredSnapshot(const SnapshotStore::Deps& place);

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_RECOVERED_SNAPSHOT_H_
