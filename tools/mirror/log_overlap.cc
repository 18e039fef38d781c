#include "tools/mirror/log_overlap.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::mirror {
namespace {

std::vector<SourcePosition> PositionsIn(
    const std::vector<LogOverlap*>& overlaps) {
  std::vector<SourcePosition> positions;
  positions.reserve(overlaps.size());
  for (const LogOverlap* each : overlaps)
    positions.emplace_back(each->source).epoch = each->copy.epoch;
  return positions;
}

void ReadSharedRanges(Source* source, const std::vector<LogOverlap*>& asked) {
  const auto starts = source->Bounds(PositionsIn(asked), Bound::kLogStart);
  const auto ends = source->Bounds(PositionsIn(asked), Bound::kHighWatermark);
  CHECK(starts.size() == asked.size() && ends.size() == asked.size())
      << "each position has a result";
  std::vector<LogOverlap*> with_epoch;
  for (size_t i = 0; i < asked.size(); ++i) {
    LogOverlap& each = *asked[i];
    each.error = (starts[i].ok() ? ends[i] : starts[i]).status();
    if (!each.error.ok()) continue;
    each.shared_begin = std::clamp(*starts[i], each.copy_start, each.copy.end);
    each.shared_end = std::clamp(*ends[i], each.shared_begin, each.copy.end);
    each.diverged = *ends[i] < each.copy.end;
    if (each.copy.epoch >= 0) with_epoch.push_back(&each);
  }
  const auto epochs = source->EndsOfEpochs(PositionsIn(with_epoch));
  for (size_t i = 0; i < with_epoch.size(); ++i) {
    LogOverlap& each = *with_epoch[i];
    each.error = epochs[i].status();
    if (!each.error.ok() || CheckHistory(each.copy, *epochs[i]).ok()) continue;
    each.diverged = true;
    // If the source lacks the whole epoch, any offset may differ.
    each.shared_end =
        epochs[i]->epoch == each.copy.epoch
            ? std::clamp(epochs[i]->end, each.shared_begin, each.shared_end)
            : each.shared_begin;
  }
}

}  // namespace

absl::Status CheckHistory(CopyPosition copy, EpochEnd found) {
  if (found.epoch == copy.epoch && found.end >= copy.end)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kLogTruncated,
      absl::StrCat("the source was truncated: the copy ends at offset ",
                   copy.end, " in leader epoch ", copy.epoch,
                   found.epoch == copy.epoch
                       ? absl::StrCat(", which now ends at offset ", found.end)
                       : ", which the source no longer has"));
}

std::map<std::string, LogOverlaps> ReadOverlaps(const Link& link,
                                                const CopiedTopics& topics,
                                                const SourceTopics& found) {
  if (topics.empty()) return {};
  // The copy is read first, so that it cannot be ahead of an intact source.
  const std::vector<v1::MirrorEnd> ends =
      link.target->StartAppend(QueriesOf(topics, /*with_epoch=*/true))();
  auto end = ends.begin();
  std::map<std::string, LogOverlaps> overlaps;
  std::vector<LogOverlap*> asked;
  for (const CopiedTopic& topic : topics) {
    const auto there = found.find(topic.name());
    const bool exists =
        there != found.end() && IsOriginal(topic, there->second);
    LogOverlaps& partitions = overlaps[topic.name()];
    partitions.resize(topic.partitions());
    for (int32_t i = 0; i < topic.partitions(); ++i, ++end) {
      CHECK(end != ends.end()) << "each query has a result";
      LogOverlap& each =
          partitions[i] = {{{topic.name(), i}}, FromProto(end->error())};
      if (!each.error.ok()) continue;
      each.copy = {end->end(), end->source_epoch()};
      // The leader reads its start after its end, so a trim can lie between.
      each.copy_start = std::min(end->log_start(), end->end());
      each.diverged = !exists || i >= std::ssize(there->second.leaders);
      if (each.diverged) continue;
      each.source.topic_id = there->second.id;
      each.source.leader = there->second.leaders[i];
      asked.push_back(&each);
    }
  }
  ReadSharedRanges(link.source, asked);
  return overlaps;
}

absl::Status CheckCompared(const LogOverlaps& overlaps) {
  for (const LogOverlap& each : overlaps) RETURN_IF_ERROR(each.error);
  return absl::OkStatus();
}

std::string UnsharedOffsetsText(const LogOverlaps& overlaps) {
  std::vector<std::string> parts;
  for (const LogOverlap& each : overlaps) {
    if (!each.error.ok()) continue;
    const int32_t partition = each.source.name.partition;
    const auto add = [&](int64_t begin, int64_t end) {
      if (begin < end)
        parts.push_back(absl::StrCat("the offsets ", begin, " to ", end - 1,
                                     " of partition ", partition));
    };
    if (each.diverged && each.copy_start == each.copy.end) {
      parts.push_back(
          absl::StrCat("the end of the empty partition ", partition));
    } else if (each.shared_begin == each.shared_end) {
      add(each.copy_start, each.copy.end);
    } else {
      add(each.copy_start, each.shared_begin);
      add(each.shared_end, each.copy.end);
    }
  }
  return absl::StrJoin(parts, ", ");
}

}  // namespace barnabas::mirror
