#include "broker/remote/chunk_uploader.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

void ChunkUploader::Transition(State from, State to) {
  CHECK(state_ == from) << "the uploader of " << partition_->key()
                        << " follows its table of states";
  state_ = to;
}

void ChunkUploader::OnUrgent(Offset end) {
  urgent_end_ = std::max(urgent_end_, end);
}

void ChunkUploader::Stop() {
  if (state_ != State::kKept) return;
  Reconcile(context_->image());
  Abandon();
}

void ChunkUploader::Tick(const image::ClusterImage& image,
                         const config::Tiering& tiering) {
  if (state_ == State::kWriting &&
      schedule_.RunningFor() > TransferTimeout(context_->sizes.chunk_bytes))
    replica_->Note("upload", SilentStore());
  if (schedule_.running()) return;
  Reconcile(image);
  abandoned_->Tick();
  const image::PartitionState& state = *image.FindPartition(partition_->key());
  const bool led =
      std::exchange(leads_, state.leader == context_->self && tiering.enabled &&
                                !image.remote_store().read_only() &&
                                partition_->Serve(state.leader_epoch).ok());
  if (led && !leads_) {
    schedule_.Reset();
    due_since_.reset();
    replica_->Note("upload", absl::OkStatus());
  }
  if (!leads_ || !schedule_.IsDue()) return;
  const absl::Status begun = Begin(image, tiering);
  // While the store cannot be written, no attempt runs that would replace the
  // old finding. Health reports the store itself.
  const bool outdated =
      std::exchange(could_not_begin_, !begun.ok()) && !context_->MayWrite();
  if (!begun.ok() || !due_since_.has_value() || outdated)
    replica_->Note("upload", begun);
}

void ChunkUploader::Reconcile(const image::ClusterImage& image) {
  const TopicPartition& key = partition_->key();
  const int64_t committed = image.RemoteOf(key).version();
  if (!abandoned_.has_value() || abandoned_->predecessor() != committed) {
    // The objects are now committed, or a sweep can delete them.
    abandoned_.emplace(context_, key, committed);
    upload_.reset();
    state_ = State::kIdle;
    schedule_.Reset();
    rejections_ = 0;
    waiting_since_.reset();
    return replica_->Note("upload", absl::OkStatus());
  }
  if (!upload_.has_value()) return;
  const image::PartitionState* const state = image.FindPartition(key);
  // A deletion or a recovery may have removed a commit that a point names.
  if (state == nullptr || image::RecoveredAt(image) != upload_->recovered_at)
    return Abandon();
  if (state->leader_epoch > upload_->epoch) {
    // Controllers refuse the proposals of earlier epochs.
    upload_->in_doubt = false;
    Abandon();
  }
}

