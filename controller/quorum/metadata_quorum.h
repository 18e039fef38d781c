// MetadataQuorum: replicates the metadata log among the controllers.
//
// It takes entries from the active controller, makes them durable on a
// majority, delivers committed entries in order, and reports who leads. The
// code above does not depend on the number of voters. Entries and snapshots are
// opaque bytes. The first proposal of the active controller in a term is its
// LeaderRecord. The entry at offset 0 is the bootstrap record.
//
// Threads: Start, Propose and all events run on the loop. Read, committed_end
// and facts are thread-safe. Call Close after the loop has stopped.
//
// Errors: a refused proposal is followed by OnFollowing. It fails with
// NOT_CONTROLLER (the term is over, or the offset is not the next one),
// OVERLOADED (too much uncommitted data), LIMIT_EXCEEDED (entry too large),
// DISK_FULL or STORAGE_ERROR. After OnFailed nothing is committed any more and
// the process must end; proposals may or may not exist after a restart.
//
// Committed entries never change and are delivered in order, each once since
// the start or the last snapshot (R10, R12). Terms increase (R4). Nothing is
// committed before a majority has synced it (R8). OnLeading follows all entries
// that were committed before it.
#ifndef BARNABAS_CONTROLLER_QUORUM_METADATA_QUORUM_H_
#define BARNABAS_CONTROLLER_QUORUM_METADATA_QUORUM_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"
#include "proto/types/offsets.h"
#include "proto/types/units.h"

namespace barnabas::quorum {

// Size limits of one entry, and of all uncommitted entries.
inline constexpr int64_t kEntryBytesMax = kMetadataEntryBytesMax;
inline constexpr int64_t kUncommittedBytesMax = 3 * kEntryBytesMax;

struct QuorumEntry {
  LogIndex offset;
  Term term;
  // A serialized internal.v1.MetadataEntry.
  std::string value;
};

class QuorumMembers;

class QuorumEvents {
 public:
  virtual ~QuorumEvents() = default;

  // Replaces the owner's state. Called first at the start, and when entries
  // that were not delivered exist only in a snapshot.
  virtual void OnSnapshot(LogIndex index, const std::string& payload) = 0;
  // Returns the state after the last delivered entry. Any thread may encode it.
  virtual absl::AnyInvocable<std::string()> CaptureSnapshot() = 0;
  virtual void OnCommitted(const QuorumEntry& entry) = 0;
  // This node leads `term` and may propose. Its next entry gets the offset
  // `log_end`. Earlier entries may still be uncommitted.
  virtual void OnLeading(Term term, LogIndex log_end) = 0;
  // This node does not lead. The result of its proposals that were not reported
  // as committed is unknown.
  virtual void OnFollowing(Term term, std::optional<NodeId> leader) = 0;
  virtual void OnFailed(const absl::Status& status) = 0;
};

struct QuorumFacts {
  Term term;
  std::optional<NodeId> leader;
  LogIndex committed_end;
  // The term of the last committed entry.
  Term committed_term;
  LogIndex log_end;
  int64_t uncommitted_bytes = 0;
  // Elections started by this node since its start.
  int64_t elections = 0;
};

class MetadataQuorum {
 public:
  virtual ~MetadataQuorum() = default;

  // Starts the quorum. Events follow on the loop. Call once.
  virtual void Start(QuorumEvents* events) = 0;

  // Appends the entry at `offset` in `term`, or fails.
  virtual absl::Status Propose(LogIndex offset, Term term,
                               std::string value) = 0;

  // Returns committed entries from `from` on: at least one if there is one, and
  // further ones up to `bytes_max` bytes. OFFSET_OUT_OF_RANGE beyond the end,
  // and below log_start(), where only a snapshot exists.
  virtual absl::StatusOr<std::vector<QuorumEntry>> Read(
      LogIndex from, int64_t bytes_max) const = 0;
  // Returns some entries of [from, end), also if they are not committed.
  // Thread-safe.
  virtual absl::StatusOr<std::vector<QuorumEntry>> ReadWritten(
      LogIndex from, LogIndex end) const = 0;
  // Another voter has committed the entry at `index`. While it repeats this and
  // the own log is shorter, this node starts no election: it could win only
  // with the vote of a controller that has lost entries. Call on the loop.
  virtual void OnCommittedElsewhere(LogIndex index) = 0;
  // `leader` has another entry at the committed `index`. Unless this node
  // leads, it keeps its log and ignores all further messages. Call on the loop.
  virtual void Withdraw(NodeId leader, LogIndex index) = 0;
  // The first entry that is still in the log. Increases after snapshots.
  virtual LogIndex log_start() const = 0;
  // One above the last committed entry.
  LogIndex committed_end() const { return facts().committed_end; }
  // Starts a linearizable read (R18). When a majority has confirmed that this
  // node leads, `done` gets the index up to which entries must be applied
  // before the read is answered. NOT_CONTROLLER if the node does not lead. Call
  // on the loop.
  using ReadDone = absl::AnyInvocable<void(absl::StatusOr<LogIndex>)>;
  virtual void ConfirmRead(ReadDone done) = 0;
  virtual QuorumFacts facts() const = 0;
  // The members of the quorum. Call on the loop after Start.
  virtual QuorumMembers* members() = 0;

  // Flushes and closes the log. Call after loop and workers have stopped.
  virtual absl::Status Close() = 0;
};

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_METADATA_QUORUM_H_
