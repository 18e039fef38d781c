// QuorumDisk: opens all persistent state of a quorum.
//
// Log, snapshots, term and vote are checked against each other and against the
// identity of the directory. The result contains the initial state of the Raft
// core. Open blocks, so call it before the loop runs. The log always reaches
// back to the latest snapshot (R13). A staged snapshot of `quorum recover` is
// installed first.
//
// Errors: WRONG_IDENTITY, CORRUPT_LOG, UNSUPPORTED_FORMAT, those of the disk.
#ifndef BARNABAS_CONTROLLER_QUORUM_QUORUM_DISK_H_
#define BARNABAS_CONTROLLER_QUORUM_QUORUM_DISK_H_

#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "controller/quorum/raft_log.h"
#include "controller/quorum/snapshot_store.h"
#include "metadata/raft/core.h"
#include "storage/env/file.h"
#include "storage/log/log_directory.h"

namespace barnabas::quorum {

struct QuorumDisk {
  std::unique_ptr<SnapshotStore> snapshots;
  std::unique_ptr<RaftLog> log;
  // The latest snapshot, for the owner.
  std::optional<Snapshot> newest;
  // Refers to `log`.
  raft::RaftStartState found;
};

absl::StatusOr<QuorumDisk> OpenQuorumDisk(env::FileSystem* files,
                                          log::LogDirectory* directory);

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_QUORUM_DISK_H_
