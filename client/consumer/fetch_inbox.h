// FetchInbox: the queue between the fetch streams and the thread that calls
// Poll.
//
// Each event concerns one partition, and the events of a partition stay in
// order. The fetch credit limits the size. Put and Wake are thread-safe; one
// thread at a time calls Take.
#ifndef BARNABAS_CLIENT_CONSUMER_FETCH_INBOX_H_
#define BARNABAS_CLIENT_CONSUMER_FETCH_INBOX_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/consumer/consumer_options.h"
#include "client/rpc/frame_codec.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

// FetchCredit: returns the credit of a fetch stream to the broker. Poll returns
// the bytes of consumed records on its thread. They are accumulated up to
// `step` bytes, so that not every frame causes a message. Calls after Detach
// have no effect.
class FetchCredit : public std::enable_shared_from_this<FetchCredit> {
 public:
  // The broker may send `total` bytes at first. `send` is called on the loop
  // until Detach.
  FetchCredit(std::shared_ptr<env::EventLoop> loop, int64_t total, int64_t step,
              std::function<void(int64_t)> send)
      : loop_(std::move(loop)),
        step_(step),
        left_(total),
        send_(std::move(send)) {}

  // The broker has used `bytes`.
  void Use(int64_t bytes) { left_.fetch_sub(bytes); }
  // Whether the broker may send more.
  bool IsLeft() const { return left_.load() > 0; }

  void Return(int64_t bytes) {
    if (returned_.fetch_add(bytes) + bytes < step_) return;
    const int64_t all = returned_.exchange(0);
    if (all <= 0) return;
    left_.fetch_add(all);
    loop_->PostAlways([self = shared_from_this(), all] {
      if (self->send_ != nullptr) self->send_(all);
    });
  }

  void Detach() { send_ = nullptr; }

 private:
  const std::shared_ptr<env::EventLoop> loop_;
  const int64_t step_;
  std::atomic<int64_t> returned_ = 0;
  std::atomic<int64_t> left_;
  // Accessed on the loop only.
  std::function<void(int64_t)> send_;
};

using ReceivedFetch = rpc::Received<rpc::FetchResponseView>;

struct FetchEvent {
  ConsumerPartition partition;
  // Identifies the assignment or seek. Ignore events with an older one.
  uint64_t token = 0;
  // The offset at which reading began or continued.
  std::optional<int64_t> started_at;
  // The leader epoch of the record before it; -1 if unknown.
  int32_t last_epoch = -1;
  // The high watermark of the leader at this event; -1 if unknown.
  int64_t high_watermark = -1;
  // Whether the high watermark is the end of the partition from now on. Not
  // after a change of the leader, until the new one knows everything that the
  // old one acknowledged, and not for records from another replica. Absent if
  // nothing has changed.
  std::optional<bool> end_known;
  // Records, and the stream to which their credit returns.
  std::shared_ptr<ReceivedFetch> frame;
  std::shared_ptr<FetchCredit> credit;
  // An error that the caller must handle.
  absl::Status trouble;
  // Why the partition cannot be read at present, and for how long.
  absl::Status delay;
  absl::Duration delayed_for;
  // The partition is not assigned, but others of its topic are. There is no
  // token.
  bool unassigned = false;
};

class FetchInbox {
 public:
  // `on_put` is called after each Put, on its thread. May be empty.
  explicit FetchInbox(std::function<void()> on_put = nullptr)
      : on_put_(std::move(on_put)) {}

  void Put(FetchEvent event) {
    {
      absl::MutexLock lock(&mutex_);
      events_.push_back(std::move(event));
    }
    // Without the lock, for which the woken thread would have to wait again.
    arrived_.Signal();
    if (on_put_ != nullptr) on_put_();
  }

  void Wake() {
    absl::MutexLock lock(&mutex_);
    woken_ = true;
    arrived_.Signal();
  }

  // Returns all events after waiting for the first one, a wake-up or the
  // timeout. `woken` reports each wake-up once.
  std::deque<FetchEvent> Take(absl::Duration timeout, bool* woken) {
    absl::MutexLock lock(&mutex_);
    if (events_.empty() && !woken_ && timeout > absl::ZeroDuration()) {
      arrived_.WaitWithTimeout(&mutex_, timeout);
    }
    *woken = std::exchange(woken_, false);
    return std::exchange(events_, {});
  }

 private:
  const std::function<void()> on_put_;
  absl::Mutex mutex_;
  absl::CondVar arrived_;
  std::deque<FetchEvent> events_ ABSL_GUARDED_BY(mutex_);
  bool woken_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_FETCH_INBOX_H_
