#include "broker/coordinator/coordinator.h"

#include "absl/strings/str_cat.h"
#include "broker/access/topic_lookup.h"
#include "broker/group/join_rules.h"
#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

Coordinator::Coordinator(Deps deps)
    : deps_(std::move(deps)),
      counters_(deps_.registry),
      session_count_(
          deps_.registry->AddGauge("barnabas_group_sessions",
                                   "Members of consumer groups that are "
                                   "connected to this coordinator.")),
      applier_({.loop = deps_.loop,
                .worker = deps_.worker,
                .open = deps_.open,
                .on_change =
                    [this](PartitionIndex index) {
                      const auto shard = shards_.find(index);
                      if (shard != shards_.end())
                        shard->second->OnTableChanged();
                    },
                .registry = deps_.registry}) {
  if (deps_.consumer_session_timeout_ms.has_value())
    metadata_.consumer_session_timeout_ms = *deps_.consumer_session_timeout_ms;
}

void Coordinator::OnMetadataChanged() {
  const image::ClusterImage image = deps_.partitions->image();
  if (image.version() == metadata_.image.version()) return;
  metadata_.image = image;
  topic_ = metadata_.image.FindTopic(kOffsetsTopic);
  if (topic_ == nullptr) return;
  std::vector<std::pair<TopicId, size_t>> sizes;
  image.ForEachTopic([&](const image::TopicState& topic) {
    sizes.emplace_back(topic.id, topic.partitions.size());
  });
  if (sizes != topic_sizes_) ++metadata_.topics_version;
  topic_sizes_ = std::move(sizes);
  const auto settings = config::ClusterConfigOf(image);
  metadata_.retention_ms = settings.offsets_retention_ms();
  metadata_.initial_rebalance_delay =
      absl::Milliseconds(settings.group_initial_rebalance_delay_ms());
  UpdateShards();
  if (!std::exchange(ticking_, true)) Tick();
}

void Coordinator::UpdateShards() {
  std::vector<std::shared_ptr<Partition>> hosted;
  for (int32_t i = 0; i < std::ssize(topic_->partitions); ++i) {
    const PartitionIndex index(i);
    const image::PartitionState& state = topic_->partitions[i];
    const auto partition = deps_.partitions->Find({topic_->id, index});
    if (partition != nullptr) hosted.push_back(partition);
    // The image decides, not the partition, which may be ahead of it. A shard
    // thus knows every topic that an earlier coordinator knew.
    const bool leads = partition != nullptr && state.leader == deps_.self;
    if (const auto old = shards_.find(index); old != shards_.end()) {
      if (leads && old->second->Leads(partition.get(), state.leader_epoch))
        continue;
      shards_.extract(old).mapped()->Stop(NotCoordinatedHere(index));
    }
    if (!leads) continue;
    const Shard::Deps deps = {deps_.self, deps_.loop, &applier_,
                              &metadata_, &counters_, deps_.clock};
    shards_[index] =
        std::make_shared<Shard>(deps, partition, state.leader_epoch);
    shards_[index]->Tick();
  }
  applier_.SetPartitions(hosted);
}

void Coordinator::Tick() {
  OnMetadataChanged();
  // A partition that is copied again is replaced without a new image.
  UpdateShards();
  for (const auto& [index, shard] : shards_) {
    shard->Tick();
    shard->EndOverdueCalls();
  }
  deps_.loop->After(group::GroupCore::kTick, [this] { Tick(); });
}

absl::Status Coordinator::NotCoordinatedHere(PartitionIndex index) const {
  const Leadership leadership = deps_.partitions->LeadershipOf(
      metadata_.image, topic_->partitions[index.value()]);
  if (leadership.leading) {
    return CoordinatorNotAvailable(MakeError(ErrorCode::kLeaderNotAvailable,
                                             "it begins a new leader epoch",
                                             "try again in a moment"));
  }
  if (leadership.leader.broker == kNoBroker)
    return CoordinatorNotAvailable(
        NotLedHere(leadership, index, kOffsetsTopic));
  return WithLeader(
      MakeError(ErrorCode::kNotCoordinator,
                absl::StrCat("broker ", leadership.leader.broker.value(),
                             " coordinates the group"),
                "go to the broker that the detail names"),
      leadership.leader);
}

