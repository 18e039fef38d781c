// The part of GroupCore that stages the offsets of transactions and ends them.
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "broker/group/group_core.h"
#include "broker/group/join_rules.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

struct StagingMember {
  // Kafka's code if the member is refused.
  kafka::Error error = kafka::Error::kNone;
  std::optional<GroupOffsets::Committer> committer = std::nullopt;
  SessionId session = 0;
};

// The rules of a plain commit (G4, KIP-447), but no epoch may name a partition
// of another member: both would commit results of the same records.
StagingMember CheckKafkaStaging(const Group& group,
                                const internal::v1::StageCall& stage) {
  const v1::AddOffsetsRequest& request = stage.request();
  const std::string& id = request.member_id();
  // Older versions of the request name no member.
  if (request.member_epoch() < 0 && id.empty() && stage.instance_id().empty())
    return {};
  if (request.member_epoch() < 0 && group.size() == 0) return {};
  if (!group.exists()) return {kafka::Error::kIllegalGeneration};
  if (group.IsClassic())
    return {group.classic().CheckStaging(
        {id, stage.instance_id(), request.member_epoch()})};
  const auto member = group.members().find(id);
  if (member == group.members().end() || !member->second.value.uses_kafka)
    return {kafka::Error::kUnknownMemberId};
  const CurrentValue& current = member->second.current;
  const GroupEpoch epoch(request.member_epoch());
  if (member->second.away || epoch > current.epoch)
    return {kafka::Error::kIllegalGeneration};
  return {.committer =
              GroupOffsets::Committer{&current, epoch, epoch == current.epoch}};
}

absl::StatusOr<StagingMember> CheckStaging(
    const Group& group, const internal::v1::StageCall& stage) {
  if (stage.kafka()) return CheckKafkaStaging(group, stage);
  const v1::AddOffsetsRequest& request = stage.request();
  if (request.member_id().empty()) {
    if (group.size() == 0) return StagingMember();
    return MakeError(
        ErrorCode::kGroupNotEmpty,
        absl::StrCat("group ", group.name(),
                     " has members, but the offsets name none"),
        "pass the id and the epoch of the member that has the partitions");
  }
  const auto member = group.members().find(request.member_id());
  if (member == group.members().end()) {
    return MakeError(
        ErrorCode::kUnknownMember,
        absl::StrCat("the member was removed from group ", group.name()),
        "abort the transaction; the next owner reads its records again");
  }
  return StagingMember{
      .committer = GroupOffsets::Committer{&member->second.current,
                                           GroupEpoch(request.member_epoch())},
      .session = member->second.session};
}

}  // namespace

void GroupCore::On(const TransactionCalled& event) {
  if (event.request->has_stage()) {
    replies_.transactions.emplace_back(event.call, Stage(event));
    return;
  }
  const internal::v1::MarkCall& mark = event.request->mark();
  // Its members may wait for the end of the transaction.
  Group& group = Use(mark.participant().group());
  const ProducerId producer(event.request->producer().producer_id());
  const TransactionNumber number(mark.number());
  const StagedOffsets::Staged* const staged =
      staged_.Find(group.name(), producer);
  internal::v1::TransactionAnswer answer;
  answer.set_found(staged != nullptr && staged->number == number);
  table_.PermitSplit();
  for (const v1::GroupOffset& offset :
       staged_.End(group.name(), producer, number, mark.commit())) {
    const image::TopicState* const topic =
        metadata_.image.FindTopic(offset.topic());
    if (topic == nullptr || Uuid::Parse(offset.topic_id()) != topic->id)
      continue;
    OffsetsOf(group).Store(offset, topic->id, now_.wall_ms);
    ++replies_.committed_offsets;
  }
  replies_.transactions.emplace_back(event.call, std::move(answer));
}

