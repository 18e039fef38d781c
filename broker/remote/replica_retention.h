// ReplicaRetention: removes the old records of one tiered replica.
//
//   work      runs on        effect
//   eviction  every replica  removes uploaded segments from the disk
//   request   a follower     asks for an upload, because it lacks space
//   expiry    the leader     has a witness record expired chunks as a trim
//   removal   the leader     gives up the chunks when tiering is turned off
//
// Each kind of work has its own WorkSchedule, and none calls the store.
// Failures become findings. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_REPLICA_RETENTION_H_
#define BARNABAS_BROKER_REMOTE_REPLICA_RETENTION_H_

#include <array>
#include <memory>
#include <utility>

#include "broker/remote/eviction.h"
#include "broker/remote/eviction_check.h"
#include "broker/remote/replica_context.h"
#include "broker/remote/work_schedule.h"
#include "metadata/config/tiering.h"

namespace barnabas::broker {

class ReplicaRetention : public std::enable_shared_from_this<ReplicaRetention> {
 public:
  static constexpr absl::Duration kPause = absl::Seconds(1);
  static constexpr int64_t kEarlyEvictionPercent = 80;

  ReplicaRetention(std::shared_ptr<ReplicaContext> replica,
                   std::shared_ptr<EvictionCheck> check)
      : replica_(std::move(replica)), check_(std::move(check)) {}

  // Begins what is due. `image` must have the partition. It evicts nothing from
  // `needed` on.
  void Tick(const image::ClusterImage& image, const config::Tiering& tiering,
            Offset needed);
  // The records below it were evicted or have expired under the present
  // settings, so a backfill would only begin a cycle.
  Offset evicted_end() const { return evicted_end_; }
  // Answers an `expire` call. It trims only what has also expired here.
  void ConfirmExpiry(const RemoteCall& call, const archive::Done& done);

 private:
  WorkSchedule MakeSchedule() const {
    return WorkSchedule(context_->loop->clock(), {kPause, kPause}, kPause);
  }
  void BeginEviction(const image::PartitionState& state,
                     const config::Tiering& tiering, Offset needed);
  // Keeps the records whose chunks are damaged, or need a check first. It
  // returns an error in the first case.
  absl::Status ProtectLastCopy(Eviction* eviction);
  // Asks the leader to upload the closed segments of this follower. It repeats
  // that until they are in the store.
  void AskForUpload(const image::PartitionState& state);
  void BeginExpiry(const image::PartitionState& state);
  // Waits until all replicas have copied back what they can.
  void BeginRemoval(const image::PartitionState& state);
  // Trims the records below `evicted_end`, or else removes the manifest.
  void ProposeRemoval(LeaderEpoch epoch, int64_t evicted_end);
  void EndRemoval(const absl::Status& status);

  const std::shared_ptr<ReplicaContext> replica_;
  const std::shared_ptr<EvictionCheck> check_;
  RemoteContext* const context_ = replica_->context();
  const std::shared_ptr<Partition> partition_ = replica_->partition();

  WorkSchedule eviction_ = MakeSchedule();
  WorkSchedule request_ = MakeSchedule();
  WorkSchedule expiry_ = MakeSchedule();
  WorkSchedule removal_ = MakeSchedule();
  // The local limits and those of the topic, for which `evicted_end_` holds.
  std::array<int64_t, 4> limits_ = {};
  Offset evicted_end_{0};
  // Where the closed segments ended at the last AskForUpload.
  Offset sealed_end_{0};
  // The store had the records below `marked_end_` at the time `marked_at_`.
  Offset marked_end_{0};
  absl::Duration marked_at_ = -absl::InfiniteDuration();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REPLICA_RETENTION_H_
