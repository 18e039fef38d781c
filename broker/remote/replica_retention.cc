#include "broker/remote/replica_retention.h"

#include <glog/logging.h>

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

absl::Status CheckNoTransactionHolds(Partition& partition) {
  const auto log = partition.Log();
  if (!log.ok()) return absl::OkStatus();
  const auto stable = (*log)->StableEnd(partition.high_watermark());
  if (!stable.held_by.has_value()) return absl::OkStatus();
  return MakeError(ErrorCode::kDiskFull,
                   absl::StrCat("the disk is full, and an open transaction "
                                "holds the records from offset ",
                                stable.end.value(), " on"),
                   "end the transaction: barnabas txn list --open, and "
                   "barnabas txn abort ID");
}

using PositionAnswers = std::map<BrokerId, RemoteAnswer>;

// Returns the offset from which all replicas have the records of the store.
absl::StatusOr<int64_t> FindCommonStart(const PositionAnswers& answers,
                                        Offset remote_end) {
  const auto start_of = [remote_end](const RemoteAnswer& answer) {
    return std::min(answer.local_start(), remote_end.value());
  };
  int64_t lowest = INT64_MAX;
  for (const auto& [broker, answer] : answers)
    lowest = std::min(lowest, start_of(answer));
  int64_t highest = 0;
  for (const auto& [broker, answer] : answers) {
    if (answer.evicts()) return NotYet("a replica still evicts");
    if (answer.backfills() ||
        (answer.has_backfills() && start_of(answer) > lowest)) {
      return MakeError(
          ErrorCode::kVersionMismatch,
          absl::StrCat("broker ", broker.value(),
                       " still copies records back to its disk"),
          "wait, and see the findings of that broker; to give up the records "
          "that no replica has, set the topic's local.retention.bytes to 0");
    }
    highest = std::max(highest, start_of(answer));
  }
  return highest;
}

}  // namespace

void ReplicaRetention::Tick(const image::ClusterImage& image,
                            const config::Tiering& tiering, Offset needed) {
  const image::PartitionState& state = *image.FindPartition(partition_->key());
  const PartitionSettings settings = partition_->settings();
  const std::array limits = {tiering.local_ms, tiering.local_bytes,
                             settings.retention_ms, settings.retention_bytes};
  if (std::exchange(limits_, limits) != limits) evicted_end_ = Offset(0);
  if (eviction_.TryBegin()) BeginEviction(state, tiering, needed);
  if (expiry_.TryBegin()) BeginExpiry(state);
  const bool removes = !tiering.enabled && state.leader == context_->self &&
                       !image.remote_store().read_only() &&
                       partition_->Serve(state.leader_epoch).ok();
  // A failed removal that is no longer wanted must end its finding.
  if ((removes || removal_.failures() > 0) && removal_.TryBegin())
    removes ? BeginRemoval(state) : EndRemoval(absl::OkStatus());
}

