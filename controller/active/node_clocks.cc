#include "controller/active/node_clocks.h"

#include <algorithm>
#include <vector>

namespace barnabas::active {

using internal::v1::ClockComparison;

void NodeClocks::Record(NodeId node, int64_t wall_ms, absl::Duration now) {
  std::erase_if(clocks_, [now](const auto& each) {
    return now - each.second.last > kSilenceMax;
  });
  Reading& reading =
      clocks_.try_emplace(node, Reading{.first = now}).first->second;
  reading.offset = absl::Milliseconds(wall_ms) - now;
  reading.last = now;
}

int32_t NodeClocks::CountNear(absl::Duration offset) const {
  return static_cast<int32_t>(
      std::count_if(clocks_.begin(), clocks_.end(), [&](const auto& each) {
        return absl::AbsDuration(each.second.offset - offset) <= kDifferenceMax;
      }));
}

ClockComparison NodeClocks::Compare(NodeId node, int32_t nodes) const {
  ClockComparison comparison;
  const auto found = clocks_.find(node);
  if (found == clocks_.end()) return comparison;
  const Reading& own = found->second;
  const auto known = static_cast<int32_t>(clocks_.size());
  const int32_t agreeing = CountNear(own.offset);
  if (2 * agreeing > known) {
    if (2 * agreeing > nodes || own.last - own.first >= kSettle) {
      comparison.set_result(ClockComparison::RESULT_AGREES);
    }
    return comparison;
  }
  std::vector<absl::Duration> offsets;
  for (const auto& [id, reading] : clocks_) offsets.push_back(reading.offset);
  std::sort(offsets.begin(), offsets.end());
  absl::Duration other = offsets[offsets.size() / 2];
  const bool majority = 2 * CountNear(other) > known &&
                        absl::AbsDuration(own.offset - other) > kDifferenceMax;
  if (!majority) {
    other = own.offset - offsets.front() > offsets.back() - own.offset
                ? offsets.front()
                : offsets.back();
  }
  comparison.set_result(majority ? ClockComparison::RESULT_DIFFERS
                                 : ClockComparison::RESULT_DISPUTED);
  comparison.set_ahead_ms(absl::ToInt64Milliseconds(own.offset - other));
  return comparison;
}

std::map<NodeId, ClockComparison> NodeClocks::Wrong() const {
  std::map<NodeId, ClockComparison> wrong;
  for (const auto& [id, reading] : clocks_) {
    const ClockComparison comparison = Compare(id, /*nodes=*/0);
    if (comparison.result() != ClockComparison::RESULT_AGREES) {
      wrong.emplace(id, comparison);
    }
  }
  return wrong;
}

}  // namespace barnabas::active
