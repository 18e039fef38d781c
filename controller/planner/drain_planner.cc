#include "controller/planner/drain_planner.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/planner/item_error.h"
#include "controller/planner/replica_rules.h"
#include "controller/planner/yield_planner.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/scope_name.h"
#include "metadata/image/topic_state.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/topic_partition.h"

namespace barnabas::planner {
namespace {

// The most partitions in a result and in a message.
constexpr int kNamedMax = 100;
constexpr int kListedMax = 3;

using IdList = google::protobuf::RepeatedField<int32_t>;

absl::Status CheckLevel(const image::ClusterImage& image) {
  const int32_t level = image::LevelOf(image, image::kMetadataFeature);
  if (level >= image::kDrainingLevel) return absl::OkStatus();
  return MakeError(
      ErrorCode::kUnsupportedFeature,
      absl::StrCat("brokers drain from level ", image::kDrainingLevel,
                   " of feature \"", image::kMetadataFeature,
                   "\" on, the cluster stands at ", level),
      absl::StrCat("barnabas cluster features upgrade ",
                   image::kMetadataFeature, " ", image::kDrainingLevel));
}

absl::StatusOr<const image::BrokerState*> Known(
    const image::ClusterImage& image, int32_t id, std::set<int32_t>& seen) {
  const image::BrokerState* broker = image.FindBroker(BrokerId(id));
  if (broker == nullptr) {
    return MakeError(ErrorCode::kBrokerNotRegistered,
                     "the cluster has no broker of this id",
                     "barnabas broker list");
  }
  if (!seen.insert(id).second) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the call names it more than once", "name it once");
  }
  return broker;
}

void SetDraining(const image::BrokerState& broker, bool draining,
                 Records& records) {
  if (broker.draining == draining) return;
  internal::v1::BrokerChangeRecord* change =
      records.emplace_back().mutable_broker_change();
  change->set_broker_id(broker.id.value());
  change->set_broker_epoch(broker.epoch.value());
  change->set_draining(draining);
  if (broker.leaving) change->set_leaving(false);
}

void Name(const image::ClusterImage& image, const TopicPartition& key,
          v1::BrokerResult& result) {
  if (result.remaining_size() >= kNamedMax) return;
  v1::PartitionName* name = result.add_remaining();
  name->set_topic(image.FindTopic(key.topic)->name);
  name->set_partition(key.partition.value());
}

// Moves the leadership of the broker's partitions to replicas outside
// `draining`, where possible.
void HandOver(const PlanContext& context, BrokerId broker,
              const std::set<int32_t>& draining, Records& records,
              Yields& yields, v1::BrokerResult& result) {
  const image::ClusterImage& image = context.image;
  const std::vector<TopicPartition> hosted = image.PartitionsOn(broker);
  result.set_replicas(static_cast<int32_t>(hosted.size()));
  for (const TopicPartition& key : hosted) {
    const image::PartitionState& partition = *image.FindPartition(key);
    if (partition.leader != broker) continue;
    const BrokerId next_leader =
        ChooseNextLeader(image, partition, [&](BrokerId id) {
          const image::BrokerState* other = image.FindBroker(id);
          return other != nullptr && other->AcceptsNewReplicas() &&
                 draining.count(id.value()) == 0;
        });
    if (next_leader == kNoBroker) {
      result.set_remaining_leaders(result.remaining_leaders() + 1);
      Name(image, key, result);
      continue;
    }
    result.set_moved_leaders(result.moved_leaders() + 1);
    PlanNextLeader(context, key, next_leader, records, yields);
  }
}

void FailDrain(int32_t id, std::string_view not_done,
               const absl::Status& status, v1::BrokerResult& result) {
  *result.mutable_error() = ToProto(ItemError(
      "broker", absl::StrCat(id), not_done, status, "barnabas broker list"));
}

// Returns for example "orders[0], orders[2] and 5 more".
std::string ListReplicas(const v1::BrokerResult& result) {
  std::string text;
  const int named = std::min(result.remaining_size(), kListedMax);
  for (int i = 0; i < named; ++i) {
    absl::StrAppend(&text, i == 0 ? "" : ", ", result.remaining(i).topic(), "[",
                    result.remaining(i).partition(), "]");
  }
  if (result.replicas() > named) {
    absl::StrAppend(&text, " and ", result.replicas() - named, " more");
  }
  return text;
}

absl::Status CheckRemovable(const image::ClusterImage& image,
                            const image::BrokerState& broker, bool connected,
                            v1::BrokerResult& result) {
  const std::string id = broker.id.ToString();
  const std::string with_move =
      absl::StrCat("barnabas broker decommission ", id, " --move");
  if (!broker.fenced || connected) {
    if (broker.leaving && image.CountPartitionsOn(broker.id) == 0)
      return MakeError(ErrorCode::kBrokerInUse, "it is still running",
                       "stop its process");
    return MakeError(
        ErrorCode::kBrokerInUse, "it is still running",
        image::Balances(image)
            ? with_move
            : absl::StrCat("barnabas broker drain ", id,
                           ", then stop its process, then decommission it"));
  }
  const std::vector<TopicPartition> hosted = image.PartitionsOn(broker.id);
  if (hosted.empty()) return absl::OkStatus();
  result.set_replicas(static_cast<int32_t>(hosted.size()));
  for (const TopicPartition& key : hosted) Name(image, key, result);
  return MakeError(
      ErrorCode::kBrokerInUse,
      absl::StrCat("it holds ", hosted.size(), " replica",
                   hosted.size() == 1 ? "" : "s", ": ", ListReplicas(result)),
      image::Balances(image) ? with_move
      : image::Replicates(image)
          ? absl::StrCat("barnabas partition reassign --off ", id)
          : std::string("delete those topics, or start the broker again and "
                        "keep it: replicas cannot be moved in this release"));
}

// Marks a broker as leaving, if the brokers outside `named` can take its
// replicas. Internal topics continue with fewer.
absl::Status BeginLeaving(const image::ClusterImage& image,
                          const image::BrokerState& broker, const IdList& named,
                          Records& records, v1::BrokerResult& result) {
  int32_t staying = 0;
  image.ForEachBroker([&](const image::BrokerState& other) {
    // The replicas of such a broker were replaced, because it is gone.
    if (other.fenced && image.CountPartitionsOn(other.id) == 0) return;
    if (!other.leaving &&
        std::count(named.begin(), named.end(), other.id.value()) == 0)
      ++staying;
  });
  const std::vector<TopicPartition> hosted = image.PartitionsOn(broker.id);
  for (const TopicPartition& key : hosted) {
    const image::TopicState& topic = *image.FindTopic(key.topic);
    const int32_t needed =
        topic.IsInternal() ? 1 : image.FindPartition(key)->ReplicationFactor();
    if (needed <= staying) continue;
    return MakeError(ErrorCode::kBrokerInUse,
                     absl::StrCat("topic ", topic.name, " needs ", needed,
                                  needed == 1 ? " broker" : " brokers",
                                  ", and ", staying, " would remain"),
                     "add a broker first, or give the topic fewer replicas "
                     "with barnabas partition move");
  }
  result.clear_remaining();
  result.set_replicas(static_cast<int32_t>(hosted.size()));
  result.set_leaving(true);
  result.set_changed(!broker.leaving);
  if (broker.leaving) return absl::OkStatus();
  auto& change = *records.emplace_back().mutable_broker_change();
  change.set_broker_id(broker.id.value());
  change.set_broker_epoch(broker.epoch.value());
  change.set_draining(true);
  change.set_leaving(true);
  return absl::OkStatus();
}

}  // namespace

