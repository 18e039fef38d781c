#include "controller/planner/reassignment_planner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/planner/image_layout.h"
#include "controller/planner/item_error.h"
#include "controller/planner/replica_rules.h"
#include "controller/planner/yield_planner.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"
#include "metadata/placement/leveling.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

using MoveBrokers = std::vector<BrokerId>;
using image::PartitionState;
using placement::kNobody;

constexpr char kMoveHint[] = "barnabas broker list";

absl::Status BadReplicas(const std::string& what) {
  return MakeError(ErrorCode::kInvalidReplicaAssignment, what, kMoveHint);
}

// The error for a partition of which not all replicas find a live broker.
absl::Status TooFewBrokers(size_t replicas) {
  return MakeError(ErrorCode::kInvalidReplicaAssignment,
                   absl::StrCat("there are not enough live brokers for its ",
                                replicas, " replicas"),
                   "start another broker, free a full disk, or give the "
                   "partition fewer replicas with barnabas partition move");
}

absl::Status CheckReplicas(const image::ClusterImage& image,
                           const MoveBrokers& present,
                           const MoveBrokers& wanted) {
  if (wanted.empty() ||
      static_cast<int64_t>(wanted.size()) > kReplicationFactorMax) {
    return BadReplicas(absl::StrCat(wanted.size(), " replicas, not 1…",
                                    kReplicationFactorMax));
  }
  std::set<BrokerId> seen;
  for (BrokerId id : wanted) {
    const image::BrokerState* broker = image.FindBroker(id);
    const std::string who = absl::StrCat("broker ", id.value());
    if (!seen.insert(id).second) return BadReplicas(who + " is named twice");
    if (broker == nullptr) return BadReplicas(who + " is not registered");
    // A replica that exists may stay on a broker that is down.
    if (Contains(present, id) || broker->AcceptsNewReplicas()) continue;
    return BadReplicas(absl::StrCat(who, " takes no new replicas: it ",
                                    broker->fenced     ? "is down"
                                    : broker->stopping ? "is stopping"
                                    : broker->leaving  ? "is leaving"
                                                       : "drains"));
  }
  return absl::OkStatus();
}

// The replicas that a partition keeps after an unfinished move.
MoveBrokers TargetOf(const PartitionState& partition) {
  return Without(partition.replicas, partition.removing);
}

// The moves of one call.
class Moves {
 public:
  explicit Moves(const PlanContext& context)
      : context_(context), settings_(context.image) {}

  // Adds a result if the partition changes or `wanted` is not valid, or in any
  // case if the request names the partition.
  void Add(const image::TopicState& topic, int32_t index,
           const MoveBrokers& wanted, bool named, bool pins = false) {
    const PartitionState& before = topic.partitions[index];
    const TopicPartition key{topic.id, PartitionIndex(index)};
    absl::Status status =
        CheckReplicas(context_.image, before.replicas, wanted);
    PartitionState after = before;
    if (status.ok()) {
      if (named || wanted != TargetOf(before)) after.placement.move_goal = 0;
      if (pins && image::Balances(context_.image)) {
        after.placement = {.pinned = true};
      } else if (!named && wanted != TargetOf(before)) {
        RememberNamedReplicas(after);
      }
      BeginMove(wanted, settings_.MinInSync(key.topic, before), after);
    }
    if (status.ok() && after == before && !named) return;
    v1::ReassignmentResult& result = AddResult(topic.name, index);
    for (BrokerId id : before.replicas) result.add_replicas_before(id.value());
    if (!status.ok()) return Fail(std::move(status), result);
    for (BrokerId id : wanted) result.add_replicas(id.value());
    result.set_changed(after.replicas != before.replicas ||
                       after.removing != before.removing);
    AddDifference(key, before, after, records_);
    PlanMoveYield(context_.image, key, after, yields_);
  }

  void Unpin(const image::TopicState& topic, int32_t index) {
    const PartitionState& before = topic.partitions[index];
    PartitionState after = before;
    after.placement.pinned = false;
    after.placement.named_replicas.clear();
    AddResult(topic.name, index).set_changed(after != before);
    AddDifference({topic.id, PartitionIndex(index)}, before, after, records_);
  }

