#include "broker/partition/core/flush_pacer.h"

#include <utility>

namespace barnabas::replica {

FlushPacer::Step FlushPacer::OnAppended(int64_t unsynced_bytes) {
  unsynced_bytes_ = unsynced_bytes;
  return MaybeFlush();
}

FlushPacer::Step FlushPacer::OnFlushed(int64_t unsynced_bytes) {
  flushing_ = false;
  unsynced_bytes_ = unsynced_bytes;
  return MaybeFlush();
}

void FlushPacer::OnFlushFailed() {
  flushing_ = false;
  failed_ = true;
}

FlushPacer::Step FlushPacer::OnFlushDue() {
  timer_armed_ = false;
  if (failed_ || flushing_ || unsynced_bytes_ == 0) return Step();
  flushing_ = true;
  return Step{.start_flush = true};
}

FlushPacer::Step FlushPacer::SetFlush(FlushMode flush,
                                      int64_t background_bytes) {
  flush_ = flush;
  background_bytes_ = background_bytes;
  return MaybeFlush();
}

FlushPacer::Step FlushPacer::MaybeFlush() {
  if (failed_ || flushing_ || unsynced_bytes_ == 0) return Step();
  if (flush_ == FlushMode::kDisk || unsynced_bytes_ >= background_bytes_) {
    flushing_ = true;
    return Step{.start_flush = true};
  }
  return Step{.arm_timer = !std::exchange(timer_armed_, true)};
}

}  // namespace barnabas::replica