void PlanRemoval(const image::ClusterImage& image,
                 const image::BrokerState& broker, Records& records) {
  const std::string name = broker.id.ToString();
  for (const auto& [key, value] :
       image.Settings(image::ConfigScope::kBroker, name)) {
    internal::v1::ConfigRecord* unset = records.emplace_back().mutable_config();
    unset->set_scope(std::string(image::NameOf(image::ConfigScope::kBroker)));
    unset->set_name(name);
    unset->set_key(key);
  }
  internal::v1::UnregisterBrokerRecord* gone =
      records.emplace_back().mutable_unregister_broker();
  gone->set_broker_id(broker.id.value());
  gone->set_broker_epoch(broker.epoch.value());
}

absl::StatusOr<command::Planned<v1::DrainBrokersResponse>> PlanDrain(
    const PlanContext& context, const v1::DrainBrokersRequest& request) {
  RETURN_IF_ERROR(CheckItemCount("brokers", request.broker_ids_size()));
  RETURN_IF_ERROR(CheckLevel(context.image));
  v1::DrainBrokersResponse response;
  Records records;
  Yields yields;
  const std::set<int32_t> all(request.broker_ids().begin(),
                              request.broker_ids().end());
  std::set<int32_t> seen;
  for (const int32_t id : request.broker_ids()) {
    v1::BrokerResult& result = *response.add_results();
    result.set_broker_id(id);
    const auto broker = Known(context.image, id, seen);
    if (!broker.ok()) {
      FailDrain(id, "drained", broker.status(), result);
      continue;
    }
    result.set_changed(!(*broker)->draining);
    SetDraining(**broker, true, records);
    HandOver(context, (*broker)->id, all, records, yields, result);
  }
  auto planned = FinishPlan(context, request.validate_only(),
                            std::move(records), std::move(response));
  if (!request.validate_only()) planned.yields = std::move(yields);
  return planned;
}

