#include "broker/remote/tiered_replica.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/remote/eviction.h"
#include "broker/remote/object_repair.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"

namespace barnabas::broker {
namespace {

absl::Status BusyReplica(const char* why) {
  return MakeError(ErrorCode::kVersionMismatch, why, "try again later");
}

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

}  // namespace

void TieredReplica::Note(const char* work, const absl::Status& status) {
  context_->Note(
      absl::StrCat("the ", work, " of ", partition_->topic(), ":",
                   partition_->key().partition.value(), " is delayed"),
      stopped_ ? absl::OkStatus() : status);
}

void TieredReplica::Stop() {
  stopped_ = true;
  partition_->tier().set_evicts(false);
  partition_->tier().Set({});
  for (const char* work : {"upload", "retention", "eviction"})
    Note(work, absl::OkStatus());
}

RemoteCall TieredReplica::CallFor(LeaderEpoch epoch) const {
  RemoteCall call;
  call.set_partition(partition_->key().ToString());
  call.set_leader_epoch(epoch.value());
  return call;
}

internal::v1::PartitionProposal TieredReplica::ProposalFor(
    int32_t epoch) const {
  internal::v1::PartitionProposal proposal;
  proposal.set_topic_id(partition_->key().topic.ToString());
  proposal.set_partition(partition_->key().partition.value());
  proposal.set_leader_epoch(epoch);
  return proposal;
}

absl::StatusOr<remote::ReplicaView> TieredReplica::ViewIn(
    const image::ClusterImage& image) {
  const image::PartitionState* const state =
      image.FindPartition(partition_->key());
  if (state == nullptr) return NotYet("the topic was deleted");
  ASSIGN_OR_RETURN(const auto now, partition_->Serve(state->leader_epoch,
                                                     ReadFrom::kAnyReplica));
  ASSIGN_OR_RETURN(auto log, partition_->Log());
  const ManifestCopy::Shared manifest = copy_->Refresh(image);
  if (manifest == nullptr)
    return NotYet("the committed manifest is not loaded");
  const image::RemotePartition& remote = image.RemoteOf(partition_->key());
  // Only a recorded trim drops chunks.
  const Offset start = std::max(manifest->start, state->log_start);
  return remote::ReplicaView{
      std::move(log),
      start < manifest->end ? start : std::max(start, now.log_start),
      now.high_watermark,
      kDayMs,
      manifest,
      remote::ObjectRef::Decode(remote.manifest()),
      LogIndex(remote.version()),
      image.version()};
}

absl::StatusOr<BrokerId> TieredReplica::ChooseWitness(
    const image::PartitionState& state) {
  if (state.replicas.size() - state.adding.size() <= 1) return context_->self;
  std::vector<BrokerId> followers = state.isr;
  std::erase(followers, context_->self);
  if (followers.empty()) {
    // Followers with full disks get space only after an upload.
    followers = UnfencedBrokers(context_->image());
    std::erase_if(followers, [&](BrokerId id) {
      return id == context_->self ||
             std::count(state.replicas.begin(), state.replicas.end(), id) == 0;
    });
  }
  if (followers.empty()) return NotYet("no follower can check it");
  return followers[context_->Draw() % followers.size()];
}

void TieredReplica::Tick(const image::ClusterImage& image,
                         const config::Tiering& tiering, Offset needed) {
  copy_->Refresh(image);
  const image::PartitionState& state = *image.FindPartition(partition_->key());
  const absl::Duration now = context_->Now();
  if (now >= evict_at_) BeginEviction(state, tiering, needed);
  if (now >= expire_at_) BeginExpiry(state);
  if (now < upload_at_) return;
  if (state.leader != context_->self ||
      !partition_->Serve(state.leader_epoch).ok() ||
      image.remote_store().read_only()) {
    upload_at_ = now + kPause;
    due_since_.reset();
    return Note("upload", absl::OkStatus());
  }
  if (!tiering.enabled) return BeginRemoval(image);
  const absl::Status begun = BeginUpload(image, tiering);
  if (!begun.ok() || !due_since_.has_value()) Note("upload", begun);
}

void TieredReplica::BeginEviction(const image::PartitionState& state,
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
  Eviction eviction{std::min(needed, saved_end)};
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
  }
  evict_at_ = absl::InfiniteDuration();
  const auto done = context_->On(
      [this, self = shared_from_this(), permitted,
       early = eviction.early_bytes.has_value()](const absl::Status& status) {
        evict_at_ = context_->Now() + (early ? kPause / 5 : kPause);
        // A log that is not open has a finding of its own.
        Note("eviction",
             status.ok() || !partition_->Log().ok() ? permitted : status);
      });
  partition_->loop()->PostAlways(
      [partition = partition_, eviction, workers = context_->workers, done] {
        Evict(partition, eviction, workers, done);
      });
}

