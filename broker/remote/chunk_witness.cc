#include "broker/remote/chunk_witness.h"

#include <glog/logging.h>

#include <algorithm>

#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

absl::StatusOr<RemoteAnswer> RefusalOfUpload(const RemoteCall& call,
                                             const absl::Status& why) {
  // An older leader takes every answer for a commit.
  if (!call.wants_refusal()) return why;
  RemoteAnswer answer;
  *answer.mutable_refusal() = ToProto(why);
  answer.set_wrong_objects(remote::IsWrongUpload(why));
  return answer;
}

}  // namespace

void ChunkWitness::Transition(State from, State to) {
  CHECK(state_ == from) << "the witness of " << replica_->partition()->key()
                        << " follows its table of states";
  state_ = to;
}

absl::Status ChunkWitness::CheckAvailable() const {
  RETURN_IF_ERROR(context_->access());
  if (state_ == State::kIdle) return absl::OkStatus();
  return BusyReplica(state_ == State::kCommitting
                         ? "it waits for the controllers to commit a chunk"
                         : "it still checks an earlier upload");
}

void ChunkWitness::Serve(const RemoteCall& call, const RemoteReply& reply) {
  absl::Status usable =
      replica_->partition()
          ->Serve(LeaderEpoch(call.leader_epoch()), ReadFrom::kAnyReplica)
          .status();
  usable.Update(CheckAvailable());
  if (!usable.ok()) return reply(RefusalOfUpload(call, usable));
  Transition(State::kIdle, State::kWaiting);
  const auto is_ready = [this, end = Offset(call.witness().end())] {
    const auto view = replica_->ViewIn(context_->image());
    return view.ok() && slots_->HasFree() &&
           std::max(view->start,
                    view->log->StableEnd(view->high_watermark).end) >= end;
  };
  context_->Await(is_ready, [self = shared_from_this(), call, reply] {
    const absl::Status begun = self->BeginCheck(call, reply);
    if (begun.ok()) return;
    self->Transition(State::kWaiting, State::kIdle);
    reply(RefusalOfUpload(call, begun));
  });
}

absl::Status ChunkWitness::BeginCheck(const RemoteCall& call,
                                      const RemoteReply& reply) {
  const internal::v1::WitnessCall& asked = call.witness();
  const auto ref = remote::ObjectRef::Decode(asked.manifest());
  if (!ref.has_value()) return MalformedPeerMessage();
  ASSIGN_OR_RETURN(remote::ReplicaView view,
                   replica_->ViewIn(context_->image()));
  RETURN_IF_ERROR(context_->access());
  if (!slots_->HasFree()) return BusyReplica("it checks too many other chunks");
  slots_->Take();
  Transition(State::kWaiting, State::kChecking);
  // It is a setting of each broker, and the leader's applies to its producers.
  view.producer_expiration_ms = asked.producer_expiration_ms();
  const remote::Proposal proposal{
      remote::ObjectRef::Decode(asked.previous()),
      {ref->upload, Offset(asked.start()), Offset(asked.end()), asked.time_ms(),
       asked.producer_expiration_ms()},
      *ref};
  const auto end =
      [this, self = shared_from_this(), call, reply,
       previous = view.committed_at](
          const absl::StatusOr<remote::Uploads::Outcome>& checked) {
        slots_->Release();
        if (checked.ok())
          return Commit(call.leader_epoch(), previous, *checked, reply);
        Transition(State::kChecking, State::kIdle);
        replica_->VerifyLog(checked.status());
        reply(RefusalOfUpload(call, checked.status()));
      };
  context_->uploads().Check(view, proposal, context_->On(end));
  return absl::OkStatus();
}

void ChunkWitness::Commit(int32_t epoch, LogIndex previous,
                          const remote::Uploads::Outcome& checked,
                          const RemoteReply& reply) {
  Transition(State::kChecking, State::kCommitting);
  replica_->copy().Expect(checked);
  internal::v1::PartitionProposal proposal = replica_->ProposalFor(epoch);
  image::RemotePartition& record = *proposal.mutable_remote();
  record.set_version(previous.value());
  record.set_manifest(checked.proposal.manifest.Encode());
  record.set_stamp(checked.proposal.plan.upload.stamp.value());
  record.set_start(checked.manifest->start.value());
  record.set_end(checked.manifest->end.value());
  record.set_last_epoch(checked.manifest->epochs.last().value());
  record.set_size_bytes(remote::SizeOf(*checked.manifest));
  context_->Propose(
      proposal, [self = shared_from_this(), reply](const absl::Status& status) {
        self->Transition(State::kCommitting, State::kIdle);
        // An error is no refusal, because a repeated proposal fails after its
        // commit.
        status.ok() ? reply(RemoteAnswer()) : reply(status);
      });
}

}  // namespace barnabas::broker
