#include "client/group/group_reader.h"

#include <glog/logging.h>

#include <algorithm>
#include <deque>
#include <random>

#include "absl/strings/str_cat.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/random.h"

namespace barnabas::client {
namespace {

// The wait before a start is committed again after a refusal.
constexpr absl::Duration kStartRetryGap = absl::Milliseconds(500);

absl::Status Invalid(std::string_view what, std::string_view hint) {
  return MakeError(ErrorCode::kInvalidRequest, what, hint);
}

absl::Status CheckText(const char* what, std::string_view text,
                       size_t bytes_max) {
  if (text.size() <= bytes_max && IsUtf8(text)) return absl::OkStatus();
  return Invalid(absl::StrCat("the ", what, " is too long or not UTF-8"),
                 absl::StrCat("use at most ", bytes_max, " bytes of UTF-8"));
}

ConsumerOptions ForGroup(ConsumerOptions options) {
  options.follow_topics = false;
  // The reader applies the reset policy to truncations.
  options.report_truncation = true;
  // GroupConsumer calls them. If they ran earlier and removed all records, it
  // would wait although more are fetched.
  options.interceptors.clear();
  return options;
}

}  // namespace

absl::Status CheckOptions(const GroupConsumerOptions& options) {
  RETURN_IF_ERROR(CheckOptions(options.consumer));
  if (options.group.empty()) {
    return Invalid("the group has no name", "set `group`");
  }
  const std::pair<const char*, std::string_view> names[] = {
      {"name of the group", options.group},
      {"instance id", options.instance_id},
      {"assignor", options.assignor},
      {"rack", options.consumer.rack},
      {"client name", options.consumer.client.client_name}};
  for (const auto& [what, name] : names) {
    RETURN_IF_ERROR(CheckText(what, name, kGroupNameBytesMax));
  }
  RETURN_IF_ERROR(
      CheckText("consumer id", options.consumer_id, kConsumerIdBytesMax));
  if (options.session_timeout < absl::Seconds(1) ||
      options.session_timeout > absl::Minutes(30)) {
    return Invalid(absl::StrCat("the session timeout is ",
                                absl::FormatDuration(options.session_timeout)),
                   "use 1 s to 30 minutes");
  }
  if (options.poll_interval_max < absl::Seconds(1) ||
      options.poll_interval_max > kPollIntervalMax) {
    return Invalid(
        absl::StrCat("poll_interval_max is ",
                     absl::FormatDuration(options.poll_interval_max)),
        "use 1 s to 24 hours");
  }
  if (options.auto_commit_interval < absl::ZeroDuration()) {
    return Invalid("auto_commit_interval is negative", "use 0 or more");
  }
  if (options.start.value < 0) {
    return Invalid("the start position is negative", "use 0 or more");
  }
  return absl::OkStatus();
}

absl::Status CheckCommitOffset(const CommitOffset& offset) {
  if (offset.offset < 0) {
    return Invalid(absl::StrCat("offset ", offset.offset, " is negative"),
                   "use the offset of the next record to read");
  }
  return CheckText("metadata of a commit", offset.metadata,
                   kCommitMetadataBytesMax);
}

GroupReader::GroupReader(const GroupConsumerOptions& options,
                         AssignedConsumer::Deps deps)
    : options_(options),
      deps_(std::move(deps)),
      consumer_(ForGroup(options.consumer),
                {deps_.channels, deps_.loop,
                 [this](const absl::Status& status) {
                   link_->OnViewRound();
                   if (deps_.on_contact != nullptr) deps_.on_contact(status);
                 },
                 deps_.on_news,
                 // The group revokes a topic that only the pattern has matched.
                 [this](const std::string& topic) {
                   return !membership()->NamesTopic(topic);
                 }}),
      link_(std::make_shared<GroupLink>(
          options, GroupLink::Deps{deps_.channels, deps_.loop, consumer_.view(),
                                   env::RandomSeed(), deps_.on_news})) {}

absl::Status GroupReader::Subscribe(const std::vector<std::string>& topics,
                                    const std::string& pattern) {
  if (topics.empty() && pattern.empty()) {
    return Invalid("the subscription is empty", "name a topic or a pattern");
  }
  v1::Subscription subscription;
  for (const std::string& topic : topics) {
    RETURN_IF_ERROR(CheckText("name of a topic", topic, kTopicNameLengthMax));
    subscription.add_topics(topic);
  }
  if (!IsUtf8(pattern)) {
    return MakeError(ErrorCode::kInvalidPattern, "the pattern is not UTF-8",
                     "use an RE2 expression such as orders-.*");
  }
  subscription.set_pattern(pattern);
  membership()->Subscribe(std::move(subscription), Now());
  link_->Flush();
  return absl::OkStatus();
}

void GroupReader::BeginPoll() {
  if (membership()->OnPoll(Now())) link_->Flush();
}

std::vector<CommitOutcome> GroupReader::TakeCommitOutcomes() {
  std::vector<CommitOutcome> outcomes = membership()->TakeCommitOutcomes();
  for (const CommitOutcome& outcome : outcomes) {
    for (const CommitOffset& offset : outcome.acknowledged) {
      const auto found = partitions_.find(offset.partition);
      if (found == partitions_.end()) continue;
      if (found->second.last_commit == outcome.number) {
        found->second.committed = offset.offset;
      }
      const auto start = starts_.find(offset.partition);
      if (start != starts_.end() && start->second.commit == outcome.number) {
        starts_.erase(start);
        consumer_.Hold(offset.partition, false);
      }
    }
    for (auto& [partition, start] : starts_) {
      if (start.commit != outcome.number) continue;
      start.commit = 0;
      start.retry_at = Now() + kStartRetryGap;
    }
  }
  return outcomes;
}

std::optional<GroupReader::Change> GroupReader::NextChange() {
  std::optional<AssignmentChange> next = membership()->NextChange(Now());
  if (!next.has_value()) return std::nullopt;
  Change change{next->kind, {}, std::move(next->reason)};
  for (const v1::AssignedPartition& assigned : next->partitions) {
    const ConsumerPartition partition{assigned.topic(), assigned.partition()};
    switch (change.kind) {
      case AssignmentChange::Kind::kAssigned:
        if (assigned.has_committed_offset() && !assigned.annotated()) {
          change.plain_commits.push_back(
              {.partition = partition, .offset = assigned.committed_offset()});
        }
        break;
      case AssignmentChange::Kind::kRevoked:
        CHECK(consumer_.Pause(partition).ok()) << "revoked but not assigned";
        starts_.erase(partition);
        revoked_.push_back(partition);
        break;
      case AssignmentChange::Kind::kLost:
        Remove(partition);
        revoked_.clear();
        break;
    }
    change.partitions.push_back(partition);
  }
  if (change.kind == AssignmentChange::Kind::kAssigned)
    AddAll(std::move(next->partitions));
  return change;
}

void GroupReader::AddAll(std::vector<v1::AssignedPartition> partitions) {
  const bool is_first = partitions_.empty();
  // Partitions whose commits have the same time get a random order.
  std::shuffle(partitions.begin(), partitions.end(),
               std::minstd_rand(env::RandomSeed()));
  std::stable_sort(partitions.begin(), partitions.end(),
                   [](const auto& left, const auto& right) {
                     return left.commit_time_ms() < right.commit_time_ms();
                   });
  std::deque<ConsumerPartition> order;
  for (const v1::AssignedPartition& assigned : partitions) {
    Add(assigned);
    order.push_back({assigned.topic(), assigned.partition()});
  }
  if (is_first && order.size() > 1) consumer_.BeginWith(std::move(order));
}

bool GroupReader::IsRevoked(const ConsumerPartition& partition) const {
  return std::binary_search(revoked_.begin(), revoked_.end(), partition);
}

void GroupReader::Add(const v1::AssignedPartition& assigned) {
  const ConsumerPartition partition{assigned.topic(), assigned.partition()};
  Progress& progress = partitions_[partition];
  if (assigned.has_committed_offset()) {
    progress.committed = assigned.committed_offset();
    return consumer_.Add(partition, assigned.topic_id(),
                         StartAt::Offset(assigned.committed_offset()),
                         assigned.has_committed_leader_epoch()
                             ? assigned.committed_leader_epoch()
                             : -1);
  }
  consumer_.Add(partition, assigned.topic_id(),
                assigned.added_later() ? StartAt::Start() : options_.start, -1);
  consumer_.Hold(partition, true);
  starts_[partition] = PendingStart();
}

void GroupReader::Remove(const ConsumerPartition& partition) {
  consumer_.Remove(partition);
  partitions_.erase(partition);
  starts_.erase(partition);
}

void GroupReader::Release() {
  for (const ConsumerPartition& partition : revoked_) Remove(partition);
  revoked_.clear();
  membership()->Release();
  link_->Flush();
}

absl::Status GroupReader::Failure() const {
  const GroupLink::Locked member = membership();
  // The caller learns of lost partitions before the error.
  const bool failed =
      member->state() == Membership::State::kFailed && partitions_.empty();
  return failed ? member->status() : absl::OkStatus();
}

absl::StatusOr<PollOutcome> GroupReader::Read(int64_t records_max) {
  RETURN_IF_ERROR(Failure());
  if (!membership()->MayRead(Now())) return PollOutcome();
  ASSIGN_OR_RETURN(PollOutcome outcome,
                   consumer_.Poll(absl::ZeroDuration(), records_max));
  std::erase_if(outcome.troubles, [this](const PartitionTrouble& trouble) {
    return TryRecover(trouble);
  });
  CommitStarts();
  if (!resets_.empty()) deps_.on_news();
  return outcome;
}

bool GroupReader::TryRecover(const PartitionTrouble& trouble) {
  const auto& [partition, status] = trouble;
  const ErrorCode code = CodeOf(status);
  // The group revokes the partitions of a deleted topic.
  if (code == ErrorCode::kUnknownTopic ||
      code == ErrorCode::kUnknownPartition) {
    return true;
  }
  const auto position = consumer_.KnownPosition(partition);
  if (options_.out_of_range == OutOfRange::kFail || !position.has_value()) {
    return false;
  }
  const std::optional<OffsetRange> range = OffsetRangeOf(status);
  const std::optional<DivergenceDetail> divergence = DivergenceOf(status);
  Offset next;
  if (code == ErrorCode::kOffsetOutOfRange && range.has_value()) {
    next = std::clamp(Offset(position->offset), range->begin, range->end);
  } else if (code == ErrorCode::kLogTruncated && divergence.has_value() &&
             !options_.consumer.report_truncation) {
    next = divergence->offset;
  } else {
    return false;
  }
  if (!consumer_.Seek(partition, StartAt::Offset(next.value())).ok()) {
    return false;
  }
  resets_.push_back({partition, position->offset, next.value()});
  // Replace a committed offset that is invalid. In other cases, a commit could
  // cover records that the application has not handled.
  const std::optional<int64_t> committed = partitions_.at(partition).committed;
  if (starts_.contains(partition) || committed == position->offset ||
      (divergence.has_value() && committed > next.value())) {
    consumer_.Hold(partition, true);
    starts_[partition] = {.reported = true};
  }
  return true;
}

void GroupReader::CommitStarts() {
  std::vector<CommitOffset> offsets;
  for (auto& [partition, start] : starts_) {
    if (start.commit != 0 || Now() < start.retry_at) continue;
    const auto position = consumer_.KnownPosition(partition);
    if (!position.has_value() || position->offset < 0) continue;
    offsets.push_back({.partition = partition, .offset = position->offset});
    if (!std::exchange(start.reported, true)) {
      resets_.push_back({partition, std::nullopt, position->offset});
    }
  }
  if (offsets.empty()) return;
  // After an error the partitions are lost, or the next Read tries again.
  const uint64_t number = Commit(offsets).value_or(0);
  for (const CommitOffset& offset : offsets) {
    starts_[offset.partition].commit = number;
  }
}

std::vector<CommitOffset> GroupReader::Uncommitted() const {
  std::vector<CommitOffset> offsets;
  for (const auto& entry : partitions_) {
    if (auto position = UncommittedPosition(entry.first))
      offsets.push_back(*std::move(position));
  }
  return offsets;
}

std::optional<CommitOffset> GroupReader::UncommittedPosition(
    const ConsumerPartition& partition) const {
  const auto position = consumer_.KnownPosition(partition);
  if (!position.has_value() || position->offset < 0 ||
      position->offset == partitions_.at(partition).committed) {
    return std::nullopt;
  }
  return CommitOffset{partition, position->offset, position->epoch, ""};
}

absl::StatusOr<uint64_t> GroupReader::Commit(
    std::vector<CommitOffset> offsets) {
  // Room for the fields of an offset other than its topic and metadata.
  constexpr size_t kFieldBytes = 64;
  size_t bytes = 0;
  std::vector<Progress*> affected;
  for (CommitOffset& offset : offsets) {
    RETURN_IF_ERROR(CheckCommitOffset(offset));
    bytes +=
        kFieldBytes + offset.partition.topic.size() + offset.metadata.size();
    const auto found = partitions_.find(offset.partition);
    if (found != partitions_.end()) affected.push_back(&found->second);
    // Applications do not see the epochs of records. With the epoch, the next
    // owner detects a truncation.
    if (offset.leader_epoch < 0)
      offset.leader_epoch =
          consumer_.EpochBefore(offset.partition, offset.offset);
  }
  if (offsets.size() > kPartitionsPerGroupMax || bytes > kBatchBytesMax) {
    return Invalid(absl::StrCat("the commit exceeds ", kPartitionsPerGroupMax,
                                " offsets or ", kBatchBytesMax, " bytes"),
                   "split it");
  }
  ASSIGN_OR_RETURN(const uint64_t number,
                   membership()->Commit(std::move(offsets)));
  for (Progress* progress : affected) *progress = {std::nullopt, number};
  link_->Flush();
  return number;
}

void GroupReader::Leave(bool permanent, const std::string& reason) {
  for (const ConsumerPartition& partition : Assignment()) Remove(partition);
  membership()->Leave(permanent, reason);
  link_->Flush();
}

bool GroupReader::HasLeft() const {
  const Membership::State state = membership()->state();
  return state == Membership::State::kIdle ||
         state == Membership::State::kFailed;
}

std::vector<ConsumerPartition> GroupReader::Assignment() const {
  std::vector<ConsumerPartition> partitions;
  partitions.reserve(partitions_.size());
  for (const auto& entry : partitions_) partitions.push_back(entry.first);
  return partitions;
}

}  // namespace barnabas::client
