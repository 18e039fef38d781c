#include "controller/planner/isr_planner.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/planner/broker_check.h"
#include "controller/planner/item_error.h"
#include "controller/planner/remote_planner.h"
#include "controller/planner/replica_rules.h"
#include "controller/planner/yield_planner.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/topic_state.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

using image::PartitionState;
using internal::v1::PartitionProposal;

constexpr char kProposalHint[] = "apply the latest metadata and propose again";

absl::Status ProposalRefused(ErrorCode code, const std::string& what) {
  return MakeError(code, what, kProposalHint);
}

absl::Status CheckCaller(const image::ClusterImage& image,
                         const internal::v1::AlterPartitionsRequest& request) {
  RETURN_IF_ERROR(CheckBrokerEpoch(image, request.broker_id(),
                                   request.broker_epoch(),
                                   "partitions not changed"));
  if (!image::Replicates(image)) {
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat("partitions not changed: brokers copy records from level ",
                     image::kReplicationLevel, " of feature \"",
                     image::kMetadataFeature, "\" on"),
        "barnabas cluster features");
  }
  if (request.proposals_size() > kRecordsPerPlanMax) {
    return MakeError(ErrorCode::kLimitExceeded,
                     absl::StrCat("the call has ", request.proposals_size(),
                                  " proposals, at most ", kRecordsPerPlanMax),
                     "split the call");
  }
  return absl::OkStatus();
}

// The proposals of one call.
class Proposals {
 public:
  Proposals(const PlanContext& context, BrokerId caller)
      : context_(context),
        image_(context.image),
        caller_(caller),
        settings_(context.image) {}

  Records TakeRecords() { return std::move(records_); }
  Yields TakeYields() { return std::move(yields_); }

  absl::Status Add(const PartitionProposal& proposal) {
    if (proposal.has_store()) return AddRemote({}, proposal);
    const std::optional<TopicId> topic = TopicId::Parse(proposal.topic_id());
    if (!topic.has_value() || image_.FindTopic(*topic) == nullptr) {
      return ProposalRefused(ErrorCode::kUnknownTopic, "no topic has this id");
    }
    const TopicPartition key{*topic, PartitionIndex(proposal.partition())};
    const PartitionState* const present = Find(key);
    if (present == nullptr) {
      return ProposalRefused(ErrorCode::kUnknownPartition,
                             "the topic has no such partition");
    }
    if (proposal.has_remote()) return AddRemote(key, proposal);
    if (proposal.refuses_leader() || proposal.log_start() > 0) {
      return AddWithoutPartitionEpoch(key, proposal, *present);
    }
    if (WasCarriedOut(proposal, *present)) return absl::OkStatus();
    RETURN_IF_ERROR(CheckEpochs(proposal, *present));
    PartitionState after = *present;
    if (proposal.log_lost()) {
      LoseLog(key, after);
    } else if (proposal.has_successor()) {
      RETURN_IF_ERROR(ChangeLeader(BrokerId(proposal.successor()), after));
    } else {
      RETURN_IF_ERROR(ChangeInSync(key, proposal, after));
    }
    // The last member stays in the ISR, although it has lost its log.
    if (!proposal.log_lost() || !IsMember(after))
      TryFinishMove(settings_.MinInSync(key.topic, after), after);
    // The last replica keeps its roles until its log is restored.
    if (proposal.log_lost() && after == *present && IsMember(after)) {
      return absl::OkStatus();
    }
    const bool deposed = !proposal.log_lost() && !proposal.has_successor() &&
                         after.leader != caller_;
    Commit(key, *present, std::move(after));
    if (!deposed) return absl::OkStatus();
    return ProposalRefused(
        ErrorCode::kFencedLeaderEpoch,
        absl::StrCat("the followers cannot connect to broker ", caller_.value(),
                     ", so another one leads now"));
  }

 private:
  // Returns the state after the proposals so far, or nullptr.
  const PartitionState* Find(const TopicPartition& key) const {
    const auto changed = changed_.find(key);
    return changed == changed_.end() ? image_.FindPartition(key)
                                     : &changed->second;
  }

  // Writes a record even if the state remains the same: it increases the
  // partition epoch, so that no earlier proposal of the leader can be accepted.
  // The replay of the record increases the epochs in the same way.
  void Commit(const TopicPartition& key, const PartitionState& before,
              PartitionState after) {
    if (after == before) {
      AddPartitionChange(key, records_);
    } else {
      AddDifference(key, before, after, records_);
    }
    after.partition_epoch = before.partition_epoch.Next();
    if (after.leader != before.leader) {
      after.leader_epoch = before.leader_epoch.Next();
    }
    PlanMoveYield(image_, key, after, yields_);
    changed_.insert_or_assign(key, std::move(after));
  }

  absl::Status AddRemote(const TopicPartition& key,
                         const PartitionProposal& proposal) {
    // The image lacks the earlier proposals of this call.
    if (changed_.contains(key) || !remote_.insert(key).second)
      return ProposalRefused(ErrorCode::kVersionMismatch,
                             "the call has changed it already");
    ASSIGN_OR_RETURN(auto record,
                     PlanRemoteRecord(context_, caller_, proposal));
    records_.push_back(std::move(record));
    return absl::OkStatus();
  }

