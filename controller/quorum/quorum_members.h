// QuorumMembers: describes the members of the quorum and prepares changes.
//
// A change is an entry like any other: the active controller proposes a
// VotersRecord, alone in its entry. `With` and `Without` return that record if
// the change is permitted now. At most one change is uncommitted, and a leader
// makes none before it has committed an entry of its own term (R14). All calls
// are on the loop.
//
// Errors: NOT_CONTROLLER if only the leader can do it; INVALID_REQUEST, with
// the reason, if the change is not possible.
#ifndef BARNABAS_CONTROLLER_QUORUM_QUORUM_MEMBERS_H_
#define BARNABAS_CONTROLLER_QUORUM_QUORUM_MEMBERS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "metadata/raft/types.h"

namespace barnabas::quorum {

struct MemberFacts {
  raft::Voter replica;
  bool votes = false;
  bool leads = false;
  // One above the last entry that it is known to have synced, if known.
  std::optional<LogIndex> log_end;
  std::optional<absl::Duration> silent;
};

class QuorumMembers {
 public:
  virtual ~QuorumMembers() = default;

  // Returns the members ordered by id.
  virtual std::vector<MemberFacts> Describe() const = 0;

  // Makes `bootstrap` (bootstrap.h) the first entry of an empty log. This
  // controller must be among its voters. NOTHING_TO_CHANGE for any other log.
  virtual absl::Status Begin(std::string bootstrap) = 0;

  // Makes the leader send entries to a controller without a vote. There is at
  // most one.
  virtual absl::Status Learn(const raft::Voter& learner) = 0;
  virtual bool CaughtUp(const raft::ReplicaKey& learner) const = 0;

  // Return the record with all voters after the change.
  virtual absl::StatusOr<internal::v1::VotersRecord> With(
      const raft::Voter& voter) const = 0;
  virtual absl::StatusOr<internal::v1::VotersRecord> Without(
      NodeId node) const = 0;

  // Asks a voter to start an election. Does not wait for the result.
  virtual absl::Status Transfer(NodeId successor) = 0;
  // The same with the voter that has most of the log. INVALID_REQUEST if this
  // is the only voter.
  virtual absl::Status TransferLeadership() = 0;
};

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_QUORUM_MEMBERS_H_
