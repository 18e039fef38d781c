// TieredReplica: the work of one replica with chunks.
//
// It owns the parts that upload, check, evict, restart and backfill, and
// answers the calls of other brokers for its partition. It runs on the loop of
// the context. Work that is in progress may outlive it.
#ifndef BARNABAS_BROKER_REMOTE_TIERED_REPLICA_H_
#define BARNABAS_BROKER_REMOTE_TIERED_REPLICA_H_

#include <functional>
#include <memory>

#include "broker/remote/log_backfill.h"
#include "broker/remote/replica_context.h"
#include "metadata/config/tiering.h"

namespace barnabas::broker {

class ChunkUploader;
class ChunkWitness;
class EvictionCheck;
class ReplicaRestart;
class ReplicaRetention;

class TieredReplica {
 public:
  static constexpr int kChunksAtOnce = ChunkSlots::kCount;

  // The replicas of a broker share it.
  struct Slots {
    ChunkSlots uploads = {};
    ChunkSlots checks = {};
    ChunkSlots rechecks = {};
    BackfillLimits backfills = {};
    // A repair may outlast its call. Only one runs, so that new chunks keep
    // their slots.
    bool repairs = false;
    // Called when an upload or a backfill step has succeeded, so that the next
    // one can begin.
    std::function<void()> on_free;
  };

  TieredReplica(RemoteContext* context, Slots* slots,
                const std::shared_ptr<Partition>& partition);

  const std::shared_ptr<Partition>& partition() const {
    return replica_->partition();
  }
  const ChunkUploader& uploader() const { return *uploader_; }
  const LogBackfill& backfill() const { return *backfill_; }

  // Begins what is due. `image` must have the partition. It evicts nothing from
  // `needed` on.
  void Tick(const image::ClusterImage& image, const config::Tiering& tiering,
            Offset needed);
  // Answers one of the calls for a partition.
  void Serve(const RemoteCall& call, const config::Tiering& tiering,
             const RemoteReply& reply);
  // Removes its problems.
  void Stop();

 private:
  void ServePositions(const RemoteCall& call, const Partition::Positions& now,
                      const config::Tiering& tiering, const RemoteReply& reply);
  void Repair(const RemoteCall& call, const archive::Done& done);

  RemoteContext* const context_;
  Slots* const slots_;

  const std::shared_ptr<ReplicaContext> replica_;
  const std::shared_ptr<ChunkUploader> uploader_;
  const std::shared_ptr<ChunkWitness> witness_;
  const std::shared_ptr<EvictionCheck> recheck_;
  const std::shared_ptr<ReplicaRetention> retention_;
  const std::shared_ptr<ReplicaRestart> restart_;
  const std::shared_ptr<LogBackfill> backfill_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_TIERED_REPLICA_H_