absl::StatusOr<internal::v1::TransactionAnswer> GroupCore::Stage(
    const TransactionCalled& event) {
  const internal::v1::StageCall& stage = event.request->stage();
  const v1::AddOffsetsRequest& request = stage.request();
  Group& group = Use(request.group());
  RETURN_IF_ERROR(CheckNoQueue(group));
  Settle(group);
  const ProducerId producer(event.request->producer().producer_id());
  const uint64_t connection = event.request->connection().number();
  const StagedOffsets::Staged* const earlier =
      staged_.Find(group.name(), producer);
  if (earlier != nullptr && connection != 0 &&
      connection < earlier->origin.connection) {
    return MakeError(ErrorCode::kSessionExpired,
                     "the producer has sent offsets on a newer connection, so "
                     "these may belong to an earlier transaction",
                     "repeat the request on a new connection");
  }
  internal::v1::TransactionAnswer answer;
  ASSIGN_OR_RETURN(const StagingMember member, CheckStaging(group, stage));
  answer.set_kafka_error(static_cast<int32_t>(member.error));
  if (member.error != kafka::Error::kNone) return answer;
  const std::vector<v1::GroupOffset> offsets =
      OffsetsOf(group).Check(request.offsets(), member.committer,
                             stage.kafka() ? GroupOffsets::Negative::kDeletes
                                           : GroupOffsets::Negative::kIsRefused,
                             answer.mutable_refused());
  replies_.refused_offsets += answer.refused_size();
  if (!stage.kafka() && !answer.refused().empty())
    return FromProto(answer.refused(0).error());
  // They are stored in one record, and committed in one batch.
  std::map<StagedOffsets::Place, int64_t> sizes;
  if (earlier != nullptr) {
    for (const auto& [place, entry] : earlier->entries)
      sizes[place] = static_cast<int64_t>(entry.offset().ByteSizeLong());
  }
  for (const v1::GroupOffset& offset : offsets)
    sizes[{offset.topic(), offset.partition()}] =
        static_cast<int64_t>(offset.ByteSizeLong());
  int64_t bytes = 0;
  for (const auto& [place, size] : sizes) bytes += size;
  if (sizes.size() > kPartitionsPerGroupMax ||
      bytes > GroupTable::kBatchBytes) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("the transaction would have ", sizes.size(),
                     " offsets of ", bytes,
                     " bytes for the group; the limits are ",
                     kPartitionsPerGroupMax, " and ", GroupTable::kBatchBytes),
        "commit fewer offsets or less metadata in one transaction");
  }
  if (offsets.empty()) return answer;
  table_.PermitSplit();
  group.Create();
  staged_.Stage(group.name(), producer, event.number,
                {member.session, connection}, offsets);
  return answer;
}

absl::Status GroupCore::CheckStable(
    const v1::GetOffsetsRequest& request) const {
  const std::set<StagedOffsets::Place> unstable =
      staged_.Unstable(request.group());
  auto found = request.topics().empty() ? unstable.begin() : unstable.end();
  for (const v1::PartitionList& list : request.topics()) {
    if (list.partitions().empty()) {
      const auto first = unstable.lower_bound({list.topic(), 0});
      if (first != unstable.end() && first->first == list.topic())
        found = first;
    }
    for (const int32_t partition : list.partitions()) {
      if (found == unstable.end())
        found = unstable.find({list.topic(), partition});
    }
  }
  if (found == unstable.end()) return absl::OkStatus();
  return MakeError(
      ErrorCode::kUnstableOffset,
      absl::StrCat("an unfinished transaction has an offset of group ",
                   request.group(), " for partition ", found->second, " of ",
                   found->first),
      "try again; `barnabas txn list --open` shows it");
}

// The member would begin before a commit that is on its way (T9).
bool GroupCore::AwaitsTransaction(const Group& group,
                                  const Member& member) const {
  for (const auto& [name, partition] :
       staged_.Unstable(group.name(), member.session)) {
    const image::TopicState* const topic = metadata_.image.FindTopic(name);
    if (topic != nullptr && member.current.assigned.contains(
                                {topic->id, PartitionIndex(partition)}))
      return true;
  }
  return false;
}

}  // namespace barnabas::group