absl::StatusOr<command::Planned<v1::UndrainBrokersResponse>> PlanUndrain(
    const PlanContext& context, const v1::UndrainBrokersRequest& request) {
  RETURN_IF_ERROR(CheckItemCount("brokers", request.broker_ids_size()));
  v1::UndrainBrokersResponse response;
  Records records;
  std::set<int32_t> seen;
  for (const int32_t id : request.broker_ids()) {
    v1::BrokerResult& result = *response.add_results();
    result.set_broker_id(id);
    const auto broker = Known(context.image, id, seen);
    if (!broker.ok()) {
      FailDrain(id, "undrained", broker.status(), result);
      continue;
    }
    result.set_changed((*broker)->draining);
    result.set_replicas(
        static_cast<int32_t>(context.image.PartitionsOn((*broker)->id).size()));
    SetDraining(**broker, false, records);
  }
  return FinishPlan(context, request.validate_only(), std::move(records),
                    std::move(response));
}

absl::StatusOr<command::Planned<v1::DecommissionBrokersResponse>>
PlanDecommission(const PlanContext& context,
                 const v1::DecommissionBrokersRequest& request,
                 absl::FunctionRef<bool(BrokerId)> connected) {
  RETURN_IF_ERROR(CheckItemCount("brokers", request.broker_ids_size()));
  if (request.move())
    RETURN_IF_ERROR(image::RequireLevel(context.image, image::kBalanceLevel,
                                        "a decommission with moves"));
  v1::DecommissionBrokersResponse response;
  Records records;
  std::set<int32_t> seen;
  for (const int32_t id : request.broker_ids()) {
    v1::BrokerResult& result = *response.add_results();
    result.set_broker_id(id);
    const auto broker = Known(context.image, id, seen);
    absl::Status status = broker.status();
    if (status.ok()) {
      status = CheckRemovable(context.image, **broker, connected((*broker)->id),
                              result);
    }
    if (broker.ok() && !status.ok() && request.move()) {
      status = BeginLeaving(context.image, **broker, request.broker_ids(),
                            records, result);
      if (status.ok()) continue;
    }
    if (!status.ok()) {
      FailDrain(id, "decommissioned", status, result);
      continue;
    }
    result.set_changed(true);
    PlanRemoval(context.image, **broker, records);
  }
  return FinishPlan(context, request.validate_only(), std::move(records),
                    std::move(response));
}

}  // namespace barnabas::planner
