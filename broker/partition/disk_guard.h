// DiskGuard: refuses batches while the disk is nearly full.
//
// It reserves disk space for the broker's own files: checkpoints, log starts,
// deletions. It knows how many bytes can still be written before the reserve
// begins; each measurement updates this budget, and each write reduces it.
// Batches are refused when it is used up, and accepted again when a quarter
// more than the reserve is free.
//
//   total [ used ............ | budget | reserve )
//                               free = budget + reserve
//
// The reserve is the smaller one of two limits: bytes, and percent of the file
// system. Reads, deletions and metadata do not use the guard. Thread-safe;
// Check and Wrote are one atomic operation each. Check returns DISK_FULL with
// the free and reserved space and a hint.
#ifndef BARNABAS_BROKER_PARTITION_DISK_GUARD_H_
#define BARNABAS_BROKER_PARTITION_DISK_GUARD_H_

#include <atomic>
#include <cstdint>
#include <limits>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/file.h"

namespace barnabas::broker {

class DiskGuard {
 public:
  struct Limits {
    int64_t reserve_bytes = 0;
    int32_t reserve_percent = 0;
  };
  struct Facts {
    int64_t total_bytes = 0;
    int64_t free_bytes = 0;
    int64_t reserve_bytes = 0;
    bool full = false;
  };

  // Interval of measurements, and the retry delay for refused producers.
  static constexpr absl::Duration kInterval = absl::Milliseconds(500);

  // Processes a measurement. Returns whether batches are now refused or
  // accepted again.
  bool Measured(const env::FileSystem::Space& space, const Limits& limits);

  // Returns OK if a batch may be appended.
  absl::Status Check() const;
  // A batch of `bytes` bytes was appended.
  void Wrote(int64_t bytes) {
    budget_.fetch_sub(bytes, std::memory_order_relaxed);
  }

  // Followers may write half of the space that was free when the disk became
  // full, so that transactions can end. Returns whether some of that is left.
  bool HasAllowance() const { return allowance_ > 0; }
  void UseAllowance(int64_t bytes) { allowance_ -= bytes; }

  // State at the last measurement.
  Facts facts() const;

 private:
  std::atomic<int64_t> budget_{std::numeric_limits<int64_t>::max()};
  std::atomic<int64_t> allowance_{0};

  mutable absl::Mutex mutex_;
  Facts facts_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_DISK_GUARD_H_
