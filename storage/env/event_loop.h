// EventLoop: runs tasks and timers one at a time. WorkerPool: runs blocking
// work.
//
// All state machines run on event loops. Tasks run in the order in which they
// were posted, and timers when they are due or later, never earlier. Post,
// After and Cancel may be called from any thread. A ThreadEventLoop has its own
// thread; in tests, a SimScheduler runs simulated loops. Destroying a loop
// drops the tasks that have not run.
//
// Post returns false if the queue is full (kLoopTasksMax) or the loop has
// stopped. PostAlways ignores the limit of the queue. It is for completions
// whose number is limited in other ways, for example of a sync or a write.
#ifndef BARNABAS_STORAGE_ENV_EVENT_LOOP_H_
#define BARNABAS_STORAGE_ENV_EVENT_LOOP_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "storage/env/clock.h"

namespace barnabas::env {

using Task = absl::AnyInvocable<void()>;
// Identifies a timer. Never 0.
using TimerId = uint64_t;

class EventLoop {
 public:
  virtual ~EventLoop() = default;

  [[nodiscard]] virtual bool Post(Task task) = 0;
  virtual void PostAlways(Task task) = 0;
  // If the loop sleeps, it may run the task at once on the calling thread,
  // which saves waking its own. Otherwise it returns false and leaves the task
  // unchanged. The caller must hold no lock and be able to wait until the task
  // ends.
  [[nodiscard]] virtual bool RunNow(Task& /*task*/) { return false; }
  // Like PostAlways, but runs the task at once if possible.
  void RunOrPost(Task task) {
    if (!RunNow(task)) PostAlways(std::move(task));
  }

  // Runs `task` once, after `delay`.
  virtual TimerId After(absl::Duration delay, Task task) = 0;
  // Removes a timer. If called on the loop, the task will not run any more.
  // Ignores unknown and expired ids.
  virtual void Cancel(TimerId timer) = 0;

  virtual bool IsOnLoop() const = 0;
  virtual const Clock& clock() const = 0;
};

// Runs blocking work (syncs, recovery, RocksDB) outside of event loops.
class WorkerPool {
 public:
  virtual ~WorkerPool() = default;

  // Runs `work` on a worker thread. Returns false if the queue is full or the
  // pool has stopped.
  [[nodiscard]] virtual bool Run(Task work) = 0;
};

// Runs `work` on a worker. While the pool refuses it, `loop` tries again after
// each `retry`. The pool must exist as long as the loop runs.
inline void RunOnWorker(EventLoop* loop, WorkerPool* pool, absl::Duration retry,
                        Task work) {
  // A pool destroys the task that it refuses.
  auto shared = std::make_shared<Task>(std::move(work));
  if (pool->Run([shared] { (*shared)(); })) return;
  loop->After(retry,
              [=] { RunOnWorker(loop, pool, retry, std::move(*shared)); });
}

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_EVENT_LOOP_H_
