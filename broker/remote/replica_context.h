// ReplicaContext: what the parts of one TieredReplica share.
//
// The callbacks of these parts keep it alive. It runs on the loop of the
// RemoteContext.
#ifndef BARNABAS_BROKER_REMOTE_REPLICA_CONTEXT_H_
#define BARNABAS_BROKER_REMOTE_REPLICA_CONTEXT_H_

#include <memory>

#include "broker/remote/manifest_copy.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

// Limits the chunks that a broker holds in memory for one kind of work.
class ChunkSlots {
 public:
  static constexpr int kCount = 4;

  bool HasFree() const { return used_ < kCount; }
  // A slot must be free.
  void Take();
  void Release();
  int used() const { return used_; }

 private:
  int used_ = 0;
};

// Returns the error for a call that the broker has no capacity for.
absl::Status BusyReplica(const char* why);

class ReplicaContext {
 public:
  ReplicaContext(RemoteContext* context,
                 const std::shared_ptr<Partition>& partition)
      : context_(context),
        partition_(partition),
        copy_(std::make_shared<ManifestCopy>(context, partition)) {}

  RemoteContext* context() const { return context_; }
  const std::shared_ptr<Partition>& partition() const { return partition_; }
  ManifestCopy& copy() { return *copy_; }

  // Sets or, with OK, removes the problem of "upload", "retention", "eviction",
  // "check before the eviction", "end of tiering", "copy" or "backfill".
  void Note(const char* work, const absl::Status& status);
  // Removes the problems of the replica, and ignores later ones.
  void Stop();
  bool stopped() const { return stopped_; }
  // Whether producers with acks=all wait for another in-sync replica.
  bool IsBelowMinimum(const image::PartitionState& state) const;

  RemoteCall CallFor(LeaderEpoch epoch) const;
  internal::v1::PartitionProposal ProposalFor(int32_t epoch) const;
  absl::StatusOr<remote::ReplicaView> ViewIn(const image::ClusterImage& image);
  // Chooses the replica that checks a decision of this leader. It chooses
  // `avoided` only if there is no other candidate.
  absl::StatusOr<BrokerId> ChooseWitness(const image::PartitionState& state,
                                         BrokerId avoided = kNoBroker);
  // Looks for the damage that has made an upload or a check fail.
  void VerifyLog(const absl::Status& error);

 private:
  RemoteContext* const context_;
  const std::shared_ptr<Partition> partition_;
  const std::shared_ptr<ManifestCopy> copy_;

  bool stopped_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REPLICA_CONTEXT_H_
