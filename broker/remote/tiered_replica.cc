#include "broker/remote/tiered_replica.h"

#include <glog/logging.h>

#include <algorithm>

#include "broker/remote/chunk_uploader.h"
#include "broker/remote/chunk_witness.h"
#include "broker/remote/eviction_check.h"
#include "broker/remote/local_history.h"
#include "broker/remote/object_repair.h"
#include "broker/remote/replica_restart.h"
#include "broker/remote/replica_retention.h"
#include "proto/types/error_proto.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"

namespace barnabas::broker {

TieredReplica::TieredReplica(RemoteContext* context, Slots* slots,
                             const std::shared_ptr<Partition>& partition)
    : context_(context),
      slots_(slots),
      replica_(std::make_shared<ReplicaContext>(context, partition)),
      uploader_(std::make_shared<ChunkUploader>(replica_, &slots->uploads,
                                                slots->on_free)),
      witness_(std::make_shared<ChunkWitness>(replica_, &slots->checks)),
      recheck_(std::make_shared<EvictionCheck>(replica_, &slots->rechecks)),
      retention_(std::make_shared<ReplicaRetention>(replica_, recheck_)),
      restart_(std::make_shared<ReplicaRestart>(replica_)),
      backfill_(std::make_shared<LogBackfill>(replica_, &slots->backfills,
                                              slots->on_free)) {}

void TieredReplica::Stop() {
  partition()->tier().set_evicts(false);
  partition()->tier().Set({});
  uploader_->Stop();
  replica_->Stop();
}

void TieredReplica::Tick(const image::ClusterImage& image,
                         const config::Tiering& tiering, Offset needed) {
  CHECK(image.FindPartition(partition()->key()) != nullptr)
      << "the replica of a deleted partition is stopped";
  replica_->copy().Refresh(image);
  recheck_->Tick();
  retention_->Tick(image, tiering, needed);
  restart_->Tick(image);
  backfill_->Tick(image, tiering, retention_->evicted_end());
  uploader_->Tick(image, tiering);
}

void TieredReplica::Serve(const RemoteCall& call,
                          const config::Tiering& tiering,
                          const RemoteReply& reply) {
  if (call.has_manifest()) {
    RemoteAnswer answer;
    if (const auto manifest = replica_->copy().Find(call.manifest()))
      answer.set_manifest(remote::EncodeManifest(*manifest));
    return reply(answer);
  }
  if (call.has_witness()) return witness_->Serve(call, reply);
  const auto now = partition()->Serve(LeaderEpoch(call.leader_epoch()),
                                      ReadFrom::kAnyReplica);
  if (!now.ok()) return reply(now.status());
  if (call.has_beginning())
    return restart_->Serve(call.beginning(), *now, reply);
  if (call.has_history()) {
    return context_->RunOnWorker([partition = partition(), call,
                                  bytes = context_->sizes.block_bytes,
                                  end = context_->On(reply)] {
      end(ReadLocalHistory(*partition, call.history(), bytes));
    });
  }
  if (call.has_positions()) return ServePositions(call, *now, tiering, reply);
  const archive::Done done = [reply](const absl::Status& status) {
    status.ok() ? reply(RemoteAnswer()) : reply(status);
  };
  if (call.has_repair()) return Repair(call, done);
  if (call.has_expire()) return retention_->ConfirmExpiry(call, done);
  done(MalformedPeerMessage());
}

void TieredReplica::ServePositions(const RemoteCall& call,
                                   const Partition::Positions& now,
                                   const config::Tiering& tiering,
                                   const RemoteReply& reply) {
  uploader_->OnUrgent(std::min(Offset(call.urgent_end()), now.stable_end));
  RemoteAnswer answer;
  answer.set_evicts(partition()->tier().evicts());
  answer.set_backfills(!backfill_->MayLeaveStore(tiering));
  answer.set_stable_end(now.stable_end.value());
  answer.set_local_start(now.local_start.value());
  if (call.has_recheck()) {
    if (const auto end = recheck_->Serve(
            {Offset(call.recheck().begin()), Offset(call.recheck().end())}))
      answer.set_checked_end(end->value());
  }
  if (call.wants_refusal()) {
    if (const absl::Status usable = witness_->CheckAvailable(); !usable.ok())
      *answer.mutable_refusal() = ToProto(usable);
    // Each upload waits for this answer, so it reads no file.
    return reply(answer);
  }
  context_->RunOnWorker([answer, files = context_->files,
                         directory = replica_->copy().Directory(),
                         end = context_->On(reply)]() mutable {
    const auto clean_end =
        log::ReadOffsetFile(files, directory, log::kCleanEndFileName);
    if (!clean_end.ok()) return end(clean_end.status());
    answer.set_clean_end(clean_end->value_or(Offset(0)).value());
    end(answer);
  });
}

void TieredReplica::Repair(const RemoteCall& call, const archive::Done& done) {
  const auto view = replica_->ViewIn(context_->image());
  if (!view.ok()) return done(view.status());
  if (!slots_->uploads.HasFree())
    return done(BusyReplica("it uploads too many other chunks"));
  if (std::exchange(slots_->repairs, true))
    return done(BusyReplica("an earlier repair still runs"));
  slots_->uploads.Take();
  RepairObjects(context_, *view, {call.damaged().begin(), call.damaged().end()},
                [slots = slots_, done](const absl::Status& status) {
                  slots->uploads.Release();
                  slots->repairs = false;
                  done(status);
                });
}

}  // namespace barnabas::broker
