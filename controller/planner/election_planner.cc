#include "controller/planner/election_planner.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "controller/planner/item_error.h"
#include "controller/planner/log_election.h"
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
#include "proto/types/topic_partition.h"

namespace barnabas::planner {
namespace {

// Returns why an in-sync replica cannot lead, or OK. `who` is for example "its
// preferred replica".
absl::Status CheckCandidate(const image::ClusterImage& image,
                            const image::PartitionState& partition, BrokerId id,
                            const std::string& who) {
  const image::BrokerState* broker = image.FindBroker(id);
  std::string why;
  std::string hint = "barnabas broker list";
  if (broker == nullptr || broker->fenced) {
    why = "is down";
    hint = "start it; it leads again when it is back and in sync";
  } else if (broker->stopping) {
    why = "is stopping";
  } else if (!Contains(partition.isr, id)) {
    why = "is not in sync";
    hint = "wait until it is: barnabas topic describe --under-replicated";
  } else if (!partition.HasLeader() && image::ComparesLogs(image)) {
    why = "waits for the comparison of the logs";
    hint = "barnabas cluster health";
  } else if (broker->draining) {
    why = "drains";
    hint = absl::StrCat("barnabas broker undrain ", id.value());
  } else {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kPreferredLeaderNotAvailable,
                   absl::StrCat(who, ", broker ", id.value(), ", ", why), hint);
}

v1::Error ErrorOf(const std::string& topic, int32_t index,
                  const absl::Status& status) {
  return ToProto(ItemError("partition", absl::StrCat(topic, ":", index),
                           "elected", status, "barnabas topic describe"));
}

// The elections of a call.
class Election {
 public:
  Election(const PlanContext& context, bool unclean)
      : context_(context), unclean_(unclean), settings_(context.image) {}

  void Consider(const image::TopicState& topic, int32_t index, bool named) {
    if (!seen_.insert({topic.id, PartitionIndex(index)}).second) return;
    const image::PartitionState& partition = topic.partitions[index];
    v1::ElectionResult result;
    result.mutable_partition()->set_topic(topic.name);
    result.mutable_partition()->set_partition(index);
    result.set_leader(partition.replicas[0].value());
    if (partition.HasLeader()) result.set_previous(partition.leader.value());
    const TopicPartition key{topic.id, PartitionIndex(index)};
    if (unclean_ && partition.isr.size() == 1 &&
        LeaderReports(key, partition,
                      internal::v1::LogReport::CONDITION_DAMAGED)) {
      return GiveUpDamage(key, partition, std::move(result));
    }
    if (unclean_ ? HasLeaderWithLog(key, partition)
                 : partition.leader == partition.replicas[0]) {
      if (unclean_) result.set_leader(partition.leader.value());
      response_.set_unchanged(response_.unchanged() + 1);
      if (named) Keep(std::move(result));
      return;
    }
    const absl::Status status = unclean_ ? ElectAny(key, partition, result)
                                         : ElectPreferred(key, partition);
    if (!status.ok()) {
      response_.set_failed(response_.failed() + 1);
      *result.mutable_error() = ErrorOf(topic.name, index, status);
    } else {
      response_.set_elected(response_.elected() + 1);
    }
    Keep(std::move(result));
  }

  command::Planned<v1::ElectLeadersResponse> Finish(bool validate_only) {
    auto planned = FinishPlan(context_, validate_only, std::move(records_),
                              std::move(response_));
    if (!validate_only) planned.yields = std::move(yields_);
    return planned;
  }

 private:
  absl::Status ElectPreferred(const TopicPartition& key,
                              const image::PartitionState& partition) {
    const BrokerId preferred = partition.replicas[0];
    RETURN_IF_ERROR(CheckCandidate(context_.image, partition, preferred,
                                   "its preferred replica"));
    PlanNextLeader(context_, key, preferred, records_, yields_);
    return absl::OkStatus();
  }

  std::vector<ReplicaLog> LogsOf(const TopicPartition& key) const {
    if (context_.logs_of == nullptr) return {};
    return context_.logs_of(key);
  }

