#include "controller/planner/remote_planner.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "controller/planner/replica_rules.h"
#include "metadata/config/tiering.h"
#include "metadata/image/cluster_delta.h"
#include "metadata/image/features.h"
#include "metadata/image/image_parts.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

absl::Status RemoteRefused(const char* why,
                           ErrorCode code = ErrorCode::kVersionMismatch) {
  return MakeError(code, why, "apply the latest metadata and try again");
}

absl::Status CheckManifest(const image::ClusterImage& image,
                           const TopicPartition& key, BrokerId witness,
                           const internal::v1::PartitionProposal& proposal) {
  const image::PartitionState& state = *image.FindPartition(key);
  const image::RemotePartition& before = image.RemoteOf(key);
  const image::RemotePartition& next = proposal.remote();
  if (!state.HasLeader() ||
      state.leader_epoch.value() != proposal.leader_epoch())
    return RemoteRefused("the leader has changed",
                         ErrorCode::kFencedLeaderEpoch);
  if (next.version() != before.version())
    return RemoteRefused("another manifest was committed meanwhile");
  const config::Tiering tiering =
      config::TieringOf(image, *image.FindTopic(key.topic));
  if (next.manifest().empty()) {
    return !tiering.enabled && tiering.deletes_on_disable
               ? absl::OkStatus()
               : RemoteRefused("the topic keeps its uploaded records");
  }
  if (!tiering.enabled || tiering.compacts || image.remote_store().read_only())
    return RemoteRefused("the topic has no uploads");
  if (!Contains(state.replicas, witness))
    return RemoteRefused("the witness is no replica",
                         ErrorCode::kIneligibleReplica);
  if (next.stamp() < before.version() || next.end() < before.end())
    return RemoteRefused("the manifest is older than the committed one");
  if (std::min(next.start(), before.end()) >
      std::max(before.start(), state.log_start.value()))
    return RemoteRefused("the manifest drops records without a recorded trim");
  return absl::OkStatus();
}

absl::Status CheckKeepsChunks(const image::ClusterImage& after,
                              const image::TopicState& topic) {
  bool has_chunks = false;
  for (int32_t i = 0; i < std::ssize(topic.partitions) && !has_chunks; ++i)
    has_chunks =
        !after.RemoteOf({topic.id, PartitionIndex(i)}).manifest().empty();
  if (!has_chunks) return absl::OkStatus();
  const config::Tiering tiering = config::TieringOf(after, topic);
  if (tiering.compacts) {
    return MakeError(ErrorCode::kInvalidSetting,
                     absl::StrCat("topic ", topic.name,
                                  " has its history in the object store, so it "
                                  "cannot become compacted"),
                     "copy its records to a new compacted topic");
  }
  if (tiering.enabled || tiering.deletes_on_disable) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidSetting,
      absl::StrCat("without remote.storage.enable, topic ", topic.name,
                   " would lose the records that are only in the object store"),
      "to stop only the uploads, set remote.log.copy.disable=true; to delete "
      "these records, also set remote.log.delete.on.disable=true");
}

}  // namespace

absl::StatusOr<internal::v1::ClusterRecord> PlanRemoteRecord(
    const PlanContext& context, BrokerId caller,
    const internal::v1::PartitionProposal& proposal) {
  const image::ClusterImage& image = context.image;
  RETURN_IF_ERROR(
      image::RequireLevel(image, image::kRemoteLevel, "tiered storage"));
  internal::v1::ClusterRecord record;
  if (proposal.has_store()) {
    const image::RemoteStore& before = image.remote_store();
    if (proposal.store().version() != before.version() || before.read_only())
      return RemoteRefused("another point was begun meanwhile");
    image::RemoteStore& next = *record.mutable_remote_store() =
        proposal.store();
    next.set_version(context.offset.value());
    next.set_restored_at(before.restored_at());
    return record;
  }
  const TopicPartition key{*TopicId::Parse(proposal.topic_id()),
                           PartitionIndex(proposal.partition())};
  RETURN_IF_ERROR(CheckManifest(image, key, caller, proposal));
  image::RemotePartition& next = *record.mutable_remote_partition() =
      proposal.remote();
  next.set_topic_id(proposal.topic_id());
  next.set_partition(proposal.partition());
  next.set_version(context.offset.value());
  next.set_restored_end(image.RemoteOf(key).restored_end());
  return record;
}

absl::Status CheckTieringChange(const PlanContext& context,
                                const Records& settings,
                                const image::TopicState* topic) {
  if (context.image.parts()->remote.empty()) return absl::OkStatus();
  internal::v1::MetadataEntry entry;
  entry.mutable_records()->Assign(settings.begin(), settings.end());
  ASSIGN_OR_RETURN(const image::ClusterImage after,
                   image::ReplayEntry(context.image, entry, context.offset,
                                      context.image.term()));
  if (topic != nullptr) return CheckKeepsChunks(after, *topic);
  absl::Status status;
  after.ForEachTopic([&](const image::TopicState& each) {
    status.Update(CheckKeepsChunks(after, each));
  });
  return status;
}

}  // namespace barnabas::planner
