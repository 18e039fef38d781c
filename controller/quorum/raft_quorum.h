// RaftQuorum: implements MetadataQuorum with the Raft core.
//
// It converts ticks, messages, proposals and completed syncs to events of the
// core (metadata/raft) and carries out the core's effects in the order that
// effects.h prescribes: PersistQueue writes to disk, CommitNotifier notifies
// the owner, and PeerNetwork sends messages. Proposals made in one iteration of
// the loop share one write, one sync and one message per follower.
//
// Times: a tick is 10 ms. Heartbeats are sent every 100 ms. Elections start
// after 500 to 1,000 ms, or within 50 ms when the leader's port refuses
// connections.
//
// Full disk: the leader transfers its leadership. If it is the only voter, it
// calls OnFollowing, and OnLeading when there is space again; its proposals
// remain valid.
//
// Snapshots of the owner's state are taken by size and age (SnapshotPolicy),
// and the log is trimmed after them. A peer that needs trimmed entries gets the
// latest snapshot in pieces.
//
// Errors of Open: WRONG_IDENTITY (log of another cluster), CORRUPT_LOG,
// UNSUPPORTED_FORMAT, those of the disk.
#ifndef BARNABAS_CONTROLLER_QUORUM_RAFT_QUORUM_H_
#define BARNABAS_CONTROLLER_QUORUM_RAFT_QUORUM_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "controller/quorum/invariant_watch.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/quorum/peer_network.h"
#include "controller/quorum/snapshot_taker.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"
#include "storage/env/histogram.h"
#include "storage/log/log_directory.h"

namespace barnabas::quorum {

// All must outlive the quorum.
struct RaftDeps {
  env::EventLoop* loop = nullptr;
  env::WorkerPool* workers = nullptr;
  env::FileSystem* files = nullptr;
  log::LogDirectory* directory = nullptr;
  PeerNetwork* network = nullptr;
  // Records the duration of syncs in nanoseconds. May be null.
  env::Histogram* sync_time = nullptr;
  // Seed for random election times. Use a new one for each node and start.
  uint64_t seed = 1;
  SnapshotPolicy snapshots = {};
  // Called with violated invariants in simulations; see invariant_watch.h.
  InvariantWatch::Broken on_broken = nullptr;
  // Called once, on the loop, if a leader lacks a committed entry. This node
  // then keeps its log and ignores all messages. If null, that fails a CHECK.
  std::function<void(const absl::Status&)> on_contradicted = nullptr;
};

// Recovers the log. Blocks.
absl::StatusOr<std::unique_ptr<MetadataQuorum>> OpenRaftQuorum(
    const RaftDeps& deps);

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_RAFT_QUORUM_H_
