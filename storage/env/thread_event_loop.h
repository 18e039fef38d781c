// ThreadEventLoop: an EventLoop with its own thread.
//
// Tasks are queued under a mutex. The thread takes all of them at once, runs
// them without the lock, and then runs the timers that are due. Posting to a
// running loop costs a lock and a push; only a sleeping thread must be woken.
// While it sleeps, the loop may run a task on the calling thread instead
// (RunNow), because a thread switch costs more than most tasks. With a
// Poller, the thread sleeps there, and reports ready sockets before each round.
//
// The constructor starts the thread. Stop and the destructor must not be called
// on the loop itself (CHECK). Post returns false if `tasks_max` tasks wait, and
// after Stop. PostAlways and After drop their task after Stop. A task is
// destroyed right after it has run. Stop destroys the tasks that have not run,
// without holding the lock.
#ifndef BARNABAS_STORAGE_ENV_THREAD_EVENT_LOOP_H_
#define BARNABAS_STORAGE_ENV_THREAD_EVENT_LOOP_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"
#include "storage/env/histogram.h"
#include "storage/env/timer_queue.h"

namespace barnabas::env {

class Poller;

class ThreadEventLoop final : public EventLoop {
 public:
  struct Options {
    const Clock* clock = nullptr;
    // Name of the thread. Tools show its first 15 characters.
    std::string name = "loop";
    int32_t tasks_max = kLoopTasksMax;
    // Records how long the oldest task had waited at each turn of the loop, in
    // nanoseconds. May be null.
    Histogram* lag = nullptr;
    // May be null. It must outlive the loop.
    Poller* poller = nullptr;
  };

  explicit ThreadEventLoop(const Options& options);
  ~ThreadEventLoop() override;

  bool Post(Task task) override;
  void PostAlways(Task task) override;
  bool RunNow(Task& task) override;
  TimerId After(absl::Duration delay, Task task) override;
  void Cancel(TimerId timer) override;
  bool IsOnLoop() const override;
  const Clock& clock() const override { return *clock_; }

  // Timers that have not run yet.
  size_t timer_count();

  // Waits for the running task, drops all others and joins the thread. Can be
  // called repeatedly.
  void Stop();

 private:
  struct Queued {
    Task task;
    // Whether the task counts towards tasks_max_.
    bool counted = false;
  };

  // State of the thread between tasks.
  struct SleepState {
    // The thread sleeps. It can be woken, or another thread can run a task
    // instead.
    bool sleeping = false;
    // Another thread runs a task, so this one must not run any.
    bool borrowed = false;
    // The thread woke up meanwhile and waits for the other one.
    bool held_up = false;
    // Time at which the thread wakes up.
    absl::Duration until;
  };

  using Lock = std::unique_lock<std::mutex>;

  void Enqueue(Task task, bool counted, Lock lock);
  void Run();
  // Waits until there is a task, a timer that is due, or a ready socket.
  void Sleep();
  // Unlocks first, because the thread would otherwise sleep again for the lock.
  void WakeThread(Lock lock);
  // Moves the tasks from the queue to `round`.
  void TakeRound(std::vector<Queued>* round);
  void RunDueTimers();
  // Lets the calling thread run tasks of the loop. Returns false if the loop's
  // own thread is running.
  bool BorrowThread();
  void ReturnThread();

  const Clock* const clock_;
  const std::string name_;
  const int32_t tasks_max_;
  Histogram* const lag_;
  Poller* const poller_;

  // Not an absl::Mutex: its timed waits use wall time, so a clock that is set
  // back by an hour would delay timers by an hour. std::condition_variable uses
  // the monotonic clock.
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Queued> queue_ ABSL_GUARDED_BY(mutex_);
  int32_t counted_ ABSL_GUARDED_BY(mutex_) = 0;
  // Time at which the first task in queue_ was posted. Only used with lag_.
  absl::Duration oldest_ ABSL_GUARDED_BY(mutex_);
  TimerQueue timers_ ABSL_GUARDED_BY(mutex_);
  SleepState sleep_ ABSL_GUARDED_BY(mutex_);
  // Set with mutex_ held, read between tasks without it.
  std::atomic<bool> stopped_ = false;
  // The threads in WakeThread. Their task may already have caused Stop.
  std::atomic<int> wakers_ = 0;

  std::thread thread_;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_THREAD_EVENT_LOOP_H_
