// SimLinks: which messages between the nodes of a simulated cluster arrive, and
// when.
//
// Nodes are controllers, brokers and clients, with different ids. A link can be
// cut in one or both directions, and can have a rate. A SimPipe is one
// direction of a connection: it delivers messages in order, and after it has
// lost one, it delivers nothing.
#ifndef BARNABAS_TESTS_SIM_SIM_LINKS_H_
#define BARNABAS_TESTS_SIM_SIM_LINKS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "storage/env/event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::sim {

class SimLinks {
 public:
  explicit SimLinks(support::SimScheduler* scheduler) : scheduler_(scheduler) {}

  void SetDelayMax(absl::Duration delay) { delay_max_ = delay; }
  // Loses all messages from one node to the other.
  void Cut(int32_t from, int32_t to) { cuts_.insert({from, to}); }
  void Heal() { cuts_.clear(); }
  bool HasCuts() const { return !cuts_.empty(); }
  bool IsCut(int32_t from, int32_t to) const {
    return cuts_.contains({from, to});
  }

  // Limits the bytes per second of each pipe from one node to the other. Heal
  // does not remove this limit.
  void SetRate(int32_t from, int32_t to, int64_t bytes_per_second) {
    rates_[{from, to}] = bytes_per_second;
  }
  void ClearRates() { rates_.clear(); }
  absl::Duration TransferTime(int32_t from, int32_t to, size_t bytes) const {
    const auto rate = rates_.find({from, to});
    return rate == rates_.end()
               ? absl::ZeroDuration()
               : absl::Microseconds(static_cast<int64_t>(bytes) * 1'000'000 /
                                    rate->second);
  }

  // Returns a random delay of a message.
  absl::Duration DrawDelay() {
    const auto most =
        static_cast<uint64_t>(absl::ToInt64Microseconds(delay_max_));
    return absl::Microseconds(
        50 + static_cast<int64_t>(scheduler_->Draw() % (most + 1)));
  }
  absl::Duration Now() const { return scheduler_->clock()->Monotonic(); }

 private:
  support::SimScheduler* const scheduler_;
  absl::Duration delay_max_ = absl::Milliseconds(1);
  std::set<std::pair<int32_t, int32_t>> cuts_;
  std::map<std::pair<int32_t, int32_t>, int64_t> rates_;
};

class SimPipe : public std::enable_shared_from_this<SimPipe> {
 public:
  SimPipe(SimLinks* links, int32_t from, int32_t to)
      : links_(links), from_(from), to_(to) {}

  // Runs `arrive` on the receiver's loop unless the message gets lost. Only
  // messages with a size in `bytes` take longer on a link with a rate.
  template <typename Arrive>
  void Send(env::EventLoop* loop, Arrive arrive, size_t bytes = 0) {
    if (IsLost()) return;
    busy_until_ = std::max(busy_until_, links_->Now()) +
                  links_->TransferTime(from_, to_, bytes);
    last_ = std::max(last_, busy_until_ + links_->DrawDelay());
    loop->After(last_ - links_->Now(), [self = shared_from_this(),
                                        arrive = std::move(arrive)]() mutable {
      if (!self->IsLost()) arrive();
    });
  }
  // Whether the receiver is getting the bytes of an incomplete message.
  bool IsTransferring() { return busy_until_ > links_->Now() && !IsLost(); }
  // Loses everything from now on.
  void Close() { lost_ = true; }
  bool IsLost() {
    lost_ = lost_ || links_->IsCut(from_, to_);
    return lost_;
  }

 private:
  SimLinks* const links_;
  const int32_t from_;
  const int32_t to_;
  absl::Duration busy_until_;
  absl::Duration last_;
  bool lost_ = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_LINKS_H_
