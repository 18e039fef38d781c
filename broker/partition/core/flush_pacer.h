// FlushPacer: decides when a replica syncs its log.
//
// With flush=disk, a sync starts as soon as there is unsynced data and the last
// sync has ended. With flush=os, it starts after a time or a number of bytes,
// in the background. At most one sync runs, and none after a failed one (S6).
// The owner carries out the steps and provides the locking.
#ifndef BARNABAS_BROKER_PARTITION_CORE_FLUSH_PACER_H_
#define BARNABAS_BROKER_PARTITION_CORE_FLUSH_PACER_H_

#include <cstdint>

#include "proto/types/flush_mode.h"

namespace barnabas::replica {

class FlushPacer {
 public:
  // What the owner must do now.
  struct Step {
    // Start a sync, and call OnFlushed or OnFlushFailed when it has ended.
    bool start_flush = false;
    // Call OnFlushDue once, after the background interval.
    bool arm_timer = false;

    bool operator==(const Step&) const = default;
  };

  // For flush=os, a sync starts when `background_bytes` are not synced.
  FlushPacer(FlushMode flush, int64_t background_bytes)
      : flush_(flush), background_bytes_(background_bytes) {}

  // The log has `unsynced_bytes` that no finished sync includes.
  [[nodiscard]] Step OnAppended(int64_t unsynced_bytes);
  [[nodiscard]] Step OnFlushed(int64_t unsynced_bytes);
  // The log accepts no more batches.
  void OnFlushFailed();
  // The background interval has passed.
  [[nodiscard]] Step OnFlushDue();
  // The settings changed.
  [[nodiscard]] Step SetFlush(FlushMode flush, int64_t background_bytes);

  bool failed() const { return failed_; }

 private:
  Step MaybeFlush();

  FlushMode flush_;
  int64_t background_bytes_;
  int64_t unsynced_bytes_ = 0;
  bool flushing_ = false;
  bool timer_armed_ = false;
  bool failed_ = false;
};

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_FLUSH_PACER_H_
