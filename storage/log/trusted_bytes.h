// TrustedBytes: the parts of a segment that this process has written or whose
// checksums it has checked.
//
// Only such batches are sent without being read. The object may forget checked
// parts, which are then checked again. Thread-safe.
#ifndef BARNABAS_STORAGE_LOG_TRUSTED_BYTES_H_
#define BARNABAS_STORAGE_LOG_TRUSTED_BYTES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::log {

class TrustedBytes {
 public:
  // Each reader at another place in the segment adds one range.
  static constexpr size_t kRangesMax = 64;

  // Everything from `position` on is appended by this process.
  void AddWritten(int64_t position) {
    if (written_begin_.load(std::memory_order_relaxed) == kNowhere)
      written_begin_ = position;
  }
  void AddChecked(int64_t begin, int64_t end);
  // Call it when damage is found in the segment.
  void Clear();
  // Takes File::cache_misses. A new miss ends all trust, because the kernel
  // reads more from the disk than was asked for.
  void NoteCacheMisses(int64_t misses) {
    if (misses == cache_misses_) return;
    Clear();
    cache_misses_ = misses;
  }

  bool Contains(int64_t begin, int64_t end) const;

 private:
  static constexpr int64_t kNowhere = std::numeric_limits<int64_t>::max();

  std::atomic<int64_t> written_begin_ = kNowhere;
  std::atomic<int64_t> cache_misses_ = 0;
  mutable absl::Mutex mutex_;
  // The end of each range by its beginning. The ranges do not touch.
  std::map<int64_t, int64_t> checked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_TRUSTED_BYTES_H_
