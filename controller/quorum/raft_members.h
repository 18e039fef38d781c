// RaftMembers: the implementation of QuorumMembers with the Raft core.
//
// It also converts a proposed VotersRecord to the change of one voter that the
// core supports.
#ifndef BARNABAS_CONTROLLER_QUORUM_RAFT_MEMBERS_H_
#define BARNABAS_CONTROLLER_QUORUM_RAFT_MEMBERS_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "controller/quorum/quorum_members.h"
#include "metadata/raft/core.h"

namespace barnabas::quorum {

class RaftMembers final : public QuorumMembers {
 public:
  // Both must outlive this object. `settle` carries out the effects of the
  // core.
  RaftMembers(raft::Core* core, std::function<void()> settle);

  std::vector<MemberFacts> Describe() const override;
  absl::Status Begin(std::string bootstrap) override;
  absl::Status Learn(const raft::Voter& learner) override;
  bool CaughtUp(const raft::ReplicaKey& learner) const override;
  absl::StatusOr<internal::v1::VotersRecord> With(
      const raft::Voter& voter) const override;
  absl::StatusOr<internal::v1::VotersRecord> Without(
      NodeId node) const override;
  absl::Status Transfer(NodeId successor) override;
  absl::Status TransferLeadership() override;

  // Proposes the change to `voters`. `value` contains the bytes of its entry.
  absl::StatusOr<LogIndex> Propose(const raft::VoterSet& voters,
                                   const std::string& value);
  // Returns the nodes to stay connected with, if they have changed: the voters,
  // the learner, and a voter being removed.
  std::optional<std::vector<raft::Voter>> TakeNewPeers();

 private:
  std::vector<raft::Voter> Peers() const;
  const raft::Replica& replica() const { return core_->replica(); }
  const raft::VoterSet& voters() const {
    return replica().membership.current();
  }
  absl::Status RequireChangeable() const;
  MemberFacts FactsOf(const raft::Voter& replica, bool votes) const;

  raft::Core* const core_;
  const std::function<void()> settle_;

  // The learner, and the last removed voter, which must still learn of its
  // removal. Used while this node leads.
  std::optional<raft::Voter> learner_;
  std::optional<raft::Voter> leaving_;
  // The last result of TakeNewPeers.
  std::optional<std::vector<raft::Voter>> peers_;
};

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_RAFT_MEMBERS_H_
