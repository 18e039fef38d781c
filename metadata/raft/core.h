// Core: the Raft algorithm for one node, as a function of events.
//
// Events are messages, ticks, proposals and notices that data is durable. The
// core changes its state and collects Effects. It uses no clock, disk, network
// or thread and writes no logs. controller/quorum and tests/sim drive it:
//
//   core.Step(message);                // or any other event, also several
//   Effects effects = core.TakeEffects();
//   ...                                 // carry them out as described in
//   effects.h
//
// A new controller starts with an empty log and no voters. It waits until a
// leader that knows it (AddLearner) sends a snapshot or entries.
// In a new cluster, one such controller gets the first entry with Begin. It is
// elected with the votes of the other empty ones and sends the entry to them.
//
// Errors: NOT_CONTROLLER if this node does not lead, with the leader in the
// hint; OVERLOADED if too much is uncommitted; INVALID_REQUEST, with the
// reason, for a membership change that is not permitted now. Messages for
// another directory id, from an older term or in the wrong role are dropped or
// refused, and reported in Effects::facts.
//
// The core guarantees the invariants R1 to R17 of invariants.md. In debug
// builds and simulations, invariants.h checks them after every event, as far as
// a single node can.
#ifndef BARNABAS_METADATA_RAFT_CORE_H_
#define BARNABAS_METADATA_RAFT_CORE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "metadata/raft/effects.h"
#include "metadata/raft/messages.h"
#include "metadata/raft/options.h"
#include "metadata/raft/replica.h"
#include "metadata/raft/types.h"

namespace barnabas::raft {

// The persistent state that the driver read from disk.
struct RaftStartState {
  HardState hard;
  // Must outlive the core.
  const LogView* log = nullptr;
  // The voters in the snapshot or bootstrap entry, and the log entries that
  // change voters, oldest first.
  VoterSet snapshot_voters;
  std::vector<Entry> voter_entries;
  // An entry that was known to be committed. Ignored if the log lacks it.
  EntryId committed = {};
};

// The result of storing a piece of a snapshot.
struct SnapshotStored {
  ReplicaKey from;
  SnapshotId id;
  // 0 if the snapshot was damaged and must be sent again from the beginning.
  int64_t next_position = 0;
  // The snapshot is complete, valid and durable, and has replaced the log.
  bool installed = false;
  // Set if `installed`.
  VoterSet voters;
};

class Core {
 public:
  Core(const Options& options, const ReplicaKey& self,
       const RaftStartState& found);

  void Tick();
  void Step(const Message& message);
  // All effects up to this persist_id are durable.
  void Persisted(uint64_t persist_id);

  // Appends the bootstrap entry. The first leader commits it. Only one of
  // `voters` may get this call. NOTHING_TO_CHANGE unless the log is empty.
  absl::Status Begin(VoterSet voters, std::string payload);

  // Returns the index of the payload. It is committed when effects.commit
  // reaches the index in the same term.
  absl::StatusOr<LogIndex> Propose(std::vector<std::string> payloads);
  absl::StatusOr<LogIndex> AddVoter(const Voter& voter);
  absl::StatusOr<LogIndex> RemoveVoter(const ReplicaKey& key);
  // The leader sends entries to this replica, which has no vote. There is at
  // most one learner.
  absl::Status AddLearner(const ReplicaKey& key);
  absl::Status TransferLeadership(const ReplicaKey& successor);
  // The result is a ReadOutcome with the same number.
  absl::Status Read(uint64_t read);

  // The stream to a peer broke. `gone` means that its port refuses connections.
  void PeerLost(const ReplicaKey& peer, bool gone);
  void OnSnapshotStored(const SnapshotStored& stored);

  Effects TakeEffects();
  // Size of the proposals that are not committed.
  int64_t uncommitted_bytes() const { return uncommitted_bytes_; }
  const Replica& replica() const { return replica_; }

 private:
  absl::Status RequireLeader() const;
  absl::Status RequireRoom(const std::vector<std::string>& payloads) const;
  absl::Status RequireChangeable() const;
  absl::StatusOr<LogIndex> ChangeVoters(VoterSet voters);
  void Dispatch(const Message& message);
  // Compares the message's term with the own one, and returns whether to
  // process the message.
  bool AdmitTerm(const Message& message);
  void RefuseOld(const Message& message);

  void NoteUncommitted(LogIndex index, int64_t bytes);
  void ForgetCommitted();

  Replica replica_;
  // Index and size of the proposals that are not committed.
  std::deque<std::pair<LogIndex, int64_t>> uncommitted_;
  int64_t uncommitted_bytes_ = 0;
};

}  // namespace barnabas::raft

#endif  // BARNABAS_METADATA_RAFT_CORE_H_