  // A trim or a refusal holds whatever the in-sync replicas are by now.
  absl::Status AddWithoutPartitionEpoch(const TopicPartition& key,
                                        const PartitionProposal& proposal,
                                        const PartitionState& present) {
    if (!image::ComparesLogs(image_)) {
      return MakeError(
          ErrorCode::kUnsupportedFeature,
          absl::StrCat("the proposal needs level ", image::kLogComparisonLevel),
          "barnabas cluster features");
    }
    const LeaderEpoch epoch(proposal.leader_epoch());
    // After a loss, the offsets of an earlier trim may name other records.
    const bool current =
        proposal.refuses_leader()
            ? epoch == present.leader_epoch &&
                  Contains(present.replicas, caller_)
            : epoch >= present.loss.epoch && epoch <= present.leader_epoch;
    if (!current) {
      return ProposalRefused(
          ErrorCode::kFencedLeaderEpoch,
          absl::StrCat("the leader epoch is ", present.leader_epoch.value(),
                       ", not ", epoch.value()));
    }
    // The comparison would take place without its log.
    if (proposal.refuses_leader() && !IsLive(image_, caller_)) {
      return ProposalRefused(
          ErrorCode::kBrokerNotAvailable,
          absl::StrCat("broker ", caller_.value(), " is fenced or stopping"));
    }
    PartitionState after = present;
    after.log_start = std::max(after.log_start, Offset(proposal.log_start()));
    if (proposal.refuses_leader()) after.leader = kNoBroker;
    if (after != present) Commit(key, present, std::move(after));
    return absl::OkStatus();
  }

  bool IsMember(const PartitionState& state) const {
    return Contains(state.isr, caller_) || Contains(state.elr, caller_);
  }

  // Whether the present state is the result of this proposal.
  bool WasCarriedOut(const PartitionProposal& proposal,
                     const PartitionState& present) const {
    if (proposal.log_lost()) {
      // From level 6 on, the report must change the partition epoch itself,
      // which ends the caller's sessions and any proposal that it joins. The
      // present epoch may come from a change before the damage.
      return !IsMember(present) && !image::ComparesLogs(image_);
    }
    if (present.partition_epoch.value() !=
        int64_t{proposal.partition_epoch()} + 1) {
      return false;
    }
    const int64_t elections =
        int64_t{present.leader_epoch.value()} - proposal.leader_epoch();
    if (proposal.has_successor()) {
      return elections == 1 && present.leader == BrokerId(proposal.successor());
    }
    std::set<BrokerId> members;
    for (const auto& member : proposal.isr()) {
      members.insert(BrokerId(member.broker_id()));
    }
    return elections == 0 && present.leader == caller_ &&
           present.synced == proposal.synced() &&
           members == std::set(present.isr.begin(), present.isr.end());
  }

  absl::Status CheckEpochs(const PartitionProposal& proposal,
                           const PartitionState& present) const {
    if (present.leader_epoch.value() != proposal.leader_epoch()) {
      return ProposalRefused(
          ErrorCode::kFencedLeaderEpoch,
          absl::StrCat("the leader epoch is ", present.leader_epoch.value(),
                       ", not ", proposal.leader_epoch()));
    }
    if (!proposal.log_lost() && present.leader != caller_) {
      LeaderHint hint;
      hint.broker = present.leader;
      hint.epoch = present.leader_epoch;
      hint.metadata_version = image_.version();
      return WithLeader(ProposalRefused(ErrorCode::kNotLeader,
                                        absl::StrCat("broker ", caller_.value(),
                                                     " does not lead it")),
                        hint);
    }
    if (present.partition_epoch.value() == proposal.partition_epoch()) {
      return absl::OkStatus();
    }
    return WithConflict(
        ProposalRefused(ErrorCode::kVersionMismatch,
                        absl::StrCat("the partition epoch is ",
                                     present.partition_epoch.value(), ", not ",
                                     proposal.partition_epoch())),
        ConflictDetail{proposal.partition_epoch(),
                       present.partition_epoch.value()});
  }

  void LoseLog(const TopicPartition& key, PartitionState& after) {
    const auto may_lead = [&](BrokerId id) {
      return id != caller_ && IsLive(image_, id);
    };
    const int32_t min_in_sync = settings_.MinInSync(key.topic, after);
    if (image::ComparesLogs(image_) && after.isr == std::vector{caller_}) {
      // The comparison of the logs decides whether an eligible replica leads.
      if (std::any_of(after.elr.begin(), after.elr.end(), may_lead)) {
        after.leader = kNoBroker;
      }
      return;
    }
    DiscardLog(caller_, min_in_sync, after);
    // If its log was the last one, the partition waits until it is restored.
    if (Contains(after.isr, caller_)) return;
    if (after.leader != caller_ && after.HasLeader()) return;
    ElectLeader(image_, may_lead, min_in_sync, after);
    if (settings_.AllowsUnclean(key.topic)) {
      ElectUnclean(image_, may_lead, after);
    }
  }