void ReplicaRetention::BeginEviction(const image::PartitionState& state,
                                     const config::Tiering& tiering,
                                     Offset needed) {
  absl::Status permitted;
  if (tiering.HasLocalRetention() && !context_->durable &&
      state.ReplicationFactor() > 1) {
    permitted = MakeError(
        ErrorCode::kInvalidNodeFile,
        absl::StrCat("the folder ", context_->url,
                     " may be less durable than the replicas"),
        "use a bucket, or set remote.durable: true in the node files");
  }
  const bool evicts = tiering.HasLocalRetention() && permitted.ok();
  partition_->tier().set_evicts(evicts);
  const Offset saved_end(context_->saved().RemoteOf(partition_->key()).end());
  // While tiering ends, the logs must come to begin at the same offset.
  Eviction eviction{tiering.enabled ? std::min(needed, saved_end) : Offset(0)};
  if (context_->clock->MayDeleteByAge()) eviction.now_ms = context_->WallMs();
  // A store that does not answer may also have lost the records.
  if (evicts && context_->MayWrite()) {
    eviction.local_ms = tiering.local_ms;
    eviction.local_bytes = tiering.local_bytes;
    if (tiering.local_ms >= 0 &&
        context_->Now() - marked_at_ >= absl::Milliseconds(tiering.local_ms)) {
      eviction.aged_end = std::exchange(marked_end_, eviction.limit);
      marked_at_ = context_->Now();
    }
    const DiskGuard::Facts disk = context_->disk == nullptr
                                      ? DiskGuard::Facts()
                                      : context_->disk->facts();
    eviction.disk_full = disk.full;
    if (disk.full || disk.free_bytes <
                         disk.total_bytes / 100 * (100 - kEarlyEvictionPercent))
      eviction.early_bytes = disk.full ? 1
                                       : std::min(context_->sizes.chunk_bytes,
                                                  disk.total_bytes / 50);
    if (disk.full && saved_end < partition_->remote().end)
      context_->save_with_spare_space();
    if (disk.full) permitted = CheckNoTransactionHolds(*partition_);
    if (eviction.early_bytes.has_value()) AskForUpload(state);
    permitted.Update(ProtectLastCopy(&eviction));
  }
  if (tiering.HasLocalRetention()) {
    eviction.on_evicted = context_->On(
        [this, self = shared_from_this(), limits = limits_](Offset end) {
          if (limits == limits_) evicted_end_ = end;
        });
  } else if (tiering.enabled) {
    // The first segments may have old timestamps, and follow newer chunks.
    evicted_end_ = partition_->RemoteExpiredEnd(replica_->copy().FirstPage());
    eviction.limit = std::min(eviction.limit, evicted_end_);
  }
  const auto done = context_->On([this, self = shared_from_this(), permitted,
                                  early = eviction.early_bytes.has_value()](
                                     const absl::Status& status) {
    eviction_.End(status, early ? kPause / 5 : kPause);
    // A log that is not open has a finding of its own.
    replica_->Note("eviction",
                   status.ok() || !partition_->Log().ok() ? permitted : status);
  });
  partition_->loop()->PostAlways(
      [partition = partition_, eviction, workers = context_->workers, done] {
        Evict(partition, eviction, workers, done);
      });
}

absl::Status ReplicaRetention::ProtectLastCopy(Eviction* eviction) {
  const auto log = partition_->Log();
  if (!log.ok()) {
    eviction->limit = Offset(0);
    return absl::OkStatus();
  }
  const Offset start =
      std::max((*log)->facts().log_start, partition_->remote().start);
  // On a full disk, producers would wait for the download.
  if (!eviction->disk_full) {
    eviction->checked_end = check_->Limit(start);
    eviction->on_unchecked = context_->On([check = check_, start](Offset end) {
      check->Request({start, end});
    });
  }
  const Offset endangered =
      context_->damage().FirstEndangered(partition_->key(), start);
  if (endangered >= eviction->limit) return absl::OkStatus();
  eviction->limit = endangered;
  return MakeError(
      ErrorCode::kCorruptRecord,
      absl::StrCat("the records from offset ", endangered.value(),
                   " on stay on the disk, because an object of the partition "
                   "is damaged"),
      "if the brokers cannot repair it, put it back or trim the topic; "
      "barnabas remote verify names the object and its offsets");
}

void ReplicaRetention::AskForUpload(const image::PartitionState& state) {
  const auto log = partition_->Log();
  if (!log.ok() || !state.HasLeader() || state.leader == context_->self ||
      !request_.TryBegin())
    return;
  // A busy leader uploads a newer segment by itself, in a whole chunk.
  const Offset end = std::exchange(sealed_end_, (*log)->facts().sealed_end);
  if (end <= std::max(partition_->remote().end, (*log)->facts().log_start))
    return request_.End(absl::OkStatus());
  RemoteCall call = replica_->CallFor(state.leader_epoch);
  call.set_positions(true);
  call.set_urgent_end(end.value());
  context_->Call(state.leader, call, 0,
                 [this, self = shared_from_this()](
                     const absl::StatusOr<RemoteAnswer>& answer) {
                   VLOG_IF(1, !answer.ok())
                       << "The request for an upload of " << partition_->key()
                       << " is repeated: " << answer.status().message();
                   request_.End(answer.status());
                 });
}

