// ReplicaComparison: compares the batches of the replicas of one partition.
//
// The caller adds the results of CheckReplica, always for the replica that Next
// names, so that only one response of each replica is in memory.
//
// Batches of two replicas that have an offset in common must have the same
// offsets and leader epoch, and the same checksum unless compaction has changed
// one. A batch that a replica lacks is no difference, because replicas trim and
// compact at different times, and each broker has checked that its log has no
// other gaps. Segments play no part.
//
// A replica differs if its batch is not that of most replicas. In a tie, both
// sides differ.
#ifndef BARNABAS_TOOLS_CLI_PARTITION_REPLICA_COMPARISON_H_
#define BARNABAS_TOOLS_CLI_PARTITION_REPLICA_COMPARISON_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "barnabas/v1/topic_admin.pb.h"

namespace barnabas::cli {

class ReplicaComparison {
 public:
  struct Replica {
    // The offset at which its check continues.
    int64_t next = 0;
    bool finished = false;
    // Batches that were compared with those of another replica.
    int64_t compared = 0;
    // Its first difference, with the index of a replica that it differs from.
    std::string difference;
    size_t differs_from = 0;
    // Batches that other replicas have not reached yet.
    std::deque<v1::BatchSummary> waiting;
  };

  explicit ReplicaComparison(size_t replicas) : replicas_(replicas) {}

  // Returns the replica to read next, or nullopt if all are finished.
  std::optional<size_t> Next() const;
  // `last` says that the replica will add nothing more.
  void Add(size_t replica, const v1::CheckReplicaResponse& response, bool last);

  const Replica& replica(size_t index) const { return replicas_[index]; }

 private:
  // Compares and removes the waiting batches with the lowest offsets. Returns
  // false if there are none, or if a replica has not reached them.
  bool CompareFirst();

  std::vector<Replica> replicas_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_PARTITION_REPLICA_COMPARISON_H_
