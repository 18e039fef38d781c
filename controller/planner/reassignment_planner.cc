#include "controller/planner/reassignment_planner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/planner/item_error.h"
#include "controller/planner/replica_rules.h"
#include "controller/planner/yield_planner.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

using MoveBrokers = std::vector<BrokerId>;
using image::PartitionState;

constexpr char kMoveHint[] = "barnabas broker list";

absl::Status BadReplicas(const std::string& what) {
  return MakeError(ErrorCode::kInvalidReplicaAssignment, what, kMoveHint);
}

// The error for a partition of which not all replicas find a live broker.
absl::Status TooFewBrokers(size_t replicas) {
  return MakeError(ErrorCode::kInvalidReplicaAssignment,
                   absl::StrCat("there are not enough live brokers for its ",
                                replicas, " replicas"),
                   "start another broker, or give the partition fewer replicas "
                   "with barnabas partition move");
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
                                                       : "drains"));
  }
  return absl::OkStatus();
}

// Gives the partition the replicas `wanted`, or begins the move to them.
void Move(const MoveBrokers& wanted, int32_t min_in_sync,
          PartitionState& partition) {
  // The replicas without those that an unfinished move was about to add. The
  // leader and the last in-sync replica stay until another one can replace
  // them.
  const PartitionState before = partition;
  MoveBrokers present;
  for (BrokerId id : before.replicas) {
    if (!Contains(before.adding, id) || id == before.leader ||
        before.isr == MoveBrokers{id}) {
      present.push_back(id);
    }
  }
  partition.adding = Without(wanted, present);
  partition.removing = Without(present, wanted);
  partition.replicas = wanted;
  partition.replicas.insert(partition.replicas.end(),
                            partition.removing.begin(),
                            partition.removing.end());
  const MoveBrokers dropped = Without(before.replicas, partition.replicas);
  partition.elr = Without(before.elr, dropped);
  if (!dropped.empty()) {
    SetInSync(Without(before.isr, dropped), min_in_sync, partition);
  }
  TryFinishMove(partition);
}

// The moves of one call.
class Moves {
 public:
  explicit Moves(const PlanContext& context)
      : context_(context), settings_(context.image) {}

