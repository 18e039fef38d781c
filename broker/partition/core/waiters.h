// AckQueue and ReadWaiters: clients that wait for offsets of a partition.
//
// AckQueue contains produced batches in log order until a position has passed
// their end. ReadWaiters contains readers until there is data above their
// offset. `T` is the owner's token, for example a callback. Each token is
// released once. The owner provides the locking. The credit of producers limits
// AckQueue; ReadWaiters has its own limit.
#ifndef BARNABAS_BROKER_PARTITION_CORE_WAITERS_H_
#define BARNABAS_BROKER_PARTITION_CORE_WAITERS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "proto/types/offsets.h"

namespace barnabas::replica {

template <typename T>
class AckQueue {
 public:
  // The end of a duplicate can be below that of a waiting batch. It then waits
  // after that batch, which keeps responses in order.
  void Push(Offset end, T token) {
    waiting_.push_back(Entry{end, std::move(token)});
  }

  // Calls `visit` once for each token that Release would release at `position`.
  // The tokens continue to wait.
  template <typename F>
  void VisitOnce(Offset position, F&& visit) {
    while (visited_ < waiting_.size() && waiting_[visited_].end <= position) {
      visit(waiting_[visited_++].token);
    }
  }

  // Calls `release` with each token whose end is not above `position`.
  template <typename F>
  void Release(Offset position, F&& release) {
    while (!waiting_.empty() && waiting_.front().end <= position) {
      release(Pop());
    }
  }

  // Calls `release` with the first tokens for which `condition` is true.
  template <typename Condition, typename F>
  void ReleaseWhile(Condition&& condition, F&& release) {
    while (!waiting_.empty() && condition(waiting_.front().token)) {
      release(Pop());
    }
  }

  // Calls `release` with every token.
  template <typename F>
  void ReleaseAll(F&& release) {
    std::deque<Entry> waiting;
    waiting.swap(waiting_);
    visited_ = 0;
    for (Entry& entry : waiting) release(std::move(entry.token));
  }

  size_t size() const { return waiting_.size(); }

 private:
  struct Entry {
    Offset end;
    T token;
  };

  T Pop() {
    T token = std::move(waiting_.front().token);
    waiting_.pop_front();
    if (visited_ > 0) --visited_;
    return token;
  }

  std::deque<Entry> waiting_;
  // VisitOnce has seen so many of the first entries.
  size_t visited_ = 0;
};

template <typename T>
class ReadWaiters {
 public:
  explicit ReadWaiters(size_t waiting_max) : waiting_max_(waiting_max) {}

  // `id` is chosen by the caller, for Remove. Returns false if too many are
  // waiting.
  [[nodiscard]] bool Add(uint64_t id, Offset offset, T token) {
    if (waiting_.size() >= waiting_max_) return false;
    waiting_.push_back(Entry{id, offset, std::move(token)});
    first_ = std::min(first_, offset);
    return true;
  }

  void Remove(uint64_t id) {
    std::erase_if(waiting_, [id](const Entry& e) { return e.id == id; });
  }

  // Calls `wake` with each token whose offset is below `position`.
  template <typename F>
  void Wake(Offset position, F&& wake) {
    if (waiting_.empty() || first_ >= position) return;
    std::vector<Entry> left;
    std::vector<Entry> woken;
    first_ = kNone;
    for (Entry& entry : waiting_) {
      if (entry.offset < position) {
        woken.push_back(std::move(entry));
      } else {
        first_ = std::min(first_, entry.offset);
        left.push_back(std::move(entry));
      }
    }
    waiting_.swap(left);
    for (Entry& entry : woken) wake(std::move(entry.token));
  }

  // Calls `wake` with every token.
  template <typename F>
  void WakeAll(F&& wake) {
    std::vector<Entry> woken;
    woken.swap(waiting_);
    first_ = kNone;
    for (Entry& entry : woken) wake(std::move(entry.token));
  }

  size_t size() const { return waiting_.size(); }

 private:
  struct Entry {
    uint64_t id;
    Offset offset;
    T token;
  };
  static constexpr Offset kNone{INT64_MAX};

  const size_t waiting_max_;
  std::vector<Entry> waiting_;
  // The lowest offset of all waiting readers.
  Offset first_ = kNone;
};

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_WAITERS_H_
