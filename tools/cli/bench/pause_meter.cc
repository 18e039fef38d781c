#include "tools/cli/bench/pause_meter.h"

#include <algorithm>

namespace barnabas::cli {

void PauseMeter::OnAcknowledged(int32_t partition, absl::Duration due,
                                absl::Duration now) {
  absl::MutexLock lock(&mutex_);
  // The first acknowledgement of a partition ends no pause.
  absl::Duration& last =
      acknowledged_at_.try_emplace(partition, now).first->second;
  const absl::Duration begin = std::max(last, due);
  last = std::max(last, now);
  const PartitionPause pause{partition, origin_ + begin, now - begin};
  if (pause.length > longest_.length) longest_ = pause;
  if (pause.length < kListedMin) return;
  listed_.emplace(pause.length, pause);
  if (listed_.size() > kListedCountMax) listed_.erase(listed_.begin());
}

PauseReport PauseMeter::Report() const {
  absl::MutexLock lock(&mutex_);
  PauseReport report{.longest = longest_};
  for (const auto& [length, pause] : listed_) report.listed.push_back(pause);
  std::sort(report.listed.begin(), report.listed.end(),
            [](const PartitionPause& a, const PartitionPause& b) {
              return a.begin < b.begin;
            });
  return report;
}

}  // namespace barnabas::cli
