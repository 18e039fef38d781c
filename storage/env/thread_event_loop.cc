#include "storage/env/thread_event_loop.h"

#include <glog/logging.h>
#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/env/net/poller.h"
#include "storage/env/task_group.h"

// The std::mutex of libstdc++ has no annotations, so Clang sees no lock here.
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wthread-safety"

namespace barnabas::env {
namespace {

// The longest sleep. It prevents an overflow with a distant deadline; the loop
// just checks again.
constexpr absl::Duration kSleepMax = absl::Hours(1);

// The limit of Linux.
constexpr size_t kThreadNameMax = 15;

// Returns the loop of the calling thread, if any.
const EventLoop*& CurrentLoop() {
  thread_local const EventLoop* current = nullptr;
  return current;
}

}  // namespace

ThreadEventLoop::ThreadEventLoop(const Options& options)
    : clock_(options.clock),
      name_(options.name.substr(0, kThreadNameMax)),
      tasks_max_(options.tasks_max),
      lag_(options.lag),
      poller_(options.poller) {
  CHECK(clock_ != nullptr) << "a loop needs a clock";
  thread_ = std::thread([this] { Run(); });
}

ThreadEventLoop::~ThreadEventLoop() { Stop(); }

bool ThreadEventLoop::Post(Task task) {
  std::unique_lock lock(mutex_);
  if (stopped_ || counted_ >= tasks_max_) return false;
  ++counted_;
  Enqueue(std::move(task), /*counted=*/true, std::move(lock));
  return true;
}

void ThreadEventLoop::PostAlways(Task task) {
  std::unique_lock lock(mutex_);
  if (stopped_) {
    // Unlock before the task is destroyed, because its destructor may lock this
    // loop.
    lock.unlock();
    return;
  }
  Enqueue(std::move(task), /*counted=*/false, std::move(lock));
}

bool ThreadEventLoop::RunNow(Task& task) {
  if (!BorrowThread()) return false;
  const EventLoop* const before = std::exchange(CurrentLoop(), this);
  {
    // A group of the caller would post after the loop has gone on.
    const TaskGroup group;
    task();
    task = nullptr;
  }
  CurrentLoop() = before;
  ReturnThread();
  return true;
}

bool ThreadEventLoop::BorrowThread() {
  std::unique_lock lock(mutex_);
  if (!sleep_.sleeping || stopped_) return false;
  sleep_.sleeping = false;
  sleep_.borrowed = true;
  return true;
}

void ThreadEventLoop::ReturnThread() {
  std::unique_lock lock(mutex_);
  sleep_.borrowed = false;
  // Wake the thread if it has something to do, would sleep too long, or was
  // interrupted in the meantime.
  const bool may_sleep = queue_.empty() && !stopped_ && !sleep_.held_up &&
                         timers_.NextDue() >= sleep_.until;
  if (may_sleep) {
    sleep_.sleeping = true;
  } else {
    WakeThread(std::move(lock));
  }
}

void ThreadEventLoop::Enqueue(Task task, bool counted, Lock lock) {
  if (queue_.empty() && lag_ != nullptr) oldest_ = clock_->Monotonic();
  queue_.push_back(Queued{std::move(task), counted});
  if (!sleep_.sleeping) return;
  sleep_.sleeping = false;
  WakeThread(std::move(lock));
}

TimerId ThreadEventLoop::After(absl::Duration delay, Task task) {
  const absl::Duration due =
      clock_->Monotonic() + std::max(delay, absl::ZeroDuration());
  std::unique_lock lock(mutex_);
  if (stopped_) {
    lock.unlock();
    return 0;
  }
  const TimerId id = timers_.Add(due, std::move(task));
  if (sleep_.sleeping && due < sleep_.until) {
    sleep_.sleeping = false;
    WakeThread(std::move(lock));
  }
  return id;
}

void ThreadEventLoop::Cancel(TimerId timer) {
  Task task;
  std::unique_lock lock(mutex_);
  task = timers_.Remove(timer);
  lock.unlock();
}

size_t ThreadEventLoop::timer_count() {
  std::unique_lock lock(mutex_);
  return timers_.size();
}

bool ThreadEventLoop::IsOnLoop() const { return CurrentLoop() == this; }

void ThreadEventLoop::Stop() {
  CHECK(!IsOnLoop()) << "a loop cannot stop itself: it would wait for itself";
  std::vector<Queued> dropped;
  TimerQueue timers;
  {
    std::unique_lock lock(mutex_);
    stopped_ = true;
    dropped.swap(queue_);
    std::swap(timers, timers_);
    sleep_.sleeping = false;
    WakeThread(std::move(lock));
  }
  if (thread_.joinable()) thread_.join();
  while (wakers_ > 0) std::this_thread::yield();
}

void ThreadEventLoop::Run() {
  pthread_setname_np(pthread_self(), name_.c_str());
  CurrentLoop() = this;
  std::vector<Queued> round;
  while (!stopped_) {
    Sleep();
    if (poller_ != nullptr && !stopped_) poller_->Dispatch();
    TakeRound(&round);
    for (Queued& queued : round) {
      if (stopped_) break;
      queued.task();
      queued.task = nullptr;
    }
    round.clear();
    RunDueTimers();
  }
}

void ThreadEventLoop::WakeThread(Lock lock) {
  const bool polls = poller_ != nullptr && !sleep_.held_up;
  ++wakers_;
  lock.unlock();
  if (polls) {
    poller_->Wake();
  } else {
    wake_.notify_one();
  }
  --wakers_;
}

void ThreadEventLoop::Sleep() {
  std::unique_lock lock(mutex_);
  bool polled = false;
  bool ready = false;
  while (!stopped_ && queue_.empty() && !ready) {
    sleep_.until = timers_.NextDue();
    const bool forever = sleep_.until == absl::InfiniteDuration();
    const absl::Duration wait =
        forever ? sleep_.until
                : std::min(sleep_.until - clock_->Monotonic(), kSleepMax);
    if (wait <= absl::ZeroDuration()) break;
    sleep_.sleeping = true;
    if (poller_ != nullptr) {
      lock.unlock();
      ready = poller_->Wait(wait);
      polled = true;
      lock.lock();
    } else if (forever) {
      wake_.wait(lock);
    } else {
      wake_.wait_for(lock, absl::ToChronoNanoseconds(wait));
    }
    sleep_.held_up = sleep_.borrowed;
    while (sleep_.borrowed) wake_.wait(lock);
    sleep_.held_up = false;
    sleep_.sleeping = false;
  }
  lock.unlock();
  // Tasks must not keep the sockets waiting.
  if (poller_ != nullptr && !polled) poller_->Wait(absl::ZeroDuration());
}

void ThreadEventLoop::TakeRound(std::vector<Queued>* round) {
  std::unique_lock lock(mutex_);
  if (queue_.empty()) return;
  round->swap(queue_);
  counted_ = 0;
  if (lag_ != nullptr) {
    lag_->Record(absl::ToInt64Nanoseconds(clock_->Monotonic() - oldest_));
  }
}

void ThreadEventLoop::RunDueTimers() {
  // Read the clock once, so that a timer set by another timer for the present
  // time waits for the next round, after the posted tasks.
  absl::Duration now = absl::InfiniteDuration();
  while (!stopped_) {
    std::unique_lock lock(mutex_);
    if (timers_.Empty()) return;
    if (now == absl::InfiniteDuration()) now = clock_->Monotonic();
    Task task = timers_.PopDue(now);
    lock.unlock();
    if (!task) return;
    task();
  }
}

}  // namespace barnabas::env

#pragma clang diagnostic pop
