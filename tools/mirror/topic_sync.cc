#include "tools/mirror/topic_sync.h"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/mirror/restore_check.h"
#include "tools/mirror/topic_settings.h"

namespace barnabas::mirror {
namespace {

absl::StatusOr<v1::MirrorTopicChange> ConfigurationOf(
    const CopiedTopic& topic, const absl::StatusOr<SourceSettings>& settings,
    const absl::StatusOr<SourceTopics>& found) {
  RETURN_IF_ERROR(
      CheckOriginal(topic.name(), topic.copy().source_topic_id(), found));
  RETURN_IF_ERROR(settings.status());
  CopiedSettings copied = CopiedSettingsOf(settings->effective);
  for (const char* key :
       {"cleanup.policy", "retention.ms", "retention.bytes"}) {
    if (copied.values.contains(key)) continue;
    copied.refused.try_emplace(key, "the source does not report it");
    return MakeError(
        ErrorCode::kInvalidSetting,
        absl::StrCat(key, " cannot be copied: ", copied.refused[key]),
        "set it for this topic at the source");
  }
  v1::MirrorTopicChange change =
      ChangeOf(topic, topic.id().empty() ? v1::MIRROR_ACTION_COPY
                                         : v1::MIRROR_ACTION_CONFIGURE);
  const SourceTopic& there = found->at(topic.name());
  change.set_source_topic_id(there.id);
  change.set_partitions(static_cast<int32_t>(there.leaders.size()));
  change.mutable_settings()->insert(copied.values.begin(), copied.values.end());
  for (const auto& [key, value] : CopiedSettingsOf(settings->own).values)
    change.add_own_settings(key);
  change.set_source_epoch(HighestEpochOf(there));
  return change;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> MissingTopics(
    const v1::DescribedMirror& mirror, const SourceTopics& found) {
  ASSIGN_OR_RETURN(const Selection selection, Selection::Of(mirror.mirror()));
  std::set<std::string> known;
  for (const CopiedTopic& topic : mirror.topics()) known.insert(topic.name());
  std::vector<std::string> missing;
  for (const auto& [name, topic] : found) {
    if (!mirror.mirror().finished() && !known.contains(name) &&
        selection.HasTopic(name))
      missing.push_back(name);
  }
  return missing;
}

std::vector<absl::StatusOr<v1::MirrorTopicChange>> ConfigurationsOf(
    Source* source, const CopiedTopics& topics) {
  if (topics.empty()) return {};
  // The source finds settings by name, so the ids are confirmed afterwards.
  const auto settings = source->TopicSettings(NamesOf(topics), -1);
  const auto found = source->Topics(NamesOf(topics), -1);
  std::vector<absl::StatusOr<v1::MirrorTopicChange>> changes;
  for (size_t i = 0; i < topics.size(); ++i)
    changes.push_back(ConfigurationOf(topics[i], settings[i], found));
  return changes;
}

bool TopicSync::Step(const v1::DescribedMirror& mirror,
                     const SourceTopics& found) {
  const auto missing = MissingTopics(mirror, found);
  if (!missing.ok()) {
    link_.host->Warn("topics", missing.status());
    return false;
  }
  CopiedTopics added, grown, present, absent;
  for (const std::string& name : *missing) {
    added.emplace_back().set_name(name);
    added.back().mutable_copy()->set_source_topic_id(found.at(name).id);
  }
  for (const CopiedTopic& topic : TopicsIn(mirror, v1::MIRROR_STATE_COPYING)) {
    const auto there = found.find(topic.name());
    const bool exists =
        there != found.end() && IsOriginal(topic, there->second);
    (exists ? present : absent).push_back(topic);
    if (exists && std::ssize(there->second.leaders) > topic.partitions())
      grown.push_back(topic);
  }
  const bool due = link_.host->Now() >= settings_at_;
  if (due) settings_at_ = link_.host->Now() + kSettingsInterval;
  Configure(added);
  Configure(due ? present : grown);
  StopAbsent(absent);
  return added.empty() && grown.empty();
}

void TopicSync::Configure(const CopiedTopics& topics) {
  const auto fail = [this](const std::string& topic, const absl::Status& why) {
    link_.host->Warn("topic " + topic, why);
    settings_at_ =
        std::min(settings_at_, link_.host->Now() + kSettingsInterval / 6);
  };
  auto wanted = ConfigurationsOf(link_.source, topics);
  std::vector<v1::MirrorTopicChange> changes;
  for (size_t i = 0; i < topics.size(); ++i) {
    if (wanted[i].ok()) {
      changes.push_back(*std::move(wanted[i]));
    } else {
      fail(topics[i].name(), wanted[i].status());
    }
  }
  if (!changes.empty() && changes[0].action() == v1::MIRROR_ACTION_CONFIGURE) {
    // A restored source has outdated settings. New partitions delete nothing.
    if (const absl::Status trusted = CheckSourceTrusted(link_); !trusted.ok()) {
      fail(changes[0].topic(), WithContext(trusted, "settings are not copied"));
      for (v1::MirrorTopicChange& change : changes) change.clear_settings();
    }
  }
  const std::vector<absl::Status> results = ChangeEach(link_.target, changes);
  for (size_t i = 0; i < changes.size(); ++i)
    if (!results[i].ok()) fail(changes[i].topic(), results[i]);
}

void TopicSync::StopAbsent(const CopiedTopics& topics) {
  auto before = std::exchange(absent_since_, {});
  if (topics.empty()) return;
  const absl::Duration asked = link_.host->Now();
  // Only a request by name distinguishes a deleted topic from a forbidden one.
  const auto found = link_.source->Topics(NamesOf(topics), -1);
  const absl::Duration now = link_.host->Now();
  std::vector<v1::MirrorTopicChange> changes;
  for (const CopiedTopic& topic : topics) {
    const absl::Status original =
        CheckOriginal(topic.name(), topic.copy().source_topic_id(), found);
    if (!original.ok()) link_.host->Warn("topic " + topic.name(), original);
    const bool deleted = CodeOf(original) == ErrorCode::kUnknownTopic;
    if (!deleted && CodeOf(original) != ErrorCode::kInconsistentTopicId)
      continue;
    const absl::Duration since =
        before.try_emplace(topic.id(), now).first->second;
    absent_since_[topic.id()] = since;
    if (asked - since < kAbsenceMax) continue;
    changes.emplace_back(ChangeOf(topic, v1::MIRROR_ACTION_STOP))
        .set_cause(deleted ? "the topic was deleted at the source"
                           : std::string(original.message()));
  }
  const absl::Status stopped = ChangeAll(link_.target, changes);
  if (!stopped.ok()) link_.host->Warn("topics", stopped);
}

}  // namespace barnabas::mirror
