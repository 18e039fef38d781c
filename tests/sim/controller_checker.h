// ControllerChecker: checks invariants across all simulated controllers.
//
// It records who led each term, which entry was committed at each offset, the
// resulting images, and the registered broker epochs, over all restarts.
// invariants.md defines the names of the invariants. broken() returns the
// first violation.
#ifndef BARNABAS_TESTS_SIM_CONTROLLER_CHECKER_H_
#define BARNABAS_TESTS_SIM_CONTROLLER_CHECKER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/service/active_driver.h"
#include "metadata/image/cluster_image.h"
#include "metadata/raft/messages.h"

namespace barnabas::sim {

// Returns a hash of the complete image.
uint64_t HashOf(const image::ClusterImage& image);

class ControllerChecker {
 public:
  // R1: two nodes never lead the same term. R11: neither do two runs of one
  // node.
  void OnLeading(NodeId node, int64_t life, Term term);
  // R2: one vote per term, also across restarts.
  void OnSend(const raft::Message& message);
  // R2, R3: after a restart, the disk contains the term and vote that the node
  // had sent.
  void OnFound(const raft::ReplicaKey& node, const raft::HardState& hard);
  // The node gets another disk, and may have forgotten its terms and votes.
  void OnRestored(const raft::ReplicaKey& node);
  // R10, R12, R13 and the invariants of images (C1 to C5, C7).
  void OnCommitted(NodeId node, const controller::CommittedStep& step);
  // R10: a node that stops because of an error other than one of its disk.
  void OnGivenUp(NodeId node, const absl::Status& status);
  // R19: brokers receive exactly the committed entries.
  void OnFollowed(BrokerId broker, const active::Committed& entry,
                  const image::ClusterImage& after);
  void OnFollowedSnapshot(BrokerId broker, const image::ClusterImage& image);
  // C8: a broker that may stop leads no partition.
  void OnMayStop(BrokerId broker, const image::ClusterImage& image);
  // The broker with this incarnation id has proof of a clean stop (C3).
  void OnCleanStart(const std::string& incarnation) {
    clean_starts_.insert(incarnation);
  }
  // C1: each incarnation of a broker has one epoch, and epochs increase.
  void OnRegistered(BrokerId broker, uint64_t incarnation, BrokerEpoch epoch);

  void Break(const std::string& what);
  const std::string& broken() const { return broken_; }
  int64_t commits() const { return static_cast<int64_t>(entries_.size()); }
  int64_t terms() const { return static_cast<int64_t>(leaders_.size()); }
  // Changes of partition leaders between in-sync replicas, counted on each
  // node.
  int64_t moves() const { return moves_; }
  // Leaders that were eligible and not in sync, counted on each node.
  int64_t eligible_leaders() const { return eligible_leaders_; }
  uint64_t fingerprint() const { return fingerprint_; }

 private:
  void NoteVote(Term term, const raft::ReplicaKey& voter,
                const raft::ReplicaKey& candidate);
  // `who` contains R10 or R19 and the owner of the image.
  void CheckState(const std::string& who, const image::ClusterImage& image);
  void CheckEntry(const std::string& who, LogIndex offset, Term term,
                  uint64_t hash);
  void CheckRecords(const controller::CommittedStep& step);
  void CheckLeader(const controller::CommittedStep& step,
                   const internal::v1::PartitionChangeRecord& change);

  std::map<Term, std::pair<NodeId, int64_t>> leaders_;
  std::map<raft::ReplicaKey, Term> spoken_;
  std::map<std::pair<Term, raft::ReplicaKey>, raft::ReplicaKey> votes_;
  std::map<LogIndex, std::pair<Term, uint64_t>> entries_;
  std::map<LogIndex, uint64_t> images_;
  // Ids of all topics, with the entry that created them.
  std::map<std::string, LogIndex> topic_ids_;
  // Incarnation and epoch of the latest registration of each broker.
  std::map<BrokerId, std::pair<uint64_t, BrokerEpoch>> registered_;
  std::set<std::string> clean_starts_;
  std::string broken_;
  int64_t moves_ = 0;
  int64_t eligible_leaders_ = 0;
  uint64_t fingerprint_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_CONTROLLER_CHECKER_H_
