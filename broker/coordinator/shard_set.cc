#include "broker/coordinator/shard_set.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "broker/peer/peer_router.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"

namespace barnabas::broker {

absl::Status CheckSupported(const image::ClusterImage& image,
                            const InternalTopic& topic) {
  RETURN_IF_ERROR(CheckStarted(image));
  const int32_t level = image::LevelOf(image, image::kMetadataFeature);
  if (level >= topic.level) return absl::OkStatus();
  return MakeError(
      ErrorCode::kUnsupportedFeature,
      absl::StrCat(topic.content, " need level ", topic.level,
                   " of the feature \"metadata\"; the cluster has level ",
                   level),
      "upgrade all nodes, then run `barnabas cluster features upgrade "
      "metadata`");
}

void ShardSet::SetImage(const image::ClusterImage& image) {
  image_ = image;
  topic_ = image_.FindTopic(deps_.topic.name);
}

void ShardSet::Update(std::vector<std::shared_ptr<Partition>>* hosted) {
  for (int32_t i = 0; exists() && i < std::ssize(topic_->partitions); ++i) {
    const PartitionIndex index(i);
    const image::PartitionState& state = topic_->partitions[i];
    const auto partition = deps_.partitions->Find({topic_->id, index});
    if (partition != nullptr) hosted->push_back(partition);
    // The image decides, not the partition, which may be ahead of it. A shard
    // thus knows every topic that an earlier coordinator knew.
    const bool leads = partition != nullptr && state.leader == deps_.self;
    if (const auto old = shards_.find(index); old != shards_.end()) {
      if (leads && old->second->Leads(partition.get(), state.leader_epoch))
        continue;
      shards_.extract(old).mapped()->Stop(NotCoordinatedHere(index));
    }
    if (!leads) continue;
    shards_[index] = deps_.make_shard(partition, state.leader_epoch);
    shards_[index]->Tick();
  }
}

void ShardSet::Tick() {
  for (const auto& [index, shard] : shards_) {
    shard->Tick();
    shard->EndOverdueCalls();
  }
}

void ShardSet::OnTableChanged(PartitionIndex table) {
  const auto shard = shards_.find(table.Plus(-deps_.topic.first_table));
  if (shard != shards_.end()) shard->second->OnTableChanged();
}

PartitionIndex ShardSet::PartitionOf(std::string_view name) const {
  return OffsetsPartitionOf(
      name, exists() ? static_cast<int32_t>(topic_->partitions.size())
                     : deps_.topic.partitions);
}

absl::Status ShardSet::NotCoordinatedHere(PartitionIndex index) const {
  if (index.value() < 0 || index.value() >= std::ssize(topic_->partitions)) {
    return MakeError(ErrorCode::kUnknownPartition,
                     absl::StrCat("topic ", topic_->name, " has no partition ",
                                  index.value()),
                     "check the producer id");
  }
  const Leadership leadership =
      deps_.partitions->LeadershipOf(image_, topic_->partitions[index.value()]);
  if (leadership.leading) {
    return CoordinatorNotAvailable(MakeError(ErrorCode::kLeaderNotAvailable,
                                             "it begins a new leader epoch",
                                             "try again in a moment"));
  }
  if (leadership.leader.broker == kNoBroker)
    return CoordinatorNotAvailable(NotLedHere(leadership, index, topic_->name));
  return WithLeader(
      MakeError(ErrorCode::kNotCoordinator,
                absl::StrCat("broker ", leadership.leader.broker.value(),
                             " is the coordinator"),
                "go to the broker that the detail names"),
      leadership.leader);
}

absl::Status ShardSet::EnsureTopic() {
  if (exists()) return absl::OkStatus();
  RETURN_IF_ERROR(CheckSupported(image_, deps_.topic));
  if (!std::exchange(creating_, true)) {
    deps_.create_topic(deps_.topic.name, [this](const absl::Status& result) {
      creating_ = false;
      creation_ =
          WithContext(result, absl::StrCat("cannot create ", deps_.topic.name));
    });
  }
  if (!creation_.ok()) return CoordinatorNotAvailable(creation_);
  return CoordinatorNotAvailable(MakeError(
      ErrorCode::kUnknownTopic,
      absl::StrCat("the topic ", deps_.topic.name, " is being created"),
      "try again in a moment"));
}

}  // namespace barnabas::broker