  // Adds the partitions that have changed in `layout`, or must change.
  void AddAll(const ImageLayout& layout, bool pins = false) {
    for (int i = 0; i < layout.size(); ++i) {
      const MoveBrokers before = TargetOf(layout.StateOf(i));
      MoveBrokers wanted = layout.IdsOf(i);
      std::erase_if(wanted, [&](BrokerId id) {
        return layout.brokers()[layout.NumberOf(id)].role ==
               ImageLayout::Role::kDeparting;
      });
      if (wanted.size() < before.size()) {
        AddWithFewer(layout.TopicOf(i), layout.IndexOf(i), before, wanted);
      } else if (pins || wanted != before) {
        Add(layout.TopicOf(i), layout.IndexOf(i), wanted, /*named=*/false,
            pins);
      }
    }
  }

  // Only `found` remain for a partition whose replicas should be as many as
  // `before`.
  void AddWithFewer(const image::TopicState& topic, int32_t index,
                    const MoveBrokers& before, const MoveBrokers& found) {
    absl::Status error = TooFewBrokers(before.size());
    if (!topic.IsInternal() || found.empty()) {
      return AddFailure(topic.name, index, std::move(error));
    }
    for (BrokerId id : Without(before, found)) {
      const image::BrokerState* broker = context_.image.FindBroker(id);
      if (broker == nullptr || !broker->AcceptsNewReplicas()) continue;
      return AddFailure(
          topic.name, index,
          WithHint(
              std::move(error),
              absl::StrCat(
                  "start another broker, or first run barnabas broker drain ",
                  id.value(), " to continue with fewer replicas")));
    }
    Add(topic, index, found, /*named=*/false);
  }

  void AddFailure(const std::string& topic, int32_t index,
                  absl::Status status) {
    Fail(std::move(status), AddResult(topic, index));
  }

  absl::StatusOr<command::Planned<v1::ReassignPartitionsResponse>> Finish(
      bool validate_only) {
    if (static_cast<int64_t>(records_.size()) > kRecordsPerPlanMax) {
      return MakeError(
          ErrorCode::kLimitExceeded,
          absl::StrCat("the call would move ", records_.size(),
                       " partitions, at most ", kRecordsPerPlanMax),
          "move one topic at a time: --topic");
    }
    auto planned = FinishPlan(context_, validate_only, std::move(records_),
                              std::move(response_));
    if (!validate_only) planned.yields = std::move(yields_);
    return planned;
  }

 private:
  v1::ReassignmentResult& AddResult(const std::string& topic, int32_t index) {
    v1::ReassignmentResult& result = *response_.add_results();
    result.mutable_partition()->set_topic(topic);
    result.mutable_partition()->set_partition(index);
    return result;
  }

  void Fail(absl::Status status, v1::ReassignmentResult& result) {
    const std::string name = absl::StrCat(result.partition().topic(), ":",
                                          result.partition().partition());
    *result.mutable_error() = ToProto(
        ItemError("partition", name, "moved", std::move(status), kMoveHint));
  }

  const PlanContext& context_;

  ElectionSettings settings_;
  Records records_;
  Yields yields_;
  v1::ReassignPartitionsResponse response_;
};

absl::StatusOr<Topics> SelectTopics(
    const image::ClusterImage& image,
    const v1::ReassignPartitionsRequest& request) {
  Topics topics;
  std::set<TopicId> seen;
  for (const v1::TopicRef& reference : request.topics()) {
    ASSIGN_OR_RETURN(const image::TopicState* const topic,
                     view::ResolveTopic(image, reference));
    if (seen.insert(topic->id).second) topics.push_back(topic);
  }
  return request.topics().empty() ? AllTopics(image) : topics;
}

absl::StatusOr<std::set<BrokerId>> SelectBrokers(
    const image::ClusterImage& image,
    const google::protobuf::RepeatedField<int32_t>& ids) {
  std::set<BrokerId> brokers;
  for (int32_t id : ids) {
    if (image.FindBroker(BrokerId(id)) == nullptr) {
      return MakeError(ErrorCode::kBrokerNotRegistered,
                       absl::StrCat("partitions not moved: no broker has the "
                                    "id ",
                                    id),
                       kMoveHint);
    }
    brokers.insert(BrokerId(id));
  }
  return brokers;
}

