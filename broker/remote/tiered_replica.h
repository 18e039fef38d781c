// TieredReplica: the work of one replica with chunks.
//
// As the leader, it uploads the next chunk and asks a witness to commit it. It
// also asks the witness to record expired chunks as a trim, which needs no
// store. Every replica evicts by itself. It runs on the loop of the context,
// and repeats what fails.
#ifndef BARNABAS_BROKER_REMOTE_TIERED_REPLICA_H_
#define BARNABAS_BROKER_REMOTE_TIERED_REPLICA_H_

#include <memory>
#include <optional>
#include <string>

#include "broker/remote/manifest_copy.h"
#include "broker/remote/remote_context.h"
#include "metadata/config/tiering.h"

namespace barnabas::broker {

class TieredReplica : public std::enable_shared_from_this<TieredReplica> {
 public:
  // For the uploads of a broker, and for its checks. Each holds one chunk in
  // memory.
  static constexpr int kChunksAtOnce = 4;
  static constexpr absl::Duration kChunkAgeMax = absl::Hours(1);
  static constexpr absl::Duration kPause = absl::Seconds(1);
  static constexpr int64_t kEarlyEvictionPercent = 80;

  // The replicas of a broker share it.
  struct Slots {
    int uploads = 0;
    int checks = 0;
    // A repair may outlast its call. Only one runs, so that new chunks keep
    // their slots.
    bool repairs = false;
    // Called when an upload has succeeded, so that the next one can begin.
    std::function<void()> on_free;
  };

  TieredReplica(RemoteContext* context, Slots* slots,
                const std::shared_ptr<Partition>& partition)
      : context_(context),
        slots_(slots),
        partition_(partition),
        copy_(std::make_shared<ManifestCopy>(context, partition)) {}

  const std::shared_ptr<Partition>& partition() const { return partition_; }
  // Begins what is due. `image` has the partition. It evicts nothing from
  // `needed` on.
  void Tick(const image::ClusterImage& image, const config::Tiering& tiering,
            Offset needed);
  // Answers one of the calls for a partition.
  void Serve(const RemoteCall& call, const RemoteReply& reply);
  // Removes its problems.
  void Stop();
  // How long an upload has been due.
  absl::Duration Lag() const {
    return context_->Now() - due_since_.value_or(context_->Now());
  }

 private:
  void Note(const char* work, const absl::Status& status);
  RemoteCall CallFor(LeaderEpoch epoch) const;
  internal::v1::PartitionProposal ProposalFor(int32_t epoch) const;
  absl::StatusOr<remote::ReplicaView> ViewIn(const image::ClusterImage& image);
  absl::StatusOr<BrokerId> ChooseWitness(const image::PartitionState& state);

  void BeginEviction(const image::PartitionState& state,
                     const config::Tiering& tiering, Offset needed);
  // Asks the leader to upload the closed segments of this follower. It repeats
  // that until they are in the store.
  void AskForUpload(const image::PartitionState& state);
  void BeginExpiry(const image::PartitionState& state);
  // Trims what some replica has evicted, and then removes the manifest.
  void BeginRemoval(const image::ClusterImage& image);
  bool IsChunkDue(const remote::ReplicaView& view);
  absl::Status BeginUpload(const image::ClusterImage& image,
                           const config::Tiering& tiering);
  void Write(const remote::ReplicaView& view, BrokerId witness,
             LeaderEpoch epoch);
  void AskWitness(BrokerId witness, LeaderEpoch epoch,
                  const remote::Uploads::Outcome& written);
  void EndUpload(const absl::Status& status);
  void AskCleanEnds();
  void Repair(const archive::Done& done);
  void Witness(const RemoteCall& call, const archive::Done& done);
  void Commit(int32_t epoch, LogIndex previous,
              const remote::Uploads::Outcome& checked,
              const archive::Done& done);
  // Looks for the damage that has made an upload or a check fail.
  void VerifyLog(const absl::Status& error);

  RemoteContext* const context_;
  Slots* const slots_;
  const std::shared_ptr<Partition> partition_;
  const std::shared_ptr<ManifestCopy> copy_;

  // When each kind of work may begin again. It is infinite while it runs.
  absl::Duration upload_at_;
  absl::Duration expire_at_;
  absl::Duration evict_at_;
  absl::Duration ask_at_;
  // Where the closed segments ended at the last AskForUpload.
  Offset sealed_end_{0};
  // A follower waits for the upload of the records below this offset.
  Offset urgent_end_{0};
  // Since when stable records wait for a chunk, and since when that is due.
  std::optional<absl::Duration> waiting_since_;
  std::optional<absl::Duration> due_since_;
  // The log was too short for a chunk when its stable records ended here.
  Offset measured_end_;
  // The store had the records below this offset at that time.
  Offset marked_end_{0};
  absl::Duration marked_at_ = -absl::InfiniteDuration();
  // The topic was once compacted below this offset. Replicas differ there, so
  // the leader checks its own chunks.
  Offset clean_end_{0};
  int failures_ = 0;
  bool stopped_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_TIERED_REPLICA_H_
