#include "broker/remote/replica_context.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

void ChunkSlots::Take() {
  CHECK(HasFree()) << "a broker holds a bounded number of chunks";
  ++used_;
}

void ChunkSlots::Release() {
  CHECK_GT(used_, 0) << "each slot is released once";
  --used_;
}

absl::Status BusyReplica(const char* why) {
  return MakeError(ErrorCode::kVersionMismatch, why, "try again later");
}

void ReplicaContext::Note(const char* work, const absl::Status& status) {
  if (stopped_) return;
  context_->Note(
      absl::StrCat("the ", work, " of ", partition_->topic(), ":",
                   partition_->key().partition.value(), " is delayed"),
      status);
}

void ReplicaContext::Stop() {
  for (const char* work :
       {"upload", "retention", "eviction", "check before the eviction",
        "end of tiering", "copy", "backfill"})
    Note(work, absl::OkStatus());
  stopped_ = true;
}

bool ReplicaContext::IsBelowMinimum(const image::PartitionState& state) const {
  return std::ssize(state.isr) <
         config::MinInSync(partition_->settings().min_insync_replicas, state);
}

RemoteCall ReplicaContext::CallFor(LeaderEpoch epoch) const {
  RemoteCall call;
  call.set_partition(partition_->key().ToString());
  call.set_leader_epoch(epoch.value());
  return call;
}

internal::v1::PartitionProposal ReplicaContext::ProposalFor(
    int32_t epoch) const {
  internal::v1::PartitionProposal proposal;
  proposal.set_topic_id(partition_->key().topic.ToString());
  proposal.set_partition(partition_->key().partition.value());
  proposal.set_leader_epoch(epoch);
  return proposal;
}

absl::StatusOr<remote::ReplicaView> ReplicaContext::ViewIn(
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

absl::StatusOr<BrokerId> ReplicaContext::ChooseWitness(
    const image::PartitionState& state, BrokerId avoided) {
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
  if (followers.size() > 1) std::erase(followers, avoided);
  return followers[context_->Draw() % followers.size()];
}

void ReplicaContext::VerifyLog(const absl::Status& error) {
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

}  // namespace barnabas::broker