  bool LeaderReports(const TopicPartition& key,
                     const image::PartitionState& partition,
                     internal::v1::LogReport::Condition condition) const {
    for (const ReplicaLog& log : LogsOf(key)) {
      if (log.live && log.broker == partition.leader &&
          log.report->condition() == condition) {
        return true;
      }
    }
    return false;
  }

  bool HasLeaderWithLog(const TopicPartition& key,
                        const image::PartitionState& partition) const {
    return partition.HasLeader() &&
           !LeaderReports(key, partition,
                          internal::v1::LogReport::CONDITION_MISSING);
  }

  // The leader stays, and gives up its damaged batches when it sees the loss.
  void GiveUpDamage(const TopicPartition& key,
                    const image::PartitionState& before,
                    v1::ElectionResult result) {
    image::PartitionState after = before;
    after.leader_epoch = before.leader_epoch.Next();
    after.loss = NewLoss(context_.image, after.leader_epoch,
                         internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION,
                         context_.now_ms);
    AddDifference(key, before, after, records_);
    result.set_leader(before.leader.value());
    result.set_unclean(true);
    result.set_gives_up_damage(true);
    response_.set_elected(response_.elected() + 1);
    Keep(std::move(result));
  }

  absl::Status ElectAny(const TopicPartition& key,
                        const image::PartitionState& before,
                        v1::ElectionResult& result) {
    const auto may_lead = [&](BrokerId id) {
      return IsLive(context_.image, id);
    };
    const auto live =
        std::find_if(before.replicas.begin(), before.replicas.end(), may_lead);
    if (live == before.replicas.end()) {
      return MakeError(
          ErrorCode::kPreferredLeaderNotAvailable,
          "none of its replicas is running",
          absl::StrCat("start one of them; if all are lost, run barnabas "
                       "partition reassign --off ",
                       before.replicas[0].value(), " and repeat this command"));
    }
    image::PartitionState after = before;
    if (image::ComparesLogs(context_.image)) {
      const absl::Status elected = ElectByLogs(
          context_.image, key,
          {.logs = LogsOf(key), .forced = true, .now_ms = context_.now_ms},
          settings_, after);
      if (!elected.ok()) {
        return MakeError(ErrorCode::kPreferredLeaderNotAvailable,
                         "no running replica can write its log",
                         "barnabas cluster health");
      }
      result.set_unclean(after.loss != before.loss);
    } else {
      ElectLeader(context_.image, may_lead,
                  settings_.MinInSync(key.topic, before), after);
      result.set_unclean(!after.HasLeader());
      // A replica that is being added leads only if no other one runs.
      const std::vector<BrokerId> old = Without(after.replicas, after.adding);
      if (std::none_of(old.begin(), old.end(), may_lead)) {
        after.adding.clear();
      }
      ElectUnclean(context_.image, may_lead, after);
      after.adding = before.adding;
      TryFinishMove(settings_.MinInSync(key.topic, before), after);
    }
    result.set_leader(after.leader.value());
    AddDifference(key, before, after, records_);
    return absl::OkStatus();
  }

  void Keep(v1::ElectionResult result) {
    if (response_.results_size() >= kItemsPerCallMax) return;
    *response_.add_results() = std::move(result);
  }

  const PlanContext context_;
  const bool unclean_;

