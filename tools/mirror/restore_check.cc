#include "tools/mirror/restore_check.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "metadata/image/recovery.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/mirror/log_overlap.h"

namespace barnabas::mirror {
namespace {

// The accepted epoch follows ordinary elections in such steps, so that they
// never add up to a restore.
constexpr int64_t kAcceptedEpochStep = 1000;

// Keeps the partitions whose last batch may be older than a restore.
void KeepRestoredPartitions(LogOverlaps& overlaps) {
  std::erase_if(overlaps, [](const LogOverlap& each) {
    if (each.source.leader.epoch < 0)
      return each.error.ok() && each.copy.epoch < 0;
    // A copy without an epoch has only records that the source had trimmed.
    return each.copy.epoch < 0 ||
           !IsRestoreBetween(each.copy.epoch, each.source.leader.epoch);
  });
}

}  // namespace

int32_t HighestEpochOf(const SourceTopic& topic) {
  int32_t highest = -1;
  for (const SourceLeader& leader : topic.leaders)
    highest = std::max(highest, leader.epoch);
  return highest;
}

bool IsRestoreBetween(int32_t earlier, int32_t later) {
  return std::abs(int64_t{later} - earlier) >= image::kRecoveryEpochMargin / 2;
}

std::map<std::string, absl::Status> CheckRestores(const Link& link,
                                                  const CopiedTopics& topics,
                                                  const SourceTopics& found) {
  std::vector<v1::MirrorTopicChange> acceptances, stops;
  const auto accept = [&](const CopiedTopic& topic) {
    const int32_t epoch = HighestEpochOf(found.at(topic.name()));
    if (topic.accept_epoch_due() ||
        (topic.copy().has_accepted_epoch() &&
         epoch >= topic.copy().accepted_epoch() + kAcceptedEpochStep))
      acceptances.emplace_back(ChangeOf(topic, v1::MIRROR_ACTION_ACCEPT_EPOCH))
          .set_source_epoch(epoch);
  };
  CopiedTopics doubted;
  for (const CopiedTopic& topic : topics) {
    const auto there = found.find(topic.name());
    if (there == found.end() || !IsOriginal(topic, there->second)) continue;
    if (IsRestoreBetween(topic.copy().accepted_epoch(),
                         HighestEpochOf(there->second))) {
      doubted.push_back(topic);
    } else {
      accept(topic);
    }
  }
  auto overlaps = ReadOverlaps(link, doubted, found);
  std::map<std::string, absl::Status> untrusted;
  for (CopiedTopic& topic : doubted) {
    LogOverlaps& partitions = overlaps.at(topic.name());
    if (!topic.copy().has_accepted_epoch()) KeepRestoredPartitions(partitions);
    const std::string lost = UnsharedOffsetsText(partitions);
    if (const absl::Status compared = CheckCompared(partitions);
        !compared.ok()) {
      untrusted[topic.name()] = WithContext(
          compared,
          "the source may have been restored, and cannot be compared yet");
    } else if (lost.empty()) {
      accept(topic);
    } else {
      v1::MirrorTopicChange& stop =
          stops.emplace_back(ChangeOf(topic, v1::MIRROR_ACTION_STOP));
      stop.set_cause(absl::StrCat(kRestoredCause, ", and lacks ", lost));
      // The operator may have accepted the loss since `topic` was read.
      stop.set_version(topic.copy().state_version());
      topic.mutable_copy()->set_state(v1::MIRROR_STATE_STOPPED);
      topic.mutable_copy()->set_cause(stop.cause());
      untrusted[topic.name()] = StoppedError(topic);
    }
  }
  // After a failure, the next check compares the logs again.
  absl::Status stored = ChangeAll(link.target, stops);
  stored.Update(ChangeAll(link.target, acceptances));
  if (!stored.ok()) link.host->Warn("topics", stored);
  return untrusted;
}

TopicEnds TrustedEnds(const Link& link, const CopiedTopics& topics,
                      Bound bound) {
  if (topics.empty()) return {};
  const auto found = link.source->Topics(NamesOf(topics), -1);
  TopicEnds ends = EndsAtLeaders(link.source, topics, found, bound);
  if (!found.ok()) return ends;
  for (const auto& [name, why] : CheckRestores(link, topics, *found))
    ends[name] = why;
  return ends;
}

absl::Status CheckNoStopByRestore(const v1::DescribedMirror& mirror) {
  for (const CopiedTopic& topic : mirror.topics())
    if (IsStoppedByRestore(topic)) return StoppedError(topic);
  return absl::OkStatus();
}

absl::Status CheckSourceTrusted(const Link& link) {
  ASSIGN_OR_RETURN(const v1::DescribedMirror mirror, link.target->Describe());
  RETURN_IF_ERROR(CheckNoStopByRestore(mirror));
  CopiedTopics topics = TopicsIn(mirror, v1::MIRROR_STATE_COPYING);
  for (CopiedTopic& topic : TopicsIn(mirror, v1::MIRROR_STATE_CLOSING))
    if (!topic.copy().failed_over()) topics.push_back(std::move(topic));
  if (topics.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const SourceTopics found,
                   link.source->Topics(NamesOf(topics), -1));
  const auto untrusted = CheckRestores(link, topics, found);
  return untrusted.empty() ? absl::OkStatus() : untrusted.begin()->second;
}

absl::Status AcceptRecordLoss(const Link& link, const CopiedTopics& topics,
                              bool dry_run) {
  if (topics.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const SourceTopics found,
                   link.source->Topics(NamesOf(topics), -1));
  const auto overlaps = ReadOverlaps(link, topics, found);
  absl::Status first;
  std::vector<v1::MirrorTopicChange> changes;
  for (const CopiedTopic& topic : topics) {
    const LogOverlaps& partitions = overlaps.at(topic.name());
    absl::Status usable = found.at(topic.name()).error;
    usable.Update(CheckCompared(partitions));
    if (std::ranges::any_of(partitions, &LogOverlap::diverged))
      usable.Update(
          MakeError(ErrorCode::kLogTruncated,
                    "the source does not continue the end of the copy",
                    "keep the copy with mirror failover, or replace it with "
                    "mirror recopy"));
    first.Update(
        WithContext(usable, "topic " + topic.name() + " stays stopped"));
    if (!usable.ok()) continue;
    if (const std::string lost = UnsharedOffsetsText(partitions); !lost.empty())
      link.host->Say(absl::StrCat("Resuming topic ", topic.name(),
                                  " lets the runners delete ", lost));
    v1::MirrorTopicChange& change =
        changes.emplace_back(ChangeOf(topic, v1::MIRROR_ACTION_RESUME));
    change.set_source_epoch(HighestEpochOf(found.at(topic.name())));
    change.set_version(topic.copy().state_version());
  }
  RETURN_IF_ERROR(ChangeAll(link.target, changes, /*validate_only=*/dry_run));
  return first;
}

}  // namespace barnabas::mirror
