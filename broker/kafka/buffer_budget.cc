#include "broker/kafka/buffer_budget.h"

#include <algorithm>
#include <vector>

#include "proto/types/limits.h"

namespace barnabas::broker {

static_assert(kKafkaRequestBytesMax <= BufferBudget::kReservedBytesMax,
              "every request gets a reservation in the end");

BufferBudget::Reservation BufferBudget::MakeReservation(int64_t bytes) {
  return Reservation(this,
                     [bytes](BufferBudget* self) { self->Release(bytes); });
}

BufferBudget::Reservation BufferBudget::Reserve(int64_t bytes,
                                                std::weak_ptr<const void> owner,
                                                Granted granted) {
  absl::MutexLock lock(&mutex_);
  if (waiters_.empty() && reserved_ + bytes <= kReservedBytesMax) {
    reserved_ += bytes;
    return MakeReservation(bytes);
  }
  if (waiters_.size() % kConnectionsMax == kConnectionsMax - 1) {
    std::erase_if(waiters_,
                  [](const Waiter& each) { return each.owner.expired(); });
  }
  waiters_.push_back({bytes, std::move(owner), std::move(granted)});
  return nullptr;
}

void BufferBudget::Release(int64_t bytes) {
  std::vector<Waiter> served;
  {
    absl::MutexLock lock(&mutex_);
    reserved_ -= bytes;
    for (; !waiters_.empty(); waiters_.pop_front()) {
      Waiter& first = waiters_.front();
      if (first.owner.expired()) continue;
      if (reserved_ + first.bytes > kReservedBytesMax) break;
      reserved_ += first.bytes;
      served.push_back(std::move(first));
    }
  }
  for (Waiter& waiter : served) waiter.granted(MakeReservation(waiter.bytes));
}

void BufferBudget::Hold(int64_t before, int64_t after) {
  if (before == after) return;
  if (before == 0 || after == 0) holders_ += before == 0 ? 1 : -1;
  const int64_t total = held_ += after - before;
  if (after > before && total > held_bytes_max_) on_excess_();
}

bool BufferBudget::IsExcessive(int64_t bytes) const {
  const int64_t total = held_;
  // A margin below the limit keeps the next request from causing another round.
  return total > held_bytes_max_ / 8 * 7 &&
         bytes >= total / std::max<int64_t>(holders_, 1);
}

}  // namespace barnabas::broker