void TieredReplica::AskForUpload(const image::PartitionState& state) {
  const auto log = partition_->Log();
  if (!log.ok() || !state.HasLeader() || state.leader == context_->self ||
      context_->Now() < ask_at_)
    return;
  ask_at_ = context_->Now() + kPause;
  // A busy leader uploads a newer segment by itself, in a whole chunk.
  const Offset end = std::exchange(sealed_end_, (*log)->facts().sealed_end);
  if (end <= std::max(partition_->remote().end, (*log)->facts().log_start))
    return;
  RemoteCall call = CallFor(state.leader_epoch);
  call.set_positions(true);
  call.set_urgent_end(end.value());
  ask_at_ = absl::InfiniteDuration();
  context_->Call(state.leader, call, 0,
                 [this, self = shared_from_this()](
                     const absl::StatusOr<RemoteAnswer>& answer) {
                   VLOG_IF(1, !answer.ok())
                       << "The request for an upload of " << partition_->key()
                       << " is repeated: " << answer.status().message();
                   ask_at_ = context_->Now() + kPause;
                 });
}

void TieredReplica::BeginExpiry(const image::PartitionState& state) {
  expire_at_ = context_->Now() + 2 * kPause;
  const RemoteRange remote = partition_->remote();
  const bool leads = state.leader == context_->self && remote.HasRecords();
  const Offset end =
      leads ? partition_->RemoteExpiredEnd(copy_->FirstPage()) : Offset(0);
  if (end <= remote.start) return Note("retention", absl::OkStatus());
  const absl::StatusOr<BrokerId> witness = ChooseWitness(state);
  if (!witness.ok()) return Note("retention", witness.status());
  RemoteCall call = CallFor(state.leader_epoch);
  call.set_expire(end.value());
  expire_at_ = absl::InfiniteDuration();
  context_->Call(*witness, call, 0,
                 [this, self = shared_from_this()](
                     const absl::StatusOr<RemoteAnswer>& answer) {
                   expire_at_ = context_->Now() + kPause;
                   Note("retention", answer.status());
                 });
}

void TieredReplica::BeginRemoval(const image::ClusterImage& image) {
  const image::PartitionState& state = *image.FindPartition(partition_->key());
  const image::RemotePartition& remote = image.RemoteOf(partition_->key());
  upload_at_ = absl::InfiniteDuration();
  const auto self = shared_from_this();
  const auto evicted = std::make_shared<int64_t>(0);
  const auto ask = [this, self, state, evicted](size_t i,
                                                const archive::Done& done) {
    RemoteCall call = CallFor(state.leader_epoch);
    call.set_positions(true);
    context_->Call(state.isr[i], call, 0,
                   [=](const absl::StatusOr<RemoteAnswer>& answer) {
                     if (answer.ok() && answer->evicts())
                       return done(NotYet("a replica still evicts"));
                     if (answer.ok())
                       *evicted = std::max(*evicted, answer->local_start());
                     done(answer.status());
                   });
  };
  const auto end = [this, self](const absl::Status& status) {
    upload_at_ = context_->Now() + kPause;
    Note("upload", WithContext(status, "tiering is being turned off"));
  };
  archive::RunSteps(
      state.isr.size(), state.isr.size(), ask,
      [this, state, remote, evicted, end](const absl::Status& status) {
        if (!status.ok()) return end(status);
        internal::v1::PartitionProposal proposal =
            ProposalFor(state.leader_epoch.value());
        if (const int64_t start = std::min(*evicted, remote.end());
            start > state.log_start.value()) {
          proposal.set_log_start(start);
        } else {
          proposal.mutable_remote()->set_version(remote.version());
        }
        context_->Propose(proposal, end);
      });
}

