// PendingWrites: the writes and syncs that threads are waiting for.
//
// A disk that hangs returns no error, and the threads that wait for it cannot
// report that. Each of them holds a Guard during its system call, so another
// thread can see how long the oldest call has taken. Thread-safe, without
// locks. Calls beyond kSlots at a time are not timed.
#ifndef BARNABAS_STORAGE_ENV_PENDING_WRITES_H_
#define BARNABAS_STORAGE_ENV_PENDING_WRITES_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace barnabas::env {

class PendingWrites {
 public:
  static constexpr size_t kSlots = 64;

  class Guard {
   public:
    explicit Guard(PendingWrites* writes);
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;
    ~Guard();

   private:
    std::atomic<int64_t>* slot_ = nullptr;
  };

  // How long the oldest unfinished call has taken; zero if there is none.
  absl::Duration LongestWait() const;

 private:
  // Each slot has its own cache line.
  struct alignas(64) Slot {
    // Monotonic nanoseconds at which a call began; 0 if the slot is free.
    std::atomic<int64_t> begun{0};
  };

  std::array<Slot, kSlots> slots_;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_PENDING_WRITES_H_
