// SnapshotStore: the snapshots of the metadata on disk.
//
// It keeps the two latest ones, each in its own file, receives a snapshot in
// pieces from a leader, and returns pieces. The contents are opaque except for
// the voters. Files are DIR/snapshots/<20 digits of index>-<10 digits of
// term>.snapshot in the format of snapshot_codec.h.
//
// A file gets its name only when it is complete and durable (S9). A damaged one
// is renamed to "*.damaged"; it is never used and does not prevent a start
// (R13).
//
// Threads: Open and Write block; Write may run beside the other methods. All
// others run on the loop. Errors: those of the disk; CORRUPT_LOG for a wrong
// checksum; WRONG_IDENTITY for another cluster.
#ifndef BARNABAS_CONTROLLER_QUORUM_SNAPSHOT_STORE_H_
#define BARNABAS_CONTROLLER_QUORUM_SNAPSHOT_STORE_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "controller/quorum/snapshot_codec.h"
#include "metadata/raft/messages.h"
#include "metadata/raft/types.h"
#include "proto/types/uuid.h"
#include "storage/env/file.h"

namespace barnabas::quorum {

class SnapshotStore {
 public:
  // All must outlive this object.
  struct Deps {
    env::FileSystem* files = nullptr;
    // The data directory of the node.
    std::string directory;
    Uuid cluster_id;
  };

  static absl::StatusOr<std::unique_ptr<SnapshotStore>> Open(const Deps& deps);

  raft::SnapshotId newest() const;
  // The oldest snapshot. The log must reach back to it.
  raft::SnapshotId oldest() const;
  bool Has(const raft::SnapshotId& id) const { return kept_.contains(id); }

  // Write creates the file of a snapshot durably. Adopt then adds it to the
  // stored ones. Prune removes all except the two latest and `in_use`.
  absl::Status Write(const Snapshot& snapshot) const;
  void Adopt(const raft::SnapshotId& id) { kept_.insert(id); }
  void Prune(const std::set<raft::SnapshotId>& in_use);

  // Renames a complete and synced file to that of the snapshot `id`, durably.
  absl::Status Publish(const std::string& temporary,
                       const raft::SnapshotId& id) const;

  absl::StatusOr<Snapshot> Read(const raft::SnapshotId& id) const;

  // Returns the piece of the file at `position`.
  absl::StatusOr<raft::SnapshotChunk> ReadPiece(const raft::SnapshotId& id,
                                                int64_t position,
                                                int64_t bytes_max) const;
  // Stores a piece of an incoming snapshot. Returns the next position to
  // request.
  absl::StatusOr<int64_t> KeepPiece(const raft::SnapshotChunk& chunk);
  // Called after all pieces of `id` have arrived. Checks the snapshot, makes it
  // durable and adds it. CORRUPT_LOG if it was damaged during the transfer and
  // must be sent again.
  absl::StatusOr<Snapshot> FinishIncoming(const raft::SnapshotId& id);

 private:
  explicit SnapshotStore(const Deps& deps) : deps_(deps) {}

  absl::Status Load();
  void SetAside(const std::string& name);
  std::string Folder() const { return deps_.directory + "/" + kSnapshotsName; }
  std::string PathOf(const raft::SnapshotId& id) const;
  absl::StatusOr<Snapshot> ReadFile(const std::string& path) const;

  const Deps deps_;

  std::set<raft::SnapshotId> kept_;
  // The incoming snapshot, and how much of it has arrived.
  raft::SnapshotId incoming_;
  int64_t incoming_bytes_ = 0;
};

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_SNAPSHOT_STORE_H_