bool TieredReplica::IsChunkDue(const remote::ReplicaView& view) {
  const Offset from = std::max(view.start, view.manifest->end);
  const Offset end = view.log->StableEnd(view.high_watermark).end;
  if (end <= from) {
    waiting_since_.reset();
    return false;
  }
  if (!waiting_since_.has_value()) waiting_since_ = context_->Now();
  const log::PartitionLog::Facts facts = view.log->facts();
  if (std::max(facts.sealed_end, urgent_end_) > from ||
      context_->Now() - *waiting_since_ >= kChunkAgeMax)
    return true;
  const int64_t chunk_bytes = context_->sizes.chunk_bytes;
  if (facts.size_bytes < chunk_bytes || end == measured_end_) return false;
  // If the log cannot be read, the upload reports that.
  if (view.log->SizeFrom(from).value_or(INT64_MAX) -
          view.log->SizeFrom(end).value_or(0) >=
      chunk_bytes)
    return true;
  measured_end_ = end;
  return false;
}

absl::Status TieredReplica::BeginUpload(const image::ClusterImage& image,
                                        const config::Tiering& tiering) {
  ASSIGN_OR_RETURN(remote::ReplicaView view, ViewIn(image));
  const remote::Manifest& manifest = *view.manifest;
  const Offset from = std::max(view.start, manifest.end);
  const bool adds = tiering.Uploads() && IsChunkDue(view);
  if (!adds &&
      (view.start == manifest.start || manifest.start == manifest.end)) {
    due_since_.reset();
    return absl::OkStatus();
  }
  if (!due_since_.has_value()) due_since_ = context_->Now();
  if (!adds) view.high_watermark = std::min(view.high_watermark, from);
  if (const Offset first = view.log->facts().log_start; adds && first > from) {
    return MakeError(
        ErrorCode::kOffsetOutOfRange,
        absl::StrCat("neither the store nor this leader has the offsets [",
                     from.value(), ", ", first.value(), ")"),
        "elect another leader, or give up all earlier records with barnabas "
        "topic trim");
  }
  const image::PartitionState& state = *image.FindPartition(partition_->key());
  ASSIGN_OR_RETURN(BrokerId witness, ChooseWitness(state));
  if (from < clean_end_) witness = context_->self;
  if (!context_->MayWrite() || slots_->uploads >= kChunksAtOnce ||
      context_->UploadDelay() > absl::ZeroDuration())
    return absl::OkStatus();
  ++slots_->uploads;
  upload_at_ = absl::InfiniteDuration();
  view.producer_expiration_ms = std::min(
      partition_->settings().log.producer_expiration_ms, context_->WallMs());
  if (std::count(state.isr.begin(), state.isr.end(), witness) > 0) {
    Write(view, witness, state.leader_epoch);
    return absl::OkStatus();
  }
  RemoteCall call = CallFor(state.leader_epoch);
  call.set_positions(true);
  context_->Call(witness, call, 0,
                 [=, self = shared_from_this(), epoch = state.leader_epoch](
                     const absl::StatusOr<RemoteAnswer>& answer) mutable {
                   if (!answer.ok()) return self->EndUpload(answer.status());
                   if (answer->stable_end() <= from.value())
                     return self->EndUpload(
                         NotYet("no follower has the records to check"));
                   view.high_watermark = std::min(view.high_watermark,
                                                  Offset(answer->stable_end()));
                   self->Write(view, witness, epoch);
                 });
  return absl::OkStatus();
}

void TieredReplica::Write(const remote::ReplicaView& view, BrokerId witness,
                          LeaderEpoch epoch) {
  context_->uploads().Write(
      view, context_->Draw(),
      context_->On(
          [this, self = shared_from_this(), witness,
           epoch](const absl::StatusOr<remote::Uploads::Outcome>& written) {
            written.ok() ? AskWitness(witness, epoch, *written)
                         : EndUpload(written.status());
          }));
}