// Returns a layout in which all brokers other than `off` take replicas.
ImageLayout LayoutWithout(const PlanContext& context, const Topics& topics,
                          const std::set<BrokerId>& off) {
  std::map<BrokerId, int64_t> selected;
  for (const image::TopicState* topic : topics) {
    for (const PartitionState& partition : topic->partitions) {
      for (const BrokerId id : partition.replicas) ++selected[id];
    }
  }
  return {context.image, topics, [&](const image::BrokerState& broker) {
            using Role = ImageLayout::Role;
            return ImageLayout::Broker{
                .id = broker.id,
                .role = off.contains(broker.id)       ? Role::kDeparting
                        : broker.AcceptsNewReplicas() ? Role::kMember
                                                      : Role::kPassive,
                .standing = context.disk_of(broker.id),
                .replicas = context.image.CountPartitionsOn(broker.id) -
                            selected[broker.id]};
          }};
}

// Replaces the replica `from`, or adds one. Returns its broker, or kNobody.
int PlaceReplica(int partition, int from, ImageLayout& layout) {
  // A move to a full disk would not end.
  const int to =
      layout.Choose(partition, from, placement::kAnyRank, [&](int broker) {
        return layout.brokers()[broker].standing !=
               placement::Standing::kFullDisk;
      });
  if (to != kNobody) layout.Apply({partition, from, to});
  return to;
}

void ReplaceDeparting(ImageLayout& layout) {
  for (int i = 0; i < layout.size(); ++i) {
    for (const int broker : ImageLayout::Replicas(layout.ReplicasOf(i))) {
      if (layout.brokers()[broker].role == ImageLayout::Role::kDeparting)
        PlaceReplica(i, broker, layout);
    }
  }
}

// Adds replicas to the partitions that have fewer than `replicas`.
void AddReplicas(int32_t replicas, ImageLayout layout, Moves& moves) {
  for (int i = 0; i < layout.size(); ++i) {
    int64_t missing = replicas - std::ssize(layout.ReplicasOf(i));
    if (missing <= 0) continue;
    while (missing > 0 && PlaceReplica(i, kNobody, layout) != kNobody)
      --missing;
    if (missing > 0) {
      moves.AddFailure(layout.TopicOf(i).name, layout.IndexOf(i),
                       TooFewBrokers(replicas));
    } else {
      moves.Add(layout.TopicOf(i), layout.IndexOf(i), layout.IdsOf(i),
                /*named=*/false);
    }
  }
}

// Distributes the partitions of `topics` over the brokers `over`.
absl::Status MoveOver(const PlanContext& context,
                      const std::set<BrokerId>& over, const Topics& topics,
                      bool names_topics, Moves& moves) {
  int32_t named = 0;
  ImageLayout layout(
      context.image, topics, [&](const image::BrokerState& broker) {
        using Role = ImageLayout::Role;
        if (!over.contains(broker.id) || !broker.AcceptsNewReplicas())
          return ImageLayout::Broker{broker.id, Role::kDeparting};
        ++named;
        return ImageLayout::Broker{broker.id, Role::kMember};
      });
  if (named == 0)
    return BadReplicas("none of the given brokers takes new replicas");
  ReplaceDeparting(layout);
  placement::StepRules rules(&layout);
  placement::SpreadOverRacks(rules);
  placement::LevelReplicas(rules);
  placement::LevelLeaders(rules);
  moves.AddAll(layout, /*pins=*/names_topics &&
                           named < image::LiveBrokerCount(context.image));
  return absl::OkStatus();
}

absl::Status MoveNamed(const image::ClusterImage& image,
                       const v1::PartitionReassignment& asked,
                       std::set<TopicPartition>& seen, Moves& moves) {
  ASSIGN_OR_RETURN(const image::TopicState* const topic,
                   view::ResolveTopic(image, asked.topic()));
  const int32_t index = asked.partition();
  if (index < 0 || index >= static_cast<int64_t>(topic->partitions.size())) {
    return MakeError(
        ErrorCode::kUnknownPartition,
        absl::StrCat("the topic has ", topic->partitions.size(),
                     " partitions, numbered from 0"),
        absl::StrCat("barnabas topic describe ", topic->name, " -p"));
  }
  if (!seen.insert({topic->id, PartitionIndex(index)}).second) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the call names it more than once", "name it once");
  }
  const PartitionState& partition = topic->partitions[index];
  MoveBrokers wanted;
  for (int32_t id : asked.replicas()) wanted.push_back(BrokerId(id));
  if (asked.unpin()) {
    if (asked.cancel() || !wanted.empty()) {
      return MakeError(ErrorCode::kInvalidRequest, "unpin changes no replicas",
                       "give only one of replicas, cancel and unpin");
    }
    moves.Unpin(*topic, index);
    return absl::OkStatus();
  }
  if (asked.cancel()) {
    if (!wanted.empty()) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "a cancelled move has no new replicas",
                       "give replicas or cancel, not both");
    }
    if (partition.adding.empty() && partition.removing.empty()) {
      return MakeError(ErrorCode::kNothingToChange, "it is not being moved",
                       "barnabas partition status");
    }
    wanted = Without(partition.replicas, partition.adding);
  }
  moves.Add(*topic, index, wanted, /*named=*/true, /*pins=*/!asked.cancel());
  return absl::OkStatus();
}

