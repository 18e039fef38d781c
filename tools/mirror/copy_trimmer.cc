#include "tools/mirror/copy_trimmer.h"

#include <glog/logging.h>

#include <algorithm>
#include <set>
#include <utility>

#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/mirror/log_overlap.h"
#include "tools/mirror/restore_check.h"

namespace barnabas::mirror {
namespace {

// The leaders have found the topics by name, so they must confirm the ids.
void ConfirmTopicIds(Source* source,
                     std::map<std::string, LogOverlaps>& overlaps) {
  std::map<int32_t, std::vector<LogOverlap*>> by_leader;
  for (auto& [name, partitions] : overlaps)
    for (LogOverlap& each : partitions)
      if (each.error.ok() && !each.diverged)
        by_leader[each.source.leader.broker].push_back(&each);
  for (const auto& [broker, partitions] : by_leader) {
    std::set<std::string> names;
    for (const LogOverlap* each : partitions)
      names.insert(each->source.name.topic);
    const auto found = source->Topics({names.begin(), names.end()}, broker);
    for (LogOverlap* each : partitions)
      each->error =
          CheckOriginal(each->source.name.topic, each->source.topic_id, found);
  }
}

}  // namespace

int64_t SizeRetention::StartBySize(int64_t start, int64_t end,
                                   int64_t bytes) const {
  // The size includes the trimmed part of the first segment.
  if (bytes_max < 0 || bytes - bytes_max <= segment_bytes) return start;
  const double excess = static_cast<double>(bytes - bytes_max - segment_bytes) /
                        static_cast<double>(bytes);
  return start +
         static_cast<int64_t>(excess * static_cast<double>(end - start));
}

CopiedTopics CopyTrimmer::Due(CopiedTopics topics, const TopicEnds& starts) {
  const absl::Duration now = link_.host->Now();
  std::erase_if(topics, [&](const CopiedTopic& topic) {
    const Topic& state = topics_[topic.id()];
    const auto& wanted = starts.at(topic.name());
    return now < state.trim_due || !wanted.ok() ||
           LagOf(state.starts, *wanted) == 0;
  });
  return topics;
}

absl::Status CopyTrimmer::OnCheckpoint(const CopiedTopics& topics,
                                       const TopicEnds& starts) {
  absl::Status first = Trim(Due(topics, starts), starts);
  for (const CopiedTopic& topic : topics) {
    topics_[topic.id()].retention_due = link_.host->Now() + kRetentionInterval;
    first.Update(
        WithContext(starts.at(topic.name()).status(), "topic " + topic.name()));
  }
  return first;
}

void CopyTrimmer::ApplyRetention(const CopiedTopics& copying) {
  const absl::Duration now = link_.host->Now();
  std::map<std::string, Topic> before = std::exchange(topics_, {});
  CopiedTopics stalled;
  for (const CopiedTopic& topic : copying) {
    Topic& state = topics_[topic.id()] = std::move(before[topic.id()]);
    state.retention_due =
        std::min(state.retention_due, now + kRetentionInterval);
    if (now < state.retention_due) continue;
    state.retention_due = now + kRetentionInterval;
    stalled.push_back(topic);
  }
  // OffsetSync reports the topics whose source does not answer.
  stalled = Due(stalled, SourceEnds(link_.source, stalled, Bound::kLogStart));
  absl::Status first;
  TopicEnds limits;
  for (const CopiedTopic& topic : stalled) {
    limits[topic.name()] = link_.target->RetainedStarts(topic);
    first.Update(limits[topic.name()].status());
  }
  first.Update(Trim(Due(stalled, limits), limits));
  if (!first.ok()) link_.host->Warn("retention", first);
}

absl::Status CopyTrimmer::Trim(const CopiedTopics& topics,
                               const TopicEnds& limits) {
  if (topics.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const SourceTopics found,
                   link_.source->Topics(NamesOf(topics), -1));
  auto overlaps = ReadOverlaps(link_, topics, found);
  ConfirmTopicIds(link_.source, overlaps);
  auto untrusted = CheckRestores(link_, topics, found);
  absl::Status first;
  std::vector<v1::MirrorBatches> entries;
  for (const CopiedTopic& topic : topics) {
    const LogOverlaps& partitions = overlaps.at(topic.name());
    const std::vector<int64_t>& limit = limits.at(topic.name()).value();
    CHECK_GE(limit.size(), partitions.size()) << "each partition has a limit";
    std::vector<int64_t>& starts = topics_[topic.id()].starts;
    starts.resize(partitions.size());
    for (int32_t i = 0; i < topic.partitions(); ++i) {
      const LogOverlap& each = partitions[i];
      absl::Status proven = untrusted[topic.name()];
      proven.Update(each.error);
      if (each.diverged)
        proven.Update(
            MakeError(ErrorCode::kLogTruncated,
                      "the source does not continue the end of the copy",
                      "barnabas mirror verify " + topic.copy().mirror()));
      first.Update(WithContext(proven, each.source.name.ToString()));
      if (!proven.ok()) continue;
      starts[i] = each.copy_start;
      const int64_t start = std::min(limit[i], each.shared_begin);
      if (start <= each.copy_start) continue;
      CHECK(start <= each.copy.end && each.shared_end == each.copy.end)
          << "M1: a trim removes only a beginning that the source has trimmed";
      v1::MirrorBatches& entry = entries.emplace_back();
      entry.set_topic_id(topic.id());
      entry.set_partition(i);
      entry.set_expected_end(each.copy.end);
      entry.set_log_start(start);
    }
  }
  const std::vector<v1::MirrorEnd> ends = link_.target->StartAppend(entries)();
  CHECK_EQ(ends.size(), entries.size()) << "each entry has a result";
  for (size_t i = 0; i < ends.size(); ++i) {
    first.Update(FromProto(ends[i].error()));
    if (ends[i].has_error()) continue;
    Topic& state = topics_.at(entries[i].topic_id());
    state.starts[entries[i].partition()] = entries[i].log_start();
    state.trim_due = link_.host->Now() + interval_;
  }
  return first;
}

}  // namespace barnabas::mirror
