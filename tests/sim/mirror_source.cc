#include "tests/sim/mirror_source.h"

#include <glog/logging.h>

#include <algorithm>
#include <memory>

#include "proto/types/error.h"
#include "proto/types/uuid.h"

namespace barnabas::sim {
namespace {

absl::Status UnknownAtSource() {
  return MakeError(ErrorCode::kUnknownTopic, "the source has no such topic");
}

}  // namespace

MirrorSource::Topic* MirrorSource::Find(const std::string& name) {
  for (Topic& topic : topics_)
    if (!topic.deleted && topic.name == name) return &topic;
  return nullptr;
}

MirrorSource::Topic& MirrorSource::WithId(const std::string& id) {
  const auto found = std::ranges::find(topics_, id, &Topic::id);
  CHECK(found != topics_.end()) << "the source never had the topic id " << id;
  return *found;
}

bool MirrorSource::Denies(const std::string& topic) const {
  return std::ranges::any_of(acls_, [&](const auto& entry) {
    const v1::Acl& acl = entry.second;
    return acl.name() == topic && acl.principal() == "User:*" &&
           acl.permission() == v1::PERMISSION_DENY &&
           acl.operation() == v1::OPERATION_WRITE;
  });
}

MirrorSource::Topic& MirrorSource::Create(const std::string& name,
                                          bool compacted, int64_t start) {
  Delete(name);
  Topic& topic = topics_.emplace_back(
      Topic{name, Uuid::FromRandom(1, topics_.size()).ToString(), compacted});
  AddPartition(&topic, start);
  return topic;
}

void MirrorSource::Delete(const std::string& name) {
  if (Topic* const topic = Find(name)) topic->deleted = true;
  for (auto& [id, group] : groups_)
    std::erase_if(group.offsets,
                  [&](const auto& entry) { return entry.first.topic == name; });
  PublishMetadata();
}

void MirrorSource::AddPartition(Topic* topic, int64_t start) {
  topic->logs.emplace_back(scheduler_, &history_, topic->logs.size() % kBrokers,
                           start);
  PublishMetadata();
}

void MirrorSource::PublishMetadata() {
  mirror::SourceTopics& listed = metadata_[scheduler_->now()] = {};
  for (const Topic& topic : topics_) {
    if (topic.deleted) continue;
    listed[topic.name].id = topic.id;
    for (const MirrorSourceLog& log : topic.logs)
      listed[topic.name].leaders.push_back(log.leader());
  }
}

void MirrorSource::PublishRestore() {
  restored_ = true;
  scheduler_->Count("restores");
  PublishMetadata();
  metadata_ = {{-absl::InfiniteDuration(), metadata_.rbegin()->second}};
}

void MirrorSource::CommitOffset(const std::string& group,
                                const mirror::PartitionName& name,
                                int64_t offset) {
  groups_[group].offsets[name] = {offset, absl::StrCat(commits_.size())};
  commits_.push_back({scheduler_->now(), std::ssize(history_), offset});
}

absl::StatusOr<mirror::SourceTopics> MirrorSource::Topics(
    const std::vector<std::string>& names, int32_t broker) {
  // A leader knows about a deletion before it serves a new topic of that name.
  absl::Duration at = scheduler_->now();
  if (options_.unsteady && broker < 0 && scheduler_->OneIn(2))
    at -= scheduler_->UpTo(kDelayMax);
  const auto& listed = std::prev(metadata_.upper_bound(at))->second;
  if (names.empty()) return listed;
  mirror::SourceTopics found;
  for (const std::string& name : names)
    found[name] = listed.contains(name)
                      ? listed.at(name)
                      : mirror::SourceTopic{.error = UnknownAtSource()};
  return found;
}

std::vector<absl::StatusOr<mirror::SourceSettings>> MirrorSource::TopicSettings(
    const std::vector<std::string>& names, int32_t broker) {
  std::vector<absl::StatusOr<mirror::SourceSettings>> results;
  for (const std::string& name : names) {
    const Topic* const topic = Find(name);
    if (topic == nullptr) {
      results.emplace_back(UnknownAtSource());
      continue;
    }
    mirror::Settings effective = topic->own_settings;
    effective.merge(mirror::Settings{
        {"cleanup.policy", topic->compacted ? "compact,delete" : "delete"},
        {"delete.retention.ms", absl::StrCat(absl::ToInt64Milliseconds(
                                    MirrorSourceLog::kTombstoneRetention))},
        {"retention.bytes", "-1"},
        {"retention.ms", "7776000000"}});
    results.emplace_back(
        mirror::SourceSettings{effective, topic->own_settings});
  }
  return results;
}

absl::StatusOr<MirrorSourceLog*> MirrorSource::LogAt(
    const mirror::SourcePosition& position, bool by_name) {
  Topic* const topic = Find(position.name.topic);
  if (topic == nullptr || (!by_name && topic->id != position.topic_id) ||
      position.name.partition >= std::ssize(topic->logs))
    return UnknownAtSource();
  MirrorSourceLog& log = topic->logs[position.name.partition];
  if (position.leader.broker < 0 || position.leader != log.leader())
    return MakeError(ErrorCode::kNotLeader, "the source has another leader");
  return &log;
}

std::vector<absl::StatusOr<int64_t>> MirrorSource::Bounds(
    const std::vector<mirror::SourcePosition>& positions, mirror::Bound bound) {
  std::vector<absl::StatusOr<int64_t>> results;
  for (const mirror::SourcePosition& position : positions) {
    const auto log = LogAt(position, /*by_name=*/true);
    if (!log.ok()) {
      results.emplace_back(log.status());
    } else if (bound == mirror::Bound::kLogStart) {
      results.emplace_back((*log)->start());
    } else if (bound == mirror::Bound::kStableEnd) {
      results.emplace_back((*log)->StableEnd());
    } else {
      results.emplace_back((*log)->end());
    }
  }
  return results;
}

std::vector<absl::StatusOr<mirror::EpochEnd>> MirrorSource::EndsOfEpochs(
    const std::vector<mirror::SourcePosition>& positions) {
  std::vector<absl::StatusOr<mirror::EpochEnd>> results;
  for (const mirror::SourcePosition& position : positions) {
    const auto log = LogAt(position, /*by_name=*/true);
    if (log.ok()) {
      results.emplace_back((*log)->EndOfEpoch(position.epoch));
    } else {
      results.emplace_back(log.status());
    }
  }
  return results;
}

absl::StatusOr<mirror::Fetched> MirrorSource::Fetch(
    const std::vector<mirror::SourcePosition>& positions,
    const mirror::FetchLimits& limits) {
  const auto buffers = std::make_shared<std::deque<std::string>>();
  mirror::Fetched fetched{{}, options_.fetches_by_name, buffers};
  // A quota has delayed the answer.
  if (options_.unsteady && scheduler_->OneIn(50)) return fetched;
  const int64_t bytes_max = options_.unsteady && scheduler_->OneIn(2)
                                ? scheduler_->Draw(1, 600)
                                : limits.bytes_max;
  int64_t bytes = 0;
  for (const mirror::SourcePosition& position : positions) {
    const auto log = LogAt(position, options_.fetches_by_name);
    if (!log.ok()) {
      fetched.partitions.push_back({log.status()});
      continue;
    }
    if (Denies(position.name.topic)) (*log)->RaceWithFetches(0);
    fetched.partitions.push_back((*log)->Fetch(
        position.offset,
        std::min<int64_t>(bytes_max - bytes, limits.partition_bytes_max),
        /*whole_batch=*/bytes == 0, &buffers->emplace_back()));
    bytes += std::ssize(buffers->back());
  }
  return fetched;
}

absl::StatusOr<mirror::SourceGroups> MirrorSource::Groups(
    absl::FunctionRef<bool(const std::string&)> wants_group,
    absl::FunctionRef<bool(const std::string&)> wants_topic, bool stable) {
  mirror::SourceGroups found;
  for (const auto& [name, group] : groups_) {
    if (!wants_group(name)) continue;
    if (stable && wants_topic(group.unstable_topic))
      return MakeError(ErrorCode::kTransactionBusy,
                       "a transaction has offsets of group " + name);
    found[name].has_members = group.has_members;
    for (const auto& entry : group.offsets)
      if (wants_topic(entry.first.topic)) found[name].offsets.insert(entry);
  }
  return found;
}

absl::StatusOr<std::vector<v1::Acl>> MirrorSource::Acls() {
  std::vector<v1::Acl> acls;
  acls.reserve(acls_.size());
  for (const auto& [bytes, acl] : acls_) acls.push_back(acl);
  return acls;
}

absl::StatusOr<std::vector<v1::Quota>> MirrorSource::Quotas() {
  return std::vector<v1::Quota>();
}

absl::StatusOr<mirror::Settings> MirrorSource::BrokerSettings() {
  return mirror::Settings{{"allow.everyone.if.no.acl.found", "true"}};
}

void MirrorSource::ChangeAcls(const std::vector<v1::Acl>& acls, bool create) {
  const auto apply = [this, acls, create] {
    for (const v1::Acl& acl : acls) {
      acls_.erase(acl.SerializeAsString());
      if (create) acls_[acl.SerializeAsString()] = acl;
    }
  };
  if (!options_.unsteady) return apply();
  acls_due_ =
      std::max(acls_due_, scheduler_->now() + scheduler_->UpTo(kDelayMax));
  scheduler_->After(acls_due_ - scheduler_->now(), apply);
}

absl::Status MirrorSource::CreateAcls(const std::vector<v1::Acl>& acls) {
  ChangeAcls(acls, /*create=*/true);
  return absl::OkStatus();
}

absl::Status MirrorSource::DeleteAcls(const std::vector<v1::Acl>& acls) {
  ChangeAcls(acls, /*create=*/false);
  return absl::OkStatus();
}

}  // namespace barnabas::sim
