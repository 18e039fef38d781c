#include "tools/cli/console/record_pager.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "proto/types/units.h"

namespace barnabas::cli {
namespace {

// For all partitions together. Only complete windows advance the cursor.
constexpr size_t kPagerKeptMax = 2000;
constexpr int64_t kPagerRoundBytes = 256 * kMiB;

}  // namespace

RecordPager::RecordPager(const ReadRanges& ranges, bool newest_first,
                         size_t records_max)
    : newest_first_(newest_first),
      kept_max_(std::clamp<size_t>(kPagerKeptMax / (ranges.size() + 1), 1,
                                   records_max)),
      wanted_(records_max) {
  for (const auto& [partition, range] : ranges)
    lanes_[partition] = {range, static_cast<int64_t>(kept_max_)};
}

ReadRanges RecordPager::PlanRound() {
  ReadRanges windows;
  for (auto& [partition, lane] : lanes_) {
    if (wanted_ == 0 || !lane.is_waiting()) continue;
    const auto [begin, end] = lane.unread;
    lane.step = std::min(lane.step, end - begin);
    lane.window = newest_first_ ? ReadRange{end - lane.step, end}
                                : ReadRange{begin, begin + lane.step};
    lane.window_records = lane.window_bytes = 0;
    windows[partition] = lane.window;
  }
  return windows;
}

bool RecordPager::Add(
    const ReadChunk& chunk,
    absl::FunctionRef<bool(const record::RecordView&)> matches,
    absl::FunctionRef<std::string(const record::RecordView&)> render) {
  Lane& lane = lanes_.at(chunk.partition);
  const auto& records = chunk.records;
  if (!newest_first_ || lane.window_records == 0)
    lane.edge_ms =
        (newest_first_ ? records.front() : records.back()).timestamp_ms;
  lane.window_records += std::ssize(records);
  lane.window_bytes += chunk.bytes();
  const size_t room = kept_max_ - (newest_first_ ? 0 : lane.found.size());
  std::vector<const record::RecordView*> taken;
  for (size_t i = 0; i < records.size() && taken.size() < room; ++i) {
    const record::RecordView& record =
        records[newest_first_ ? records.size() - 1 - i : i];
    if (matches(record)) taken.push_back(&record);
  }
  if (newest_first_) std::reverse(taken.begin(), taken.end());
  for (const record::RecordView* record : taken)
    lane.found.push_back(
        {record->offset.value(), record->timestamp_ms, render(*record)});
  while (lane.found.size() > kept_max_) lane.found.pop_front();
  return newest_first_ || lane.found.size() < kept_max_;
}

void RecordPager::Abandon(const client::ConsumerPartition& partition) {
  Lane& lane = lanes_.at(partition);
  lane.abandoned = true;
  // Forwards, the records before the failure are valid.
  if (newest_first_) lane.found.clear();
  if (!lane.found.empty()) lane.unread.begin = lane.found.back().offset + 1;
  lane.window = {};
}

void RecordPager::FinishWindow(Lane& lane) const {
  ReadRange read = std::exchange(lane.window, {});
  if (read.empty()) return;
  if (lane.found.size() == kept_max_) {
    // The window may have had further matches.
    read = {lane.found.front().offset, lane.found.back().offset + 1};
    lane.edge_ms =
        (newest_first_ ? lane.found.front() : lane.found.back()).time_ms;
    lane.step = read.end - read.begin;
  } else {
    const int64_t cost = lane.window_bytes + 16 * lane.window_records + 1;
    const int64_t factor = std::clamp<int64_t>(
        kPagerRoundBytes / std::ssize(lanes_) / cost, 1, 16);
    lane.step = std::min(lane.step, INT64_MAX / factor) * factor;
  }
  if (newest_first_) {
    lane.unread.end = read.begin;
  } else {
    lane.unread.begin = read.end;
  }
}

std::vector<std::string> RecordPager::FinishRound(bool last) {
  for (auto& [partition, lane] : lanes_) FinishWindow(lane);
  std::vector<std::string> texts;
  for (; wanted_ > 0; --wanted_) {
    Lane* best = nullptr;
    for (auto& [partition, lane] : lanes_) {
      if (!lane.found.empty() &&
          (best == nullptr ||
           IsBefore(HeadOf(lane).time_ms, HeadOf(*best).time_ms)))
        best = &lane;
    }
    const auto may_come_first = [&](const auto& entry) {
      const Lane& lane = entry.second;
      return lane.is_waiting() &&
             (!lane.edge_ms.has_value() ||
              IsBefore(*lane.edge_ms, HeadOf(*best).time_ms));
    };
    if (best == nullptr ||
        (!last && std::ranges::any_of(lanes_, may_come_first)))
      break;
    texts.push_back(std::move(HeadOf(*best).text));
    if (newest_first_) {
      best->found.pop_back();
    } else {
      best->found.pop_front();
    }
  }
  if (last) wanted_ = 0;
  return texts;
}

ReadRanges RecordPager::remaining() const {
  ReadRanges ranges;
  for (const auto& [partition, lane] : lanes_) {
    ReadRange range = lane.unread;
    if (!lane.found.empty()) {
      range.begin = std::min(range.begin, lane.found.front().offset);
      range.end = std::max(range.end, lane.found.back().offset + 1);
    }
    if (!range.empty()) ranges[partition] = range;
  }
  return ranges;
}

}  // namespace barnabas::cli