  ElectionSettings settings_;
  std::set<TopicPartition> seen_;
  Records records_;
  Yields yields_;
  v1::ElectLeadersResponse response_;
};

absl::Status CheckPartition(const image::TopicState& topic, int32_t index) {
  const int32_t count = static_cast<int32_t>(topic.partitions.size());
  if (index >= 0 && index < count) return absl::OkStatus();
  return MakeError(ErrorCode::kUnknownPartition,
                   absl::StrCat("topic ", topic.name, " has no partition ",
                                index, "; its partitions are 0 to ", count - 1),
                   absl::StrCat("barnabas topic describe ", topic.name, " -p"));
}

// Unclean elections lose records, so they need the names of the partitions.
absl::Status CheckUnclean(const image::ClusterImage& image,
                          const v1::ElectLeadersRequest& request) {
  if (!request.unclean()) return absl::OkStatus();
  if (!image::Replicates(image)) {
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat("unclean elections need level ", image::kReplicationLevel,
                     " of feature \"", image::kMetadataFeature, "\""),
        "barnabas cluster features");
  }
  const auto& topics = request.topics();
  if (!topics.empty() && std::all_of(topics.begin(), topics.end(),
                                     [](const v1::TopicPartitions& topic) {
                                       return topic.partitions_size() > 0;
                                     })) {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kInvalidRequest,
                   "an unclean election needs the numbers of the partitions",
                   "barnabas partition elect TOPIC:PARTITION --unclean");
}

absl::Status ConsiderTopic(const image::ClusterImage& image,
                           const v1::TopicPartitions& asked,
                           Election& election) {
  ASSIGN_OR_RETURN(const image::TopicState* const topic,
                   view::ResolveTopic(image, asked.topic()));
  const int32_t count = static_cast<int32_t>(topic->partitions.size());
  for (const int32_t index : asked.partitions()) {
    RETURN_IF_ERROR(CheckPartition(*topic, index));
    election.Consider(*topic, index, /*named=*/true);
  }
  if (asked.partitions_size() > 0) return absl::OkStatus();
  for (int32_t index = 0; index < count; ++index) {
    election.Consider(*topic, index, /*named=*/false);
  }
  return absl::OkStatus();
}

absl::Status PlanTransfer(const PlanContext& context,
                          const v1::LeaderTransfer& transfer,
                          std::set<TopicPartition>& seen, Records& records,
                          Yields& yields, v1::ElectionResult& result) {
  ASSIGN_OR_RETURN(const image::TopicState* const topic,
                   view::ResolveTopic(context.image, transfer.topic()));
  result.mutable_partition()->set_topic(topic->name);
  RETURN_IF_ERROR(CheckPartition(*topic, transfer.partition()));
  const TopicPartition key{topic->id, PartitionIndex(transfer.partition())};
  if (!seen.insert(key).second) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the call names it more than once", "name it once");
  }
  const image::PartitionState& partition =
      topic->partitions[transfer.partition()];
  const BrokerId successor(transfer.broker_id());
  if (partition.HasLeader()) result.set_previous(partition.leader.value());
  if (partition.leader == successor) return absl::OkStatus();
  RETURN_IF_ERROR(CheckCandidate(context.image, partition, successor,
                                 "the requested leader"));
  PlanNextLeader(context, key, successor, records, yields);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<command::Planned<v1::TransferLeadersResponse>> PlanTransfers(
    const PlanContext& context, const v1::TransferLeadersRequest& request) {
  RETURN_IF_ERROR(CheckItemCount("partitions", request.transfers_size()));
  v1::TransferLeadersResponse response;
  std::set<TopicPartition> seen;
  Records records;
  Yields yields;
  for (const v1::LeaderTransfer& transfer : request.transfers()) {
    v1::ElectionResult& result = *response.add_results();
    result.mutable_partition()->set_topic(view::TextOf(transfer.topic()));
    result.mutable_partition()->set_partition(transfer.partition());
    result.set_leader(transfer.broker_id());
    const absl::Status status =
        PlanTransfer(context, transfer, seen, records, yields, result);
    if (status.ok()) continue;
    *result.mutable_error() =
        ErrorOf(result.partition().topic(), transfer.partition(), status);
  }
  auto planned = FinishPlan(context, request.validate_only(),
                            std::move(records), std::move(response));
  if (!request.validate_only()) planned.yields = std::move(yields);
  return planned;
}

absl::StatusOr<command::Planned<v1::ElectLeadersResponse>> PlanElection(
    const PlanContext& context, const v1::ElectLeadersRequest& request) {
  RETURN_IF_ERROR(CheckUnclean(context.image, request));
  Election election(context, request.unclean());
  int64_t named = 0;
  for (const v1::TopicPartitions& topic : request.topics()) {
    named += std::max(1, topic.partitions_size());
  }
  if (named > 0) RETURN_IF_ERROR(CheckItemCount("partitions", named));
  for (const v1::TopicPartitions& topic : request.topics()) {
    RETURN_IF_ERROR(ConsiderTopic(context.image, topic, election));
  }
  if (request.topics().empty()) {
    context.image.ForEachTopic([&](const image::TopicState& topic) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        election.Consider(topic, static_cast<int32_t>(i), /*named=*/false);
      }
    });
  }
  return election.Finish(request.validate_only());
}

}  // namespace barnabas::planner