void TieredReplica::AskWitness(BrokerId witness, LeaderEpoch epoch,
                               const remote::Uploads::Outcome& written) {
  copy_->Expect(written);
  const remote::Proposal& proposal = written.proposal;
  RemoteCall call = CallFor(epoch);
  internal::v1::WitnessCall& asked = *call.mutable_witness();
  if (proposal.previous.has_value())
    asked.set_previous(proposal.previous->Encode());
  asked.set_manifest(proposal.manifest.Encode());
  asked.set_start(proposal.plan.start.value());
  asked.set_end(proposal.plan.end.value());
  asked.set_time_ms(proposal.plan.time_ms);
  asked.set_producer_expiration_ms(proposal.plan.producer_expiration_ms);
  context_->ChargeUpload(written.bytes);
  context_->Call(
      witness, call, written.bytes,
      [this, self = shared_from_this(), previous = asked.previous()](
          const absl::StatusOr<RemoteAnswer>& answer) {
        if (!answer.ok()) return EndUpload(answer.status());
        context_->Await(
            [this, previous] {
              return context_->image().RemoteOf(partition_->key()).manifest() !=
                     previous;
            },
            [self] { self->EndUpload(absl::OkStatus()); });
      });
}

void TieredReplica::EndUpload(const absl::Status& status) {
  --slots_->uploads;
  upload_at_ = context_->Now();
  Note("upload", status);
  if (!status.ok()) {
    // Each attempt may leave a chunk behind, and different logs stay different.
    const bool lasts = CodeOf(status) == ErrorCode::kCorruptLog;
    upload_at_ +=
        DoubledDelay({kPause / 5, (lasts ? 3600 : 8) * kPause}, failures_++);
    if (lasts) AskCleanEnds();
    return VerifyLog(status);
  }
  failures_ = 0;
  waiting_since_.reset();
  slots_->on_free();
}

void TieredReplica::AskCleanEnds() {
  const image::ClusterImage image = context_->image();
  const image::PartitionState* const state =
      image.FindPartition(partition_->key());
  if (state == nullptr) return;
  RemoteCall call = CallFor(state->leader_epoch);
  call.set_positions(true);
  for (const BrokerId each : state->replicas) {
    // The next failed upload asks again.
    context_->Call(each, call, 0,
                   [self = shared_from_this()](
                       const absl::StatusOr<RemoteAnswer>& answer) {
                     if (answer.ok())
                       self->clean_end_ = std::max(self->clean_end_,
                                                   Offset(answer->clean_end()));
                   });
  }
}

void TieredReplica::VerifyLog(const absl::Status& error) {
  if (CodeOf(error) != ErrorCode::kCorruptLog &&
      CodeOf(error) != ErrorCode::kCorruptRecord)
    return;
  // The check reports what it finds for repair.
  context_->RunOnWorker(
      [partition = partition_, bytes = context_->sizes.chunk_bytes] {
        VerifyBatches(*partition,
                      {.from = partition->remote().end, .bytes_max = bytes},
                      nullptr)
            .IgnoreError();
      });
}

