#include "storage/log/trusted_bytes.h"

#include <algorithm>
#include <iterator>

namespace barnabas::log {

void TrustedBytes::AddChecked(int64_t begin, int64_t end) {
  if (begin >= end || begin >= written_begin_) return;
  absl::MutexLock lock(&mutex_);
  auto after = checked_.upper_bound(end);
  while (after != checked_.begin() && std::prev(after)->second >= begin) {
    begin = std::min(begin, std::prev(after)->first);
    end = std::max(end, std::prev(after)->second);
    checked_.erase(std::prev(after));
  }
  if (checked_.size() == kRangesMax) checked_.erase(checked_.begin());
  checked_.emplace(begin, end);
}

void TrustedBytes::Clear() {
  written_begin_ = kNowhere;
  absl::MutexLock lock(&mutex_);
  checked_.clear();
}

bool TrustedBytes::Contains(int64_t begin, int64_t end) const {
  end = std::min<int64_t>(end, written_begin_);
  if (begin >= end) return true;
  absl::MutexLock lock(&mutex_);
  const auto after = checked_.upper_bound(begin);
  return after != checked_.begin() && std::prev(after)->second >= end;
}

}  // namespace barnabas::log