absl::Status Coordinator::CreateTopic() {
  RETURN_IF_ERROR(CheckGroupsSupported(metadata_.image));
  if (!std::exchange(creating_, true)) {
    deps_.create_topic([this](const absl::Status& result) {
      creating_ = false;
      creation_ =
          WithContext(result, absl::StrCat("cannot create ", kOffsetsTopic));
    });
  }
  if (!creation_.ok()) return CoordinatorNotAvailable(creation_);
  return CoordinatorNotAvailable(
      MakeError(ErrorCode::kUnknownTopic,
                absl::StrCat("the topic ", kOffsetsTopic, " is being created"),
                "try again in a moment"));
}

absl::StatusOr<std::shared_ptr<Shard>> Coordinator::Find(PartitionIndex index) {
  if (topic_ == nullptr) return CreateTopic();
  const auto shard = shards_.find(index);
  if (shard == shards_.end()) return NotCoordinatedHere(index);
  RETURN_IF_ERROR(shard->second->CheckAvailable());
  return shard->second;
}

void Coordinator::Join(const access::Caller& caller, group::SessionId session,
                       group::Frame frame, SendToMember send) {
  OnMetadataChanged();
  const auto shard = [&]() -> absl::StatusOr<std::shared_ptr<Shard>> {
    if (!frame->has_join()) {
      return MakeError(ErrorCode::kProtocolError,
                       "the first frame of the stream is not `join`",
                       "send `join` first");
    }
    RETURN_IF_ERROR(group::CheckGroupName(frame->join().group()));
    if (sessions_.size() >= kGroupSessionsMax) {
      return MakeError(
          ErrorCode::kOverloaded,
          absl::StrCat("this broker coordinates ", kGroupSessionsMax,
                       " members, which is the limit"),
          "add brokers, or stop members");
    }
    if (topic_ == nullptr) return CreateTopic();
    return Find(
        OffsetsPartitionOf(frame->join().group(),
                           static_cast<int32_t>(topic_->partitions.size())));
  }();
  if (!shard.ok()) {
    v1::JoinSessionResponse failure;
    *failure.mutable_failed() = ToProto(shard.status());
    return send(failure);
  }
  sessions_[session] = *shard;
  session_count_->Add(1);
  (*shard)->Join({session, std::move(frame), caller.host}, std::move(send));
}

void Coordinator::Receive(group::SessionId session, group::Frame frame) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  if (const auto shard = found->second.lock())
    shard->Receive(session, std::move(frame));
}

void Coordinator::Close(group::SessionId session) {
  const auto found = sessions_.extract(session);
  if (found.empty()) return;
  session_count_->Add(-1);
  if (const auto shard = found.mapped().lock()) shard->Close(session);
}

void Coordinator::Call(PartitionIndex index,
                       std::shared_ptr<const group::Request> request,
                       GroupCallDone done) {
  OnMetadataChanged();
  const auto shard = Find(index);
  if (!shard.ok()) return done(shard.status());
  (*shard)->Call(std::move(request), std::move(done));
}

void Coordinator::Call(PartitionIndex index,
                       std::shared_ptr<const group::KafkaRequest> request,
                       KafkaCallDone done) {
  const absl::Status ready = EnsureTopic();
  if (!ready.ok()) return done(ready);
  const auto shard = shards_.find(index);
  if (shard == shards_.end()) return done(NotCoordinatedHere(index));
  shard->second->Call(std::move(request), std::move(done));
}

void Coordinator::EndKafkaCalls() {
  ended_ = MakeError(ErrorCode::kNotCoordinator, "this broker is stopping",
                     "look for the coordinator again");
  for (const auto& [index, shard] : shards_) shard->EndKafkaCalls(ended_);
}

absl::Status Coordinator::EnsureTopic() {
  RETURN_IF_ERROR(ended_);
  OnMetadataChanged();
  return topic_ == nullptr ? CreateTopic() : absl::OkStatus();
}

absl::Status CheckGroupsSupported(const image::ClusterImage& image) {
  RETURN_IF_ERROR(CheckStarted(image));
  const int32_t level = image::LevelOf(image, image::kMetadataFeature);
  if (level >= image::kGroupsLevel) return absl::OkStatus();
  return MakeError(
      ErrorCode::kUnsupportedFeature,
      absl::StrCat("consumer groups need level ", image::kGroupsLevel,
                   " of the feature \"metadata\"; the cluster has level ",
                   level),
      "upgrade all nodes, then run `barnabas cluster features upgrade "
      "metadata`");
}

}  // namespace barnabas::broker
