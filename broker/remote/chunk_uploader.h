// ChunkUploader: uploads the next chunk of a partition that this broker leads,
// and asks a witness to commit it.
//
//   state    event                                        next
//   idle     a chunk is due                               probing
//   probing  the witness cannot check a chunk             idle or kept
//            the kept proposal is still valid             asking
//            there is no valid proposal                   writing
//   writing  the objects are written                      asking
//            a write fails                                idle
//   asking   the manifest is committed                    idle
//            the witness has found wrong bytes            idle
//            any other failure                            kept
//   kept     the back-off has passed                      probing
//            the manifest or the leader epoch changes     idle
//
// A name is never written twice, because a late request could replace an object
// that was checked. Objects that are given up go to AbandonedUploads, so a
// lasting failure uses bounded space. Failures become findings. It runs on the
// loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_CHUNK_UPLOADER_H_
#define BARNABAS_BROKER_REMOTE_CHUNK_UPLOADER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/remote/abandoned_uploads.h"
#include "broker/remote/replica_context.h"
#include "broker/remote/work_schedule.h"
#include "metadata/config/tiering.h"

namespace barnabas::broker {

class ChunkUploader : public std::enable_shared_from_this<ChunkUploader> {
 public:
  static constexpr absl::Duration kChunkAgeMax = absl::Hours(1);
  static constexpr BackoffRange kBackoff{absl::Milliseconds(200),
                                         absl::Seconds(8)};

  // `on_free` is called when an upload has succeeded, so that the next one can
  // begin.
  ChunkUploader(std::shared_ptr<ReplicaContext> replica, ChunkSlots* slots,
                std::function<void()> on_free)
      : replica_(std::move(replica)),
        slots_(slots),
        on_free_(std::move(on_free)) {}

  // Begins an upload if one is due. `image` must have the partition.
  void Tick(const image::ClusterImage& image, const config::Tiering& tiering);
  // A follower waits for the upload of the records below `end`.
  void OnUrgent(Offset end);
  // Gives up a kept proposal, because the replica leaves this broker.
  void Stop();

  // How long an upload has been due.
  absl::Duration Lag() const {
    return context_->Now() - due_since_.value_or(context_->Now());
  }

 private:
  enum class State { kIdle, kProbing, kWriting, kAsking, kKept };

  // The input of one attempt.
  struct Attempt {
    remote::ReplicaView view;
    LeaderEpoch epoch;
    // The last recovery of the metadata.
    LogIndex recovered_at;
    bool witness_in_sync = false;
  };
  // Objects that were sent to the store, and are not known to be committed.
  struct Upload {
    LeaderEpoch epoch;
    LogIndex recovered_at;
    std::vector<std::string> names = {};
    remote::Uploads::Outcome written = {};
    // A witness may have proposed the manifest to the controllers.
    bool in_doubt = false;
  };

  void Transition(State from, State to);
  // Ends a kept proposal whose fate `image` shows.
  void Reconcile(const image::ClusterImage& image);
  bool IsChunkDue(const remote::ReplicaView& view);
  absl::Status Begin(const image::ClusterImage& image,
                     const config::Tiering& tiering);
  void Probe(const Attempt& attempt);
  void OnProbed(Attempt attempt, const absl::StatusOr<RemoteAnswer>& answer);
  // Returns true if the witness could not confirm the kept proposal.
  bool IsOutdated(const remote::ReplicaView& view) const;
  void WriteOrAsk(const Attempt& attempt);
  void OnWritten(const absl::StatusOr<remote::Uploads::Outcome>& written);
  void AskWitness();
  void OnWitnessed(const absl::StatusOr<RemoteAnswer>& answer);
  void AwaitCommit();
  // Gives up the upload, if there is one.
  void Abandon();
  // Ends the attempt. `delay` replaces the usual back-off.
  void End(const absl::Status& status,
           std::optional<absl::Duration> delay = std::nullopt);
  void AskCleanEnds();

  const std::shared_ptr<ReplicaContext> replica_;
  RemoteContext* const context_ = replica_->context();
  const std::shared_ptr<Partition> partition_ = replica_->partition();
  ChunkSlots* const slots_;
  const std::function<void()> on_free_;

  State state_ = State::kIdle;
  WorkSchedule schedule_{context_->loop->clock(), kBackoff};
  bool leads_ = false;
  // Whether the last call of Begin has failed.
  bool could_not_begin_ = false;
  // The witness of the present or the last attempt.
  BrokerId witness_ = kNoBroker;
  std::optional<Upload> upload_;
  // Each commit replaces it.
  std::optional<AbandonedUploads> abandoned_;
  // Why the last upload was not committed.
  absl::Status failure_;
  // The uploads with wrong bytes since the last commit.
  int rejections_ = 0;

  Offset urgent_end_{0};
  // The time since which stable records wait for a chunk.
  std::optional<absl::Duration> waiting_since_;
  std::optional<absl::Duration> due_since_;
  // The log was too short for a chunk when its stable records ended here.
  Offset measured_end_;
  // The topic was once compacted below this offset. Replicas differ there, so
  // the leader checks its own chunks.
  Offset clean_end_{0};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_CHUNK_UPLOADER_H_
