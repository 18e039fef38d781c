#include "tests/sim/group_checker.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"

namespace barnabas::sim {
namespace {

using Names = std::set<ReplayedGroup::OffsetKey>;

// Coordinators leave out the partitions of deleted topics.
Names NamesOf(const ReplayedGroup& state,
              const std::map<TopicPartition, group::GroupEpoch>& partitions) {
  Names names;
  for (const auto& [key, since] : partitions) {
    const auto topic = state.value.topics.find(key.topic);
    if (topic == state.value.topics.end()) continue;
    names.emplace(topic->second.name, key.partition.value());
  }
  return names;
}

Names NamesOf(
    const google::protobuf::RepeatedPtrField<v1::PartitionList>& lists) {
  Names names;
  for (const v1::PartitionList& list : lists) {
    for (const int32_t index : list.partitions())
      names.emplace(list.topic(), index);
  }
  return names;
}

int64_t StartOf(const v1::AssignedPartition& partition) {
  return partition.has_committed_offset() ? partition.committed_offset() : -1;
}

}  // namespace

GroupChecker::GroupChecker(ControllerChecker* checker,
                           const ReplicationChecker* replication,
                           const ReplicationChecker::Brokers* brokers,
                           const env::Clock* clock, int64_t retention_ms)
    : checker_(checker),
      replication_(replication),
      brokers_(brokers),
      clock_(clock),
      topic_(replication->image().FindTopic(kOffsetsTopic)->id),
      replay_(checker, &replication->image(), &history_, retention_ms) {}

TopicPartition GroupChecker::PartitionOf(const std::string& name) const {
  return {topic_, OffsetsPartitionOf(name, kSimOffsetsPartitions)};
}

int64_t GroupChecker::AddCommit(const GroupHistory::Commit& commit) {
  history_.commits.push_back(commit);
  return std::ssize(history_.commits) - 1;
}

void GroupChecker::OnTask() {
  const image::ClusterImage& image = replication_->image();
  const bool changed =
      std::exchange(image_version_, image.version()) != image.version();
  if (changed) {
    image.ForEachTopic([&](const image::TopicState& topic) {
      first_topics_.emplace(topic.name, topic.id);
    });
  }
  for (int32_t i = 0; i < kSimOffsetsPartitions; ++i) {
    const TopicPartition key{topic_, PartitionIndex(i)};
    if (changed) {
      replay_.log(key.partition)
          .elected_ms.emplace(image.FindPartition(key)->leader_epoch,
                              clock_->WallMs());
    }
    const absl::Status replayed =
        ReplayUpTo(key, replication_->CommittedEnd(key));
    if (!replayed.ok()) {
      checker_->Break(
          absl::StrCat("G7: the log cannot be replayed: ", replayed.message()));
    }
  }
}

absl::Status GroupChecker::ReplayUpTo(const TopicPartition& key, Offset end) {
  const Offset from = replay_.log(key.partition).end;
  if (from >= end) return absl::OkStatus();
  for (const auto& broker : *brokers_) {
    const auto partition = broker->up() ? broker->Find(key) : nullptr;
    if (partition == nullptr || partition->high_watermark() < end) continue;
    ASSIGN_OR_RETURN(const auto log, partition->Log());
    std::string buffer;
    ASSIGN_OR_RETURN(
        const log::ReadOutcome read,
        log->Read(from, end, /*bytes_max=*/1, nullptr, [&buffer](size_t size) {
          buffer.resize(size);
          return buffer.data();
        }));
    ASSIGN_OR_RETURN(const auto batch, record::BatchReader(read.bytes).Next());
    if (!batch.has_value() || batch->header.base_offset != from) continue;
    RETURN_IF_ERROR(replay_.Replay(key.partition, *batch));
    return ReplayUpTo(key, end);
  }
  return MakeError(ErrorCode::kInternal,
                   absl::StrCat("no broker has offset ", from.value()));
}

Arrival GroupChecker::OnArrival(BrokerNode* broker, const std::string& name) {
  const TopicPartition key = PartitionOf(name);
  const image::ClusterImage image = broker->table().image();
  const image::PartitionState* state = image.FindPartition(key);
  return {.group = name,
          .index = key.partition,
          .broker = broker,
          .epoch = state == nullptr ? kNoLeaderEpoch : state->leader_epoch,
          .answering = answering_[key.partition].epoch,
          .time_ms = clock_->WallMs(),
          .batches = replay_.Find(name).batches,
          .group_epoch = replay_.Find(name).value.epoch};
}

Arrival GroupChecker::OnCall(BrokerNode* broker, const std::string& name,
                             const group::Request& request) {
  Arrival arrival = OnArrival(broker, name);
  if (const auto* remove = std::get_if<v1::RemoveMemberRequest>(&request)) {
    GroupHistory::Member& member = HistoryOf(remove->member());
    member.removal_requested = member.unaware = true;
    AddChange(arrival, "");
  }
  const auto* some = std::get_if<v1::DeleteOffsetsRequest>(&request);
  if (some != nullptr ||
      std::holds_alternative<v1::DeleteGroupRequest>(request)) {
    arrival.deletion = history_.deletions.size();
    history_.deletions.push_back(
        {name, some == nullptr ? "" : some->topics(0).topic(),
         arrival.time_ms});
  }
  return arrival;
}

void GroupChecker::CheckCoordinator(const Arrival& arrival) {
  fingerprint_ = SplitMix64(
      fingerprint_ +
      static_cast<uint64_t>(clock_->WallMs() * arrival.broker->id().value()));
  if (arrival.epoch < arrival.answering) {
    return replay_.Break(
        "G9", arrival.group,
        absl::StrCat(
            "the coordinator of epoch ", arrival.epoch.value(),
            " answers a request that arrived after an answer in epoch ",
            arrival.answering.value()));
  }
  Arrival& newest = answering_[arrival.index];
  if (arrival.epoch <= newest.epoch) return;
  if (newest.broker != nullptr && newest.broker != arrival.broker) {
    ++counts_[GroupCounts::kCoordinatorMove];
  }
  newest = arrival;
  CheckTable(*arrival.broker, arrival.index);
}

void GroupChecker::OnResponse(const Arrival& arrival,
                              const group::Request& request,
                              const absl::StatusOr<group::Response>& response) {
  if (arrival.deletion.has_value()) {
    history_.deletions[*arrival.deletion].end_ms = clock_->WallMs();
  }
  if (arrival.change.has_value())
    history_.changes[*arrival.change].end_ms = clock_->WallMs();
  if (!response.ok()) return;
  CheckCoordinator(arrival);
  if (arrival.deletion.has_value()) {
    CheckOffsets(arrival, history_.deletions[*arrival.deletion].topic, {});
  } else if (const auto* read =
                 std::get_if<v1::GetOffsetsResponse>(&*response)) {
    ++counts_[GroupCounts::kRead];
    CheckOffsets(arrival, "", read->offsets());
  } else if (const auto* commit =
                 std::get_if<v1::CommitOffsetsResponse>(&*response)) {
    CheckCommitted(arrival.group,
                   std::get<v1::CommitOffsetsRequest>(request).offsets(),
                   commit->refused());
  } else if (const auto* view =
                 std::get_if<v1::DescribeGroupResponse>(&*response)) {
    CheckDescription(arrival, *view);
  }
}

void GroupChecker::OnAnswer(const Arrival& arrival, const std::string& member,
                            const v1::JoinSessionRequest& request,
                            const v1::JoinSessionResponse& response) {
  CheckCoordinator(arrival);
  OnHeard(arrival, member);
  if (response.committed().number() != request.commit().number() ||
      response.heartbeat().number() != request.heartbeat().number()) {
    return replay_.Break(
        "G6", arrival.group,
        absl::StrCat(member, " gets its answers out of order"));
  }
  CheckCommitted(arrival.group, request.commit().offsets(),
                 response.committed().refused());
}

void GroupChecker::CheckCommitted(const std::string& name,
                                  const List<v1::GroupOffset>& offsets,
                                  const List<v1::RefusedOffset>& refused) {
  for (const v1::GroupOffset& offset : offsets) {
    GroupHistory::Commit& commit = history_.commits.at(offset.offset());
    const auto refusal =
        std::find_if(refused.begin(), refused.end(), [&](const auto& each) {
          return each.topic() == offset.topic() &&
                 each.partition() == offset.partition();
        });
    if (refusal == refused.end()) {
      ++counts_[GroupCounts::kCommit];
      commit.acknowledged = true;
      if (commit.stored) continue;
      replay_.Break(
          "G5", name,
          absl::StrCat("offset ", offset.offset(),
                       " is acknowledged before its record is committed"));
    } else if (refusal->error().code() == v1::ERROR_CODE_STALE_MEMBER_EPOCH) {
      ++counts_[GroupCounts::kFencedCommit];
      if (commit.late || HistoryOf(commit.member).removed) continue;
      replay_.Break("G3", name,
                    absl::StrCat(offset.topic(), "/", offset.partition(),
                                 " was released before the last commit of ",
                                 commit.member));
    }
  }
}

void GroupChecker::CheckOffsets(const Arrival& arrival,
                                const std::string& topic,
                                const List<v1::GroupOffset>& offsets) {
  std::map<ReplayedGroup::OffsetKey, int64_t> returned;
  for (const v1::GroupOffset& offset : offsets) {
    returned[{offset.topic(), offset.partition()}] = offset.offset();
  }
  for (const auto& [key, versions] : replay_.Find(arrival.group).offsets) {
    if (!topic.empty() && key.first != topic) continue;
    const auto entry = returned.extract(key);
    const int64_t got = entry.empty() ? -1 : entry.mapped();
    bool valid = got < 0 && versions.front().batch > arrival.batches;
    int64_t had = -1;
    for (auto version = versions.rbegin(); version != versions.rend();
         ++version) {
      const std::optional<group::OffsetValue>& value = version->value;
      had = value.has_value() ? value->offset.value() : -1;
      valid |= got == had ||
               (got < 0 && value.has_value() &&
                replication_->image().FindTopic(value->topic) == nullptr);
      if (version->batch <= arrival.batches) break;
    }
    if (valid) continue;
    const bool lost = had >= 0 && history_.commits.at(had).acknowledged;
    replay_.Break(lost ? "G5" : "G6", arrival.group,
                  absl::StrCat("a call reports offset ", got, " of ", key.first,
                               "/", key.second, ", but the log had ", had));
  }
  if (!returned.empty()) {
    replay_.Break("G6", arrival.group,
                  "a call reports an offset that the log does not have");
  }
}

void GroupChecker::CheckDescription(
    const Arrival& arrival, const v1::DescribeGroupResponse& description) {
  const ReplayedGroup& state = replay_.Find(arrival.group);
  if (state.batches != arrival.batches) return;
  // The log lacks the classic members during a rebalance.
  const bool classic = replay_.IsClassic(arrival.group);
  if (classic && !state.IsStableClassic()) return;
  bool equal =
      description.group_epoch() == state.value.epoch.value() &&
      description.members_size() ==
          std::ssize(state.members) + std::ssize(state.classic.members);
  for (const v1::GroupMember& member : description.members()) {
    if (classic) {
      equal = equal && state.Has(member.member_id());
      continue;
    }
    const auto found = state.members.find(member.member_id());
    equal = equal && found != state.members.end() &&
            member.member_epoch() == found->second.current.epoch.value() &&
            NamesOf(member.assigned()) ==
                NamesOf(state, found->second.current.assigned) &&
            NamesOf(member.revoking()) ==
                NamesOf(state, found->second.current.revoking);
  }
  if (equal) return;
  replay_.Break("G7", arrival.group,
                "its description differs from the log: " +
                    description.ShortDebugString());
}

void GroupChecker::OnAssignment(const Arrival& join, const std::string& member,
                                const v1::MemberAssignment& assignment) {
  const ReplayedGroup& state = replay_.Find(join.group);
  // A slow coordinator may complete its last round after it was replaced.
  if (state.written_in > join.epoch) return;
  Names names;
  for (const v1::AssignedPartition& partition : assignment.partitions()) {
    const ReplayedGroup::OffsetKey key(partition.topic(),
                                       partition.partition());
    names.insert(key);
    const int64_t last = state.OffsetOf(key, partition.topic_id());
    if (StartOf(partition) == last) continue;
    replay_.Break(
        "G6", join.group,
        absl::StrCat("the last commit is ", last, ", but an assignment has ",
                     partition.ShortDebugString()));
  }
  const auto found = state.members.find(member);
  if (found != state.members.end() &&
      assignment.member_epoch() == found->second.current.epoch.value() &&
      names == NamesOf(state, found->second.current.assigned)) {
    return;
  }
  replay_.Break(
      "G7", join.group,
      absl::StrCat("the assignment of ", member,
                   " differs from the log: ", assignment.ShortDebugString()));
}

void GroupChecker::OnFailed(const Arrival& join, const std::string& member,
                            const v1::Error& error) {
  // A delayed join has replaced the stream that the member uses.
  if (error.code() == v1::ERROR_CODE_SESSION_EXPIRED)
    HistoryOf(member).unaware = true;
  if (error.code() != v1::ERROR_CODE_UNKNOWN_MEMBER &&
      error.code() != v1::ERROR_CODE_FENCED_MEMBER_EPOCH) {
    return;
  }
  ++counts_[GroupCounts::kFencedMember];
  if (HistoryOf(member).removed || HistoryOf(member).removal_requested) return;
  replay_.Break(
      "G3", join.group,
      "a member that the log still has is fenced: " + error.message());
}

void GroupChecker::OnBegins(const std::string& name, const std::string& member,
                            const v1::AssignedPartition& partition) {
  const int64_t last = replay_.Find(name).OffsetOf(
      {partition.topic(), partition.partition()}, partition.topic_id());
  if (last < 0 || last == StartOf(partition) || HistoryOf(member).removed)
    return;
  // The application does not see the answers to its late commits.
  const GroupHistory::Commit& commit = history_.commits.at(last);
  if (commit.late && commit.member == member) return;
  if (commit.without_owning) return;
  replay_.Break("G5", name,
                absl::StrCat("the last commit is ", last, ", but ", member,
                             " begins with ", partition.ShortDebugString()));
}

void GroupChecker::OnSharedPartition(const std::string& name,
                                     const std::string& first,
                                     const std::string& second) {
  for (const std::string* id : {&first, &second}) {
    if (HistoryOf(*id).removed && HistoryOf(*id).unaware) return;
  }
  replay_.Break(
      "G1", name,
      absl::StrCat(first, " and ", second, " read the same partition"));
}

bool GroupChecker::CheckTables(BrokerNode& broker) {
  bool complete = true;
  for (int32_t i = 0; i < kSimOffsetsPartitions; ++i) {
    if (broker.Find({topic_, PartitionIndex(i)}) == nullptr) continue;
    complete &= CheckTable(broker, PartitionIndex(i));
  }
  return complete;
}

bool GroupChecker::CheckTable(BrokerNode& broker, PartitionIndex index) {
  const std::optional<Offset> applied =
      broker.coordinator().applier().applied(index);
  if (!applied.has_value()) return false;
  std::map<std::string, std::string> table;
  const absl::Status read = broker.store().Scan(
      index, "", "", [&](std::string_view key, std::string_view value) {
        table.emplace(key, value);
        return true;
      });
  // The store was made to fail, and the applier has not noticed it yet.
  if (!read.ok()) return false;
  const auto differs = [&](const std::string& key) {
    checker_->Break(absl::StrCat(
        faulted_.contains(broker.id()) ? "G8" : "G7", ": table ", index.value(),
        " of broker ", broker.id().value(), " at offset ", applied->value(),
        " differs from the log in key ", absl::CHexEscape(key)));
  };
  const GroupReplay::Log& log = replay_.log(index);
  for (const auto& [key, row] : log.rows) {
    const auto entry = table.extract(key);
    // Compaction may have removed the earlier records of this key.
    if (row.offset >= *applied) continue;
    if (entry.empty() ? row.value.has_value() : row.value != entry.mapped())
      differs(key);
  }
  if (!table.empty()) differs(table.begin()->first);
  return *applied == log.end;
}

GroupCounts GroupChecker::Counts() const {
  GroupCounts counts = counts_;
  counts[GroupCounts::kRebalance] = replay_.rebalances();
  counts[GroupCounts::kMixedGroup] = replay_.mixed();
  counts[GroupCounts::kClassicAgain] = replay_.classic_again();
  counts[GroupCounts::kTakeover] = replay_.takeovers();
  counts[GroupCounts::kExpiredOffset] = replay_.expired_offsets();
  for (const auto& broker : *brokers_) {
    counts[GroupCounts::kRebuiltTable] += broker->rebuilt_tables();
  }
  return counts;
}

}  // namespace barnabas::sim