  // Adds a result if the partition changes or `wanted` is not valid, or in any
  // case if the request names the partition.
  void Add(const image::TopicState& topic, int32_t index,
           const MoveBrokers& wanted, bool named) {
    const PartitionState& before = topic.partitions[index];
    const TopicPartition key{topic.id, PartitionIndex(index)};
    absl::Status status =
        CheckReplicas(context_.image, before.replicas, wanted);
    PartitionState after = before;
    if (status.ok()) {
      Move(wanted, settings_.MinInSync(key.topic, before), after);
    }
    if (status.ok() && after == before && !named) return;
    v1::ReassignmentResult& result = AddResult(topic.name, index);
    for (BrokerId id : before.replicas) result.add_replicas_before(id.value());
    if (!status.ok()) return Fail(std::move(status), result);
    for (BrokerId id : wanted) result.add_replicas(id.value());
    result.set_changed(after != before);
    AddDifference(key, before, after, records_);
    PlanMoveYield(context_.image, key, after, yields_);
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

// Selects brokers for replicas by their rack and number of replicas.
class Spread {
 public:
  Spread(const image::ClusterImage& image, const std::set<BrokerId>& allowed) {
    image.ForEachBroker([&](const image::BrokerState& broker) {
      racks_[broker.id] = broker.rack;
      if (allowed.count(broker.id) > 0 && broker.AcceptsNewReplicas()) {
        loads_[broker.id] = 0;
      }
    });
  }

  const std::map<BrokerId, int64_t>& loads() const { return loads_; }

  void Count(BrokerId broker, int64_t change) {
    const auto found = loads_.find(broker);
    if (found != loads_.end()) found->second += change;
  }

  int64_t racks() const {
    std::set<std::string> racks;
    for (const auto& [id, load] : loads_) racks.insert(racks_.at(id));
    return static_cast<int64_t>(racks.size());
  }

  // Number of `others` in the rack of `broker`.
  int64_t SameRack(BrokerId broker, const MoveBrokers& others) const {
    const std::string& rack = racks_.at(broker);
    return std::count_if(others.begin(), others.end(), [&](BrokerId id) {
      const auto found = racks_.find(id);
      return id != broker && found != racks_.end() && found->second == rack;
    });
  }

  // Returns the best further broker for a partition on `others`, or kNoBroker.
  // Prefers brokers below their quota, if there are quotas.
  BrokerId Choose(const MoveBrokers& others,
                  const std::map<BrokerId, int64_t>& quotas = {}) const {
    using Rank = std::tuple<int64_t, bool, int64_t>;
    BrokerId best = kNoBroker;
    Rank best_rank;
    for (const auto& [id, load] : loads_) {
      if (Contains(others, id)) continue;
      const auto quota = quotas.find(id);
      const Rank rank(SameRack(id, others),
                      quota != quotas.end() && load >= quota->second, load);
      if (best != kNoBroker && rank >= best_rank) continue;
      best = id;
      best_rank = rank;
    }
    return best;
  }

 private:
  std::map<BrokerId, std::string> racks_;
  // The brokers that may get replicas, and the number of those that they have.
  std::map<BrokerId, int64_t> loads_;
};

// The replicas that a partition keeps after an unfinished move.
MoveBrokers TargetOf(const PartitionState& partition) {
  return Without(partition.replicas, partition.removing);
}

using Topics = std::vector<const image::TopicState*>;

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
  if (request.topics().empty()) {
    image.ForEachTopic(
        [&](const image::TopicState& topic) { topics.push_back(&topic); });
  }
  return topics;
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

// Returns the brokers other than `off`, with the replicas of all topics.
Spread SpreadWithout(const image::ClusterImage& image,
                     const std::set<BrokerId>& off) {
  std::set<BrokerId> others;
  image.ForEachBroker([&](const image::BrokerState& broker) {
    if (off.count(broker.id) == 0) others.insert(broker.id);
  });
  Spread spread(image, others);
  image.ForEachTopic([&](const image::TopicState& topic) {
    for (const PartitionState& partition : topic.partitions) {
      for (BrokerId id : TargetOf(partition)) spread.Count(id, 1);
    }
  });
  return spread;
}

// Adds replicas to the partitions of `topics` that have fewer than `replicas`.
void AddReplicas(const image::ClusterImage& image, int32_t replicas,
                 const Topics& topics, Moves& moves) {
  Spread spread = SpreadWithout(image, {});
  for (const image::TopicState* topic : topics) {
    for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
      MoveBrokers wanted = TargetOf(topic->partitions[i]);
      if (std::ssize(wanted) >= replicas) continue;
      while (std::ssize(wanted) < replicas) {
        const BrokerId next = spread.Choose(wanted);
        if (next == kNoBroker) break;
        spread.Count(next, 1);
        wanted.push_back(next);
      }
      if (std::ssize(wanted) < replicas) {
        moves.AddFailure(topic->name, i, TooFewBrokers(replicas));
      } else {
        moves.Add(*topic, i, wanted, /*named=*/false);
      }
    }
  }
}

// Moves all replicas that are on `off` to other brokers.
void MoveOff(const image::ClusterImage& image, const std::set<BrokerId>& off,
             const Topics& topics, Moves& moves) {
  Spread spread = SpreadWithout(image, off);
  for (const image::TopicState* topic : topics) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto index = static_cast<int32_t>(i);
      MoveBrokers wanted = TargetOf(topic->partitions[i]);
      const bool concerned =
          std::any_of(wanted.begin(), wanted.end(),
                      [&](BrokerId id) { return off.count(id) > 0; });
      if (!concerned) continue;
      bool found = true;
      for (BrokerId& id : wanted) {
        if (off.count(id) == 0) continue;
        // The brokers that the others replace do not count for the racks.
        MoveBrokers rest;
        for (BrokerId other : wanted) {
          if (off.count(other) == 0) rest.push_back(other);
        }
        const BrokerId next = spread.Choose(rest);
        found = found && next != kNoBroker;
        if (!found) break;
        spread.Count(next, 1);
        id = next;
      }
      if (found) {
        moves.Add(*topic, index, wanted, /*named=*/false);
      } else {
        moves.AddWithFewer(
            *topic, index, TargetOf(topic->partitions[i]),
            Without(wanted, MoveBrokers(off.begin(), off.end())));
      }
    }
  }
}

// Returns how many replicas each broker shall have. Brokers with the most
// replicas keep the remainder, so that fewer move.
std::map<BrokerId, int64_t> QuotasOf(const std::map<BrokerId, int64_t>& loads,
                                     int64_t total) {
  std::vector<std::pair<int64_t, BrokerId>> order;
  order.reserve(loads.size());
  for (const auto& [id, load] : loads) order.emplace_back(-load, id);
  std::sort(order.begin(), order.end());
  const auto count = static_cast<int64_t>(order.size());
  std::map<BrokerId, int64_t> quotas;
  for (int64_t i = 0; i < count; ++i) {
    quotas[order[i].second] = total / count + (i < total % count ? 1 : 0);
  }
  return quotas;
}