void ReplicaRetention::BeginExpiry(const image::PartitionState& state) {
  const auto skip = [this](const absl::Status& status) {
    expiry_.End(status, 2 * kPause);
    replica_->Note("retention", status);
  };
  const RemoteRange remote = partition_->remote();
  const bool leads = state.leader == context_->self && remote.HasRecords();
  const Offset end =
      leads ? partition_->RemoteExpiredEnd(replica_->copy().FirstPage())
            : Offset(0);
  if (end <= remote.start) return skip(absl::OkStatus());
  const absl::StatusOr<BrokerId> witness = replica_->ChooseWitness(state);
  if (!witness.ok()) return skip(witness.status());
  RemoteCall call = replica_->CallFor(state.leader_epoch);
  call.set_expire(end.value());
  context_->Call(*witness, call, 0,
                 [this, self = shared_from_this()](
                     const absl::StatusOr<RemoteAnswer>& answer) {
                   expiry_.End(answer.status());
                   replica_->Note("retention", answer.status());
                 });
}

void ReplicaRetention::ConfirmExpiry(const RemoteCall& call,
                                     const archive::Done& done) {
  const Offset end =
      std::min(Offset(call.expire()),
               partition_->RemoteExpiredEnd(replica_->copy().FirstPage()));
  if (end <= partition_->remote().start)
    return done(NotYet("the records have not expired here"));
  internal::v1::PartitionProposal proposal =
      replica_->ProposalFor(call.leader_epoch());
  proposal.set_log_start(end.value());
  context_->Propose(proposal, done);
}

void ReplicaRetention::BeginRemoval(const image::PartitionState& state) {
  const auto self = shared_from_this();
  const auto answers = std::make_shared<PositionAnswers>();
  const auto ask = [this, self, state, answers](size_t i,
                                                const archive::Done& done) {
    RemoteCall call = replica_->CallFor(state.leader_epoch);
    call.set_positions(true);
    context_->Call(
        state.replicas[i], call, 0,
        [=](const absl::StatusOr<RemoteAnswer>& answer) {
          if (answer.ok()) (*answers)[state.replicas[i]] = *answer;
          done(answer.ok() ? absl::OkStatus()
                           : WithHint(answer.status(),
                                      absl::StrCat("start broker ",
                                                   state.replicas[i].value(),
                                                   ", or move its replica")));
        });
  };
  // Without records in the store, no log has omitted any.
  const RemoteRange remote = partition_->remote();
  if (!remote.HasRecords()) return ProposeRemoval(state.leader_epoch, 0);
  // A replica that is away may have records that the others lack, or may lack
  // records that only the store could still give it.
  env::RunSteps(state.replicas.size(), state.replicas.size(), ask,
                [=](const absl::Status& status) {
                  if (!status.ok()) return self->EndRemoval(status);
                  const auto start = FindCommonStart(*answers, remote.end);
                  start.ok() ? self->ProposeRemoval(state.leader_epoch, *start)
                             : self->EndRemoval(start.status());
                });
}

void ReplicaRetention::ProposeRemoval(LeaderEpoch epoch, int64_t evicted_end) {
  // The user may have changed the settings back while the replicas answered.
  const image::ClusterImage image = context_->image();
  const TopicPartition& key = partition_->key();
  const image::PartitionState* const state = image.FindPartition(key);
  if (state == nullptr) return EndRemoval(absl::OkStatus());
  const config::Tiering tiering =
      config::TieringOf(image, *image.FindTopic(key.topic));
  if (tiering.enabled) return EndRemoval(absl::OkStatus());
  if (!tiering.deletes_on_disable) {
    return EndRemoval(MakeError(
        ErrorCode::kInvalidSetting, "the topic has records in the object store",
        "set remote.storage.enable=true, or delete these records with "
        "remote.log.delete.on.disable=true"));
  }
  const image::RemotePartition& remote = image.RemoteOf(key);
  internal::v1::PartitionProposal proposal =
      replica_->ProposalFor(epoch.value());
  if (const int64_t start = std::min(evicted_end, remote.end());
      start > state->log_start.value()) {
    proposal.set_log_start(start);
  } else {
    proposal.mutable_remote()->set_version(remote.version());
  }
  context_->Propose(proposal, std::bind_front(&ReplicaRetention::EndRemoval,
                                              shared_from_this()));
}

void ReplicaRetention::EndRemoval(const absl::Status& status) {
  removal_.End(status);
  replica_->Note("end of tiering", status);
}

}  // namespace barnabas::broker