  absl::Status ChangeLeader(BrokerId successor, PartitionState& after) const {
    if (!Contains(after.isr, successor) || !IsLive(image_, successor)) {
      return ProposalRefused(
          ErrorCode::kIneligibleReplica,
          absl::StrCat("broker ", successor.value(),
                       " is not in sync, fenced or stopping"));
    }
    after.leader = successor;
    return absl::OkStatus();
  }

  absl::Status CheckMember(const internal::v1::ReplicaIncarnation& member,
                           const PartitionState& present) const {
    const BrokerId id(member.broker_id());
    const image::BrokerState* broker = image_.FindBroker(id);
    const char* why = nullptr;
    if (!Contains(present.replicas, id)) {
      why = "is no replica";
    } else if (broker == nullptr || broker->fenced) {
      why = "is fenced";
    } else if (broker->epoch.value() != member.broker_epoch()) {
      why = "was restarted";
    } else if (broker->stopping && !Contains(present.isr, id)) {
      // One that is in sync already remains so until it has stopped.
      why = "is stopping";
    } else if (!Contains(present.isr, id) && context_.is_stalled != nullptr &&
               context_.is_stalled(id)) {
      why = "has a disk that hangs";
    } else {
      return absl::OkStatus();
    }
    return ProposalRefused(ErrorCode::kIneligibleReplica,
                           absl::StrCat("broker ", id.value(), " ", why));
  }

  absl::Status ChangeInSync(const TopicPartition& key,
                            const PartitionProposal& proposal,
                            PartitionState& after) {
    std::set<BrokerId> members;
    for (const internal::v1::ReplicaIncarnation& member : proposal.isr()) {
      RETURN_IF_ERROR(CheckMember(member, after));
      members.insert(BrokerId(member.broker_id()));
    }
    if (members.count(caller_) == 0 ||
        static_cast<int>(members.size()) != proposal.isr_size()) {
      return MakeError(
          ErrorCode::kInvalidRequest,
          "the in-sync replicas lack the leader or repeat a broker",
          "report this with the log of the broker");
    }
    // In order of the assignment, so that equal sets are equal lists.
    std::vector<BrokerId> isr;
    for (BrokerId id : after.replicas) {
      if (members.count(id) > 0) isr.push_back(id);
    }
    const int32_t min_in_sync = settings_.MinInSync(key.topic, after);
    if (static_cast<int64_t>(isr.size()) < min_in_sync) {
      const BrokerId next_leader = FindDeposer(key, isr, after);
      if (next_leader != kNoBroker) {
        after.leader = next_leader;
        // The next leader would wait for it as long again.
        LeaveInSync(caller_, min_in_sync, after);
        return absl::OkStatus();
      }
    }
    SetInSync(std::move(isr), min_in_sync, after);
    // The leader may not have applied the present setting yet.
    const bool synced = proposal.synced() && settings_.SyncsBatches(key.topic);
    // Only the in-sync replicas have confirmed that they synced everything.
    if (synced && !after.synced) after.elr.clear();
    after.synced = synced;
    return absl::OkStatus();
  }

  // Returns a live member that the caller wants to remove and that cannot
  // connect to the caller, or kNoBroker.
  BrokerId FindDeposer(const TopicPartition& key,
                       const std::vector<BrokerId>& isr,
                       const PartitionState& present) const {
    if (context_.may_depose == nullptr) return kNoBroker;
    for (BrokerId id : present.replicas) {
      if (Contains(present.isr, id) && !Contains(isr, id) &&
          IsLive(image_, id) && context_.may_depose(key, id, caller_)) {
        return id;
      }
    }
    return kNoBroker;
  }

  const PlanContext& context_;
  const image::ClusterImage& image_;
  const BrokerId caller_;

  ElectionSettings settings_;
  // Partitions that earlier proposals changed.
  std::map<TopicPartition, PartitionState> changed_;
  std::set<TopicPartition> remote_;
  Records records_;
  Yields yields_;
};

}  // namespace

absl::StatusOr<command::Planned<internal::v1::AlterPartitionsResponse>>
PlanAlterPartitions(const PlanContext& context,
                    const internal::v1::AlterPartitionsRequest& request) {
  RETURN_IF_ERROR(CheckCaller(context.image, request));
  Proposals proposals(context, BrokerId(request.broker_id()));
  internal::v1::AlterPartitionsResponse response;
  for (const PartitionProposal& proposal : request.proposals()) {
    internal::v1::PartitionProposalResult& result = *response.add_results();
    const absl::Status status =
        ItemError("partition",
                  absl::StrCat(proposal.topic_id(), "-", proposal.partition()),
                  "changed", proposals.Add(proposal), kProposalHint);
    if (!status.ok()) *result.mutable_error() = ToProto(status);
  }
  auto planned = FinishPlan(context, /*validate_only=*/false,
                            proposals.TakeRecords(), std::move(response));
  planned.yields = proposals.TakeYields();
  return planned;
}

}  // namespace barnabas::planner