void TieredReplica::Serve(const RemoteCall& call, const RemoteReply& reply) {
  const archive::Done done = [reply](const absl::Status& status) {
    status.ok() ? reply(RemoteAnswer()) : reply(status);
  };
  RemoteAnswer answer;
  if (call.has_manifest()) {
    const ManifestCopy::Shared manifest = copy_->Find(call.manifest());
    if (manifest != nullptr)
      answer.set_manifest(remote::EncodeManifest(*manifest));
    return reply(answer);
  }
  const auto now = partition_->Serve(LeaderEpoch(call.leader_epoch()),
                                     ReadFrom::kAnyReplica);
  if (!now.ok()) return done(now.status());
  if (call.has_positions()) {
    urgent_end_ = std::max(
        urgent_end_, std::min(Offset(call.urgent_end()), now->stable_end));
    answer.set_evicts(partition_->tier().evicts());
    answer.set_stable_end(now->stable_end.value());
    answer.set_local_start(now->local_start.value());
    return context_->RunOnWorker([answer, files = context_->files,
                                  directory = copy_->Directory(),
                                  end = context_->On(reply)]() mutable {
      const auto clean_end =
          log::ReadOffsetFile(files, directory, log::kCleanEndFileName);
      if (!clean_end.ok()) return end(clean_end.status());
      answer.set_clean_end(clean_end->value_or(Offset(0)).value());
      end(answer);
    });
  }
  if (call.has_repair()) return Repair(done);
  if (call.has_expire()) {
    const Offset end =
        std::min(Offset(call.expire()),
                 partition_->RemoteExpiredEnd(copy_->FirstPage()));
    if (end <= now->remote.start)
      return done(NotYet("the records have not expired here"));
    internal::v1::PartitionProposal proposal = ProposalFor(call.leader_epoch());
    proposal.set_log_start(end.value());
    return context_->Propose(proposal, done);
  }
  const auto is_ready = [this, end = Offset(call.witness().end())] {
    const auto view = ViewIn(context_->image());
    return view.ok() && slots_->checks < kChunksAtOnce &&
           std::max(view->start,
                    view->log->StableEnd(view->high_watermark).end) >= end;
  };
  context_->Await(is_ready, [self = shared_from_this(), call, done] {
    self->Witness(call, done);
  });
}

void TieredReplica::Repair(const archive::Done& done) {
  const auto view = ViewIn(context_->image());
  if (!view.ok()) return done(view.status());
  if (slots_->uploads >= kChunksAtOnce)
    return done(BusyReplica("it uploads too many other chunks"));
  if (std::exchange(slots_->repairs, true))
    return done(BusyReplica("an earlier repair still runs"));
  ++slots_->uploads;
  RepairObjects(context_, *view,
                [slots = slots_, done](const absl::Status& status) {
                  --slots->uploads;
                  slots->repairs = false;
                  done(status);
                });
}

void TieredReplica::Witness(const RemoteCall& call, const archive::Done& done) {
  const internal::v1::WitnessCall& asked = call.witness();
  const auto ref = remote::ObjectRef::Decode(asked.manifest());
  if (!ref.has_value()) return done(MalformedPeerMessage());
  absl::StatusOr<remote::ReplicaView> view = ViewIn(context_->image());
  if (!view.ok()) return done(view.status());
  if (!context_->access().ok()) return done(context_->access());
  if (slots_->checks >= kChunksAtOnce)
    return done(BusyReplica("it checks too many other chunks"));
  ++slots_->checks;
  // It is a setting of each broker, and the leader's applies to its producers.
  view->producer_expiration_ms = asked.producer_expiration_ms();
  const remote::Proposal proposal{
      remote::ObjectRef::Decode(asked.previous()),
      {ref->upload, Offset(asked.start()), Offset(asked.end()), asked.time_ms(),
       asked.producer_expiration_ms()},
      *ref};
  context_->uploads().Check(
      *view, proposal,
      context_->On(
          [this, self = shared_from_this(), epoch = call.leader_epoch(),
           previous = view->committed_at,
           done](const absl::StatusOr<remote::Uploads::Outcome>& checked) {
            --slots_->checks;
            VerifyLog(checked.status());
            checked.ok() ? Commit(epoch, previous, *checked, done)
                         : done(checked.status());
          }));
}

void TieredReplica::Commit(int32_t epoch, LogIndex previous,
                           const remote::Uploads::Outcome& checked,
                           const archive::Done& done) {
  copy_->Expect(checked);
  internal::v1::PartitionProposal proposal = ProposalFor(epoch);
  image::RemotePartition& record = *proposal.mutable_remote();
  record.set_version(previous.value());
  record.set_manifest(checked.proposal.manifest.Encode());
  record.set_stamp(checked.proposal.plan.upload.stamp.value());
  record.set_start(checked.manifest->start.value());
  record.set_end(checked.manifest->end.value());
  record.set_last_epoch(checked.manifest->epochs.last().value());
  record.set_size_bytes(remote::SizeOf(*checked.manifest));
  context_->Propose(proposal, done);
}

}  // namespace barnabas::broker