absl::Status CheckRequest(const image::ClusterImage& image,
                          const v1::ReassignPartitionsRequest& request) {
  if (!image::Replicates(image)) {
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat("replicas move from level ", image::kReplicationLevel,
                     " of feature \"", image::kMetadataFeature,
                     "\" on, the cluster is at ",
                     image::LevelOf(image, image::kMetadataFeature)),
        "barnabas cluster features");
  }
  const int ways = (request.partitions().empty() ? 0 : 1) +
                   (request.off_brokers().empty() ? 0 : 1) +
                   (request.over_brokers().empty() ? 0 : 1) +
                   (request.min_replicas() == 0 ? 0 : 1);
  if (ways != 1 || request.min_replicas() < 0) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "a request needs either partitions, or brokers to move "
                     "replicas off, or brokers to distribute them over, or a "
                     "positive number of replicas",
                     "barnabas partition reassign --help");
  }
  if (request.partitions().empty()) return absl::OkStatus();
  return CheckItemCount("partitions", request.partitions_size());
}

}  // namespace

absl::StatusOr<command::Planned<v1::ReassignPartitionsResponse>>
PlanReassignment(const PlanContext& context,
                 const v1::ReassignPartitionsRequest& request) {
  const image::ClusterImage& image = context.image;
  RETURN_IF_ERROR(CheckRequest(image, request));
  Moves moves(context);
  std::set<TopicPartition> seen;
  for (const v1::PartitionReassignment& asked : request.partitions()) {
    absl::Status status = MoveNamed(image, asked, seen, moves);
    if (status.ok()) continue;
    moves.AddFailure(view::TextOf(asked.topic()), asked.partition(),
                     std::move(status));
  }
  if (request.partitions().empty()) {
    ASSIGN_OR_RETURN(const Topics topics, SelectTopics(image, request));
    ASSIGN_OR_RETURN(const std::set<BrokerId> off,
                     SelectBrokers(image, request.off_brokers()));
    ASSIGN_OR_RETURN(const std::set<BrokerId> over,
                     SelectBrokers(image, request.over_brokers()));
    if (!off.empty()) {
      ImageLayout layout = LayoutWithout(context, topics, off);
      ReplaceDeparting(layout);
      moves.AddAll(layout);
    } else if (request.min_replicas() > 0) {
      AddReplicas(request.min_replicas(), LayoutWithout(context, topics, {}),
                  moves);
    } else {
      RETURN_IF_ERROR(
          MoveOver(context, over, topics, !request.topics().empty(), moves));
    }
  }
  return moves.Finish(request.validate_only());
}

Records PlanMoreReplicas(const PlanContext& context,
                         const image::TopicState& topic, int32_t replicas) {
  ImageLayout layout = LayoutWithout(context, {&topic}, {});
  ElectionSettings settings(context.image);
  Records records;
  for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
    const PartitionState& before = topic.partitions[i];
    // A move that an operator began ends first.
    if (!before.HasLeader() || !before.removing.empty()) continue;
    MoveBrokers wanted = before.replicas;
    while (std::ssize(wanted) < replicas) {
      const int placed = PlaceReplica(i, kNobody, layout);
      if (placed == kNobody) break;
      const BrokerId next = layout.brokers()[placed].id;
      // The first replica is the preferred leader. Each new one becomes that
      // in an equal share of the partitions.
      const bool preferred = i % (std::ssize(wanted) + 1) == 0;
      wanted.insert(preferred ? wanted.begin() : wanted.end(), next);
    }
    if (wanted == before.replicas) continue;
    PartitionState after = before;
    if (image::Balances(context.image))
      after.placement.move_goal = v1::BALANCE_GOAL_REPLICAS;
    BeginMove(wanted, settings.MinInSync(topic.id, before), after);
    AddDifference({topic.id, PartitionIndex(i)}, before, after, records);
  }
  return records;
}

}  // namespace barnabas::planner
