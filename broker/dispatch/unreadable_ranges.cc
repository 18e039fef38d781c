#include "broker/dispatch/unreadable_ranges.h"

#include <glog/logging.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace barnabas::broker {

void UnreadableRanges::Add(OffsetRange affected, Offset tier_end,
                           const ReadStatus& status, absl::Duration now) {
  const Offset offset = affected.begin;
  CHECK(!status.ok() && offset < affected.end && offset < tier_end)
      << "an unreadable range has a cause, and contains its offset";
  // Only reads in descending order add so many ranges.
  if (ranges_.size() >= 4 * kRangesMax) ranges_.clear();
  const Range* const earlier = Find(offset);
  Range range =
      earlier != nullptr ? *earlier : Range{.end = affected.end, .since = now};
  Remove(offset);
  range.blocking = true;
  range.download = status.download();
  if (range.download == nullptr) {
    range.end = affected.end;
    range.error = status.WithoutWaiting();
    range.retry_at = now + kRetryDelay;
  }
  const auto next = ranges_.upper_bound(offset);
  if (std::distance(ranges_.begin(), next) >= kRangesMax) {
    range.end = tier_end;
    ranges_.erase(next, ranges_.lower_bound(tier_end));
  } else {
    const auto downloads =
        std::count_if(ranges_.begin(), next, [](const auto& each) {
          return each.second.blocking && each.second.error.ok();
        });
    if (range.error.ok() && downloads >= kDownloadsMax) range.end = tier_end;
    range.end = std::min(range.end, tier_end);
    if (next != ranges_.end()) range.end = std::min(range.end, next->first);
  }
  ranges_.emplace(offset, std::move(range));
}

void UnreadableRanges::Remove(Offset offset) {
  if (Find(offset) == nullptr || ranges_.erase(offset) > 0) return;
  std::prev(ranges_.upper_bound(offset))->second.end = offset;
}

void UnreadableRanges::Update(absl::Duration now) {
  for (auto& [begin, range] : ranges_) {
    if (range.download != nullptr && range.download->HasEnded()) {
      range.download = nullptr;
      range.retry_at = now;
    }
    range.blocking = range.download != nullptr || now < range.retry_at;
  }
  std::erase_if(ranges_, [now](const auto& each) {
    return !each.second.blocking && now >= each.second.retry_at + kErrorLife;
  });
}

const UnreadableRanges::Range* UnreadableRanges::Find(Offset offset) const {
  const auto next = ranges_.upper_bound(offset);
  if (next == ranges_.begin()) return nullptr;
  const Range& range = std::prev(next)->second;
  return offset < range.end ? &range : nullptr;
}

const UnreadableRanges::Range* UnreadableRanges::FindBlocking(
    Offset offset) const {
  const Range* const range = Find(offset);
  return range != nullptr && range->blocking ? range : nullptr;
}

}  // namespace barnabas::broker
