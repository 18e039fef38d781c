// HighWatermarkWaiters: readers that wait for the high watermark of a
// partition.
//
// A reader registers an offset and a callback. The callback runs once when the
// high watermark, or the last stable offset, is above the offset, or when the
// partition stops serving reads. Readers thus need neither polling nor the
// partition's loop.
//
// Await and Cancel are thread-safe; the other methods are called on the
// partition's loop. Callbacks run on the thread that causes them, without the
// lock. A callback that is cancelled at the same time may still run. A new
// object is closed, so its callbacks run immediately. OVERLOADED if more than
// `readers_max` wait.
#ifndef BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_WAITERS_H_
#define BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_WAITERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/core/waiters.h"
#include "proto/types/offsets.h"
#include "proto/types/transactions.h"

namespace barnabas::broker {

class HighWatermarkWaiters {
 public:
  // `may_read_here` is true if this is the only reader and there is little to
  // read. It may then read on the thread that calls it.
  using Wake = absl::AnyInvocable<void(bool may_read_here)>;

  explicit HighWatermarkWaiters(size_t readers_max)
      : all_{.readers = replica::ReadWaiters<Reader>(readers_max)},
        stable_{.readers = replica::ReadWaiters<Reader>(readers_max)} {}

  // `id` is chosen by the reader, for Cancel. May call `wake` immediately.
  absl::Status Await(uint64_t id, Offset offset, Wake wake,
                     Isolation isolation = Isolation::kUncommitted);
  void Cancel(uint64_t id);
  // Until Release, readers at `offset` wait although it is below the high
  // watermark, because its records are being downloaded. One Release ends all
  // holds of an offset. Both methods are thread-safe.
  void Hold(Offset offset);
  void Release(Offset offset);

  // Everything below `high_watermark` can be read.
  void Advance(Offset high_watermark, Offset stable_end);
  void Advance(Offset high_watermark) {
    Advance(high_watermark, high_watermark);
  }
  // Runs all callbacks, because the log start has moved.
  void WakeAll();
  // Runs all callbacks, and those added before the next Advance.
  void Close();
  // Whether a reader waits, or has waited since the last call.
  bool TakeAwaited();

 private:
  struct Reader {
    Offset offset;
    Wake wake;
  };

  struct Queue {
    // Not set while closed.
    std::optional<Offset> end = std::nullopt;
    replica::ReadWaiters<Reader> readers;
  };

  absl::Mutex mutex_;
  // Those that wait for the high watermark, and for the last stable offset.
  Queue all_ ABSL_GUARDED_BY(mutex_);
  Queue stable_ ABSL_GUARDED_BY(mutex_);
  // The readers of each held offset, by their ids.
  std::map<Offset, std::map<uint64_t, Wake>> held_ ABSL_GUARDED_BY(mutex_);
  bool awaited_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_HIGH_WATERMARK_WAITERS_H_
