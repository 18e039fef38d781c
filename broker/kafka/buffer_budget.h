// BufferBudget: limits the memory of all Kafka connections of a broker.
//
// A large request is read only after it has a reservation. Reservations are
// granted in the order of the calls. All other memory is counted afterwards:
// above a limit, `on_excess` closes the connections that hold the most.
// Thread-safe. It must outlive its reservations.
#ifndef BARNABAS_BROKER_KAFKA_BUFFER_BUDGET_H_
#define BARNABAS_BROKER_KAFKA_BUFFER_BUDGET_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/units.h"

namespace barnabas::broker {

class BufferBudget {
 public:
  // Requests above the first size may have the second size together.
  static constexpr int64_t kLargeRequestBytes = kMiB;
  static constexpr int64_t kReservedBytesMax = 256 * kMiB;

  // The bytes are free again when the last copy is destroyed.
  using Reservation = std::shared_ptr<const void>;
  using Granted = absl::AnyInvocable<void(Reservation)>;

  // `on_excess` is called on any thread, and must not block.
  BufferBudget(int64_t held_bytes_max, std::function<void()> on_excess)
      : held_bytes_max_(held_bytes_max), on_excess_(std::move(on_excess)) {}

  // Returns null if the caller must wait. `granted` is then called on any
  // thread, unless `owner` has expired before.
  Reservation Reserve(int64_t bytes, std::weak_ptr<const void> owner,
                      Granted granted);

  // The memory of a connection has changed from `before` to `after`.
  void Hold(int64_t before, int64_t after);
  // Whether a connection with `bytes` should be closed now.
  bool IsExcessive(int64_t bytes) const;
  int64_t held_bytes() const { return held_; }

 private:
  struct Waiter {
    int64_t bytes = 0;
    std::weak_ptr<const void> owner;
    Granted granted;
  };

  Reservation MakeReservation(int64_t bytes);
  void Release(int64_t bytes);

  const int64_t held_bytes_max_;
  const std::function<void()> on_excess_;

  std::atomic<int64_t> held_ = 0;
  // The connections that hold anything.
  std::atomic<int64_t> holders_ = 0;
  absl::Mutex mutex_;
  int64_t reserved_ ABSL_GUARDED_BY(mutex_) = 0;
  // At most one for each open connection, and those that were closed.
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_BUFFER_BUDGET_H_