bool ChunkUploader::IsChunkDue(const remote::ReplicaView& view) {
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

absl::Status ChunkUploader::Begin(const image::ClusterImage& image,
                                  const config::Tiering& tiering) {
  ASSIGN_OR_RETURN(remote::ReplicaView view, replica_->ViewIn(image));
  const remote::Manifest& manifest = *view.manifest;
  const Offset from = std::max(view.start, manifest.end);
  const bool adds = tiering.Uploads() && IsChunkDue(view);
  if (!adds &&
      (view.start == manifest.start || manifest.start == manifest.end)) {
    Abandon();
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
  ASSIGN_OR_RETURN(const BrokerId witness,
                   replica_->ChooseWitness(
                       state, schedule_.failures() > 0 ? witness_ : kNoBroker));
  if (!context_->MayWrite() || !slots_->HasFree() ||
      context_->UploadDelay() > absl::ZeroDuration() || !schedule_.TryBegin())
    return absl::OkStatus();
  slots_->Take();
  witness_ = from < clean_end_ ? context_->self : witness;
  view.producer_expiration_ms = std::min(
      partition_->settings().log.producer_expiration_ms, context_->WallMs());
  Probe({std::move(view), state.leader_epoch, image::RecoveredAt(image),
         std::count(state.isr.begin(), state.isr.end(), witness_) > 0});
  return absl::OkStatus();
}

void ChunkUploader::Probe(const Attempt& attempt) {
  Transition(upload_.has_value() ? State::kKept : State::kIdle,
             State::kProbing);
  if (witness_ == context_->self) return WriteOrAsk(attempt);
  RemoteCall call = replica_->CallFor(attempt.epoch);
  call.set_positions(true);
  call.set_wants_refusal(true);
  // A busy link may need the longer timeout of a transfer.
  context_->Call(
      witness_, call, schedule_.failures() > 1 ? 1 : 0,
      std::bind_front(&ChunkUploader::OnProbed, shared_from_this(), attempt));
}

void ChunkUploader::OnProbed(Attempt attempt,
                             const absl::StatusOr<RemoteAnswer>& answer) {
  if (!answer.ok()) return End(answer.status());
  if (answer->has_refusal())
    return End(
        WithContext(FromProto(answer->refusal()),
                    "broker " + witness_.ToString() + " cannot check it"));
  if (!attempt.witness_in_sync) {
    remote::ReplicaView& view = attempt.view;
    const Offset end(answer->stable_end());
    if (end <= std::max(view.start, view.manifest->end))
      return End(NotYet("no follower has the records to check"));
    view.high_watermark = std::min(view.high_watermark, end);
  }
  WriteOrAsk(attempt);
}

bool ChunkUploader::IsOutdated(const remote::ReplicaView& view) const {
  const remote::ExtensionPlan& plan = upload_->written.proposal.plan;
  const Offset first = std::max(plan.start, view.manifest->end);
  return view.start > first ||
         plan.end > std::max(first, view.high_watermark) ||
         std::abs(context_->WallMs() - plan.time_ms) >
             remote::Uploads::kTimeDifferenceMaxMs;
}

void ChunkUploader::WriteOrAsk(const Attempt& attempt) {
  CHECK_EQ(attempt.view.committed_at.value(), abandoned_->predecessor())
      << "O2: an upload continues the committed manifest";
  if (upload_.has_value() && !IsOutdated(attempt.view)) {
    Transition(State::kProbing, State::kAsking);
    return AskWitness();
  }
  Abandon();
  const absl::Status permitted = abandoned_->CheckMayWrite(failure_);
  if (!permitted.ok()) return End(permitted);
  Transition(State::kProbing, State::kWriting);
  upload_ = Upload{attempt.epoch, attempt.recovered_at};
  const auto self = shared_from_this();
  context_->uploads().Write(
      attempt.view, context_->Draw(),
      context_->On(std::bind_front(&ChunkUploader::OnWritten, self)),
      context_->On([self](std::vector<std::string> names) {
        self->upload_->names = std::move(names);
      }));
}

void ChunkUploader::OnWritten(
    const absl::StatusOr<remote::Uploads::Outcome>& written) {
  if (!written.ok()) {
    failure_ = written.status();
    Abandon();
    return End(failure_);
  }
  Transition(State::kWriting, State::kAsking);
  upload_->written = *written;
  context_->ChargeUpload(written->bytes);
  AskWitness();
}

void ChunkUploader::AskWitness() {
  replica_->copy().Expect(upload_->written);
  const remote::Proposal& proposal = upload_->written.proposal;
  RemoteCall call = replica_->CallFor(upload_->epoch);
  call.set_wants_refusal(true);
  internal::v1::WitnessCall& asked = *call.mutable_witness();
  if (proposal.previous.has_value())
    asked.set_previous(proposal.previous->Encode());
  asked.set_manifest(proposal.manifest.Encode());
  asked.set_start(proposal.plan.start.value());
  asked.set_end(proposal.plan.end.value());
  asked.set_time_ms(proposal.plan.time_ms);
  asked.set_producer_expiration_ms(proposal.plan.producer_expiration_ms);
  context_->Call(
      witness_, call, upload_->written.bytes,
      std::bind_front(&ChunkUploader::OnWitnessed, shared_from_this()));
}

void ChunkUploader::OnWitnessed(const absl::StatusOr<RemoteAnswer>& answer) {
  CHECK(state_ == State::kAsking) << "a witness answers once";
  const bool refused = answer.ok() && answer->has_refusal();
  upload_->in_doubt |= !refused;
  if (answer.ok() && !refused) return AwaitCommit();
  failure_ = refused ? WithContext(FromProto(answer->refusal()),
                                   "broker " + witness_.ToString())
                     : answer.status();
  const bool logs_differ = CodeOf(failure_) == ErrorCode::kCorruptLog;
  // An older witness does not distinguish wrong bytes from an outage.
  const bool wrong_objects =
      refused ? answer->wrong_objects()
              : CodeOf(failure_) == ErrorCode::kRemoteUnavailable;
  if (!logs_differ && !wrong_objects) return End(failure_);
  Abandon();
  if (logs_differ) AskCleanEnds();
  // Each further attempt transfers a chunk, and different logs stay different.
  End(failure_, DoubledDelay({kBackoff.first,
                              logs_differ ? absl::Hours(1) : absl::Minutes(1)},
                             rejections_++));
}

void ChunkUploader::AwaitCommit() {
  const auto is_applied = [this] {
    return context_->image().RemoteOf(partition_->key()).version() !=
           abandoned_->predecessor();
  };
  context_->Await(is_applied, [this, self = shared_from_this(), is_applied] {
    if (!is_applied())
      return End(NotYet("the metadata does not show the new manifest"));
    upload_.reset();
    End(absl::OkStatus());
  });
}

void ChunkUploader::Abandon() {
  if (!upload_.has_value()) return;
  if (upload_->in_doubt) {
    abandoned_->Keep();
  } else if (!upload_->names.empty()) {
    abandoned_->Delete(std::move(upload_->names));
  }
  upload_.reset();
  if (state_ == State::kKept) state_ = State::kIdle;
}

void ChunkUploader::End(const absl::Status& status,
                        std::optional<absl::Duration> delay) {
  CHECK(!upload_.has_value() || upload_->written.manifest != nullptr)
      << "only a completely written proposal is kept";
  state_ = upload_.has_value() ? State::kKept : State::kIdle;
  slots_->Release();
  delay.has_value() ? schedule_.End(status, *delay) : schedule_.End(status);
  replica_->Note("upload", status);
  status.ok() ? on_free_() : replica_->VerifyLog(status);
}

void ChunkUploader::AskCleanEnds() {
  const image::ClusterImage image = context_->image();
  const image::PartitionState* const state =
      image.FindPartition(partition_->key());
  if (state == nullptr) return;
  RemoteCall call = replica_->CallFor(state->leader_epoch);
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

}  // namespace barnabas::broker