// Replaces those of `replicas` that are above their quota with brokers below
// theirs, unless more replicas would then share a rack.
void ReplaceOverloaded(const std::map<BrokerId, int64_t>& quotas,
                       Spread& spread, MoveBrokers& replicas) {
  for (BrokerId& id : replicas) {
    if (spread.loads().at(id) <= quotas.at(id)) continue;
    const BrokerId next = spread.Choose(Without(replicas, {id}), quotas);
    if (spread.loads().at(next) >= quotas.at(next)) continue;
    spread.Count(id, -1);
    spread.Count(next, 1);
    id = next;
  }
}

// Distributes the partitions of `topics` over the brokers `over`.
absl::Status MoveOver(const image::ClusterImage& image,
                      const std::set<BrokerId>& over, const Topics& topics,
                      Moves& moves) {
  Spread present(image, over);
  int64_t total = 0;
  for (const image::TopicState* topic : topics) {
    for (const PartitionState& partition : topic->partitions) {
      for (BrokerId id : TargetOf(partition)) present.Count(id, 1);
      total += static_cast<int64_t>(TargetOf(partition).size());
    }
  }
  if (present.loads().empty()) {
    return BadReplicas("none of the given brokers takes new replicas");
  }
  const std::map<BrokerId, int64_t> quotas = QuotasOf(present.loads(), total);
  Spread spread(image, over);
  const int64_t racks = spread.racks();
  std::vector<std::tuple<const image::TopicState*, int32_t, MoveBrokers>>
      placed;
  for (const image::TopicState* topic : topics) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto index = static_cast<int32_t>(i);
      const MoveBrokers before = TargetOf(topic->partitions[i]);
      MoveBrokers wanted;
      for (BrokerId id : before) {
        const auto load = spread.loads().find(id);
        if (load == spread.loads().end() || load->second >= quotas.at(id)) {
          continue;
        }
        // Another rack has no replica yet.
        if (spread.SameRack(id, wanted) > 0 &&
            static_cast<int64_t>(wanted.size()) < racks) {
          continue;
        }
        wanted.push_back(id);
        spread.Count(id, 1);
      }
      while (wanted.size() < before.size()) {
        const BrokerId next = spread.Choose(wanted, quotas);
        if (next == kNoBroker) break;
        wanted.push_back(next);
        spread.Count(next, 1);
      }
      placed.emplace_back(topic, index, std::move(wanted));
    }
  }
  std::map<BrokerId, int64_t> preferred;
  for (auto& [topic, index, wanted] : placed) {
    const MoveBrokers before = TargetOf(topic->partitions[index]);
    if (wanted.size() < before.size()) {
      moves.AddWithFewer(*topic, index, before, wanted);
      continue;
    }
    // The last partitions may have exceeded quotas, because a new broker takes
    // only one replica of each.
    ReplaceOverloaded(quotas, spread, wanted);
    // The first replica is the preferred leader.
    const auto first = std::min_element(
        wanted.begin(), wanted.end(),
        [&](BrokerId a, BrokerId b) { return preferred[a] < preferred[b]; });
    std::rotate(wanted.begin(), first, first + 1);
    ++preferred[wanted[0]];
    moves.Add(*topic, index, wanted, /*named=*/false);
  }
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
  moves.Add(*topic, index, wanted, /*named=*/true);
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
      MoveOff(image, off, topics, moves);
    } else if (request.min_replicas() > 0) {
      AddReplicas(image, request.min_replicas(), topics, moves);
    } else {
      RETURN_IF_ERROR(MoveOver(image, over, topics, moves));
    }
  }
  return moves.Finish(request.validate_only());
}

Records PlanMoreReplicas(const PlanContext& context,
                         const image::TopicState& topic, int32_t replicas) {
  std::set<BrokerId> all;
  context.image.ForEachBroker(
      [&](const image::BrokerState& broker) { all.insert(broker.id); });
  Spread spread(context.image, all);
  for (const PartitionState& partition : topic.partitions) {
    for (BrokerId id : TargetOf(partition)) spread.Count(id, 1);
  }
  ElectionSettings settings(context.image);
  Records records;
  for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
    const PartitionState& before = topic.partitions[i];
    // A move that an operator began ends first.
    if (!before.HasLeader() || !before.removing.empty()) continue;
    MoveBrokers wanted = before.replicas;
    while (std::ssize(wanted) < replicas) {
      const BrokerId next = spread.Choose(wanted);
      if (next == kNoBroker) break;
      spread.Count(next, 1);
      // The first replica is the preferred leader. Each new one becomes that
      // in an equal share of the partitions.
      const bool preferred = i % (std::ssize(wanted) + 1) == 0;
      wanted.insert(preferred ? wanted.begin() : wanted.end(), next);
    }
    if (wanted == before.replicas) continue;
    PartitionState after = before;
    Move(wanted, settings.MinInSync(topic.id, before), after);
    AddDifference({topic.id, PartitionIndex(i)}, before, after, records);
  }
  return records;
}

}  // namespace barnabas::planner
