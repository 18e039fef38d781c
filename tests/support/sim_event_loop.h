// SimEventLoop and SimWorkerPool: event loops and workers without threads.
//
// A SimScheduler runs them on simulated time. A loop runs its tasks in order
// and its timers when they are due; the seed decides between a waiting task and
// a due timer. A pool with n workers may complete any of its first n tasks
// next, each after a random time, like threads on a busy disk. Post and Run
// return false at the limit and after Stop. Dropped tasks never run.
#ifndef BARNABAS_TESTS_SUPPORT_SIM_EVENT_LOOP_H_
#define BARNABAS_TESTS_SUPPORT_SIM_EVENT_LOOP_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"
#include "storage/env/timer_queue.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::support {

class SimEventLoop final : public env::EventLoop, public SimActor {
 public:
  explicit SimEventLoop(SimScheduler* scheduler,
                        int32_t tasks_max = kLoopTasksMax);
  ~SimEventLoop() override;

  bool Post(env::Task task) override;
  void PostAlways(env::Task task) override;
  bool RunNow(env::Task& task) override;
  env::TimerId After(absl::Duration delay, env::Task task) override;
  void Cancel(env::TimerId timer) override;
  bool IsOnLoop() const override { return scheduler_->current() == this; }
  const env::Clock& clock() const override { return *clock_; }
  // Gives the loop another wall time. The monotonic time of `clock` must be
  // that of the scheduler.
  void SetClock(const env::Clock* clock) { clock_ = clock; }

  // Lets the seed decide whether RunNow accepts a task while the loop is idle.
  // Otherwise it always declines.
  void PermitRunNow() { runs_now_ = true; }
  // The number of tasks that have run, and of those that RunNow has accepted.
  int64_t tasks() const { return tasks_; }
  int64_t nested_tasks() const { return nested_tasks_; }

  // A paused loop accepts tasks but runs none, like a process after SIGSTOP.
  void SetPaused(bool paused) { paused_ = paused; }
  // Drops all tasks and accepts no more, like a killed process.
  void Stop();

  bool Ready(absl::Duration now) const override;
  absl::Duration NextDue() const override;
  void RunOne(absl::Duration now, uint64_t choice) override;

 private:
  SimScheduler* const scheduler_;
  const int32_t tasks_max_;

  const env::Clock* clock_ = scheduler_->clock();
  std::deque<env::Task> queue_;
  env::TimerQueue timers_;
  bool paused_ = false;
  bool stopped_ = false;
  bool runs_now_ = false;
  // True during a task, also while that task runs one of another loop.
  bool running_ = false;
  int64_t tasks_ = 0;
  int64_t nested_tasks_ = 0;
};

class SimWorkerPool final : public env::WorkerPool, public SimActor {
 public:
  struct Options {
    size_t workers = 1;
    size_t tasks_max = kLoopTasksMax;
    // Each task takes a random time in [0, task_time_max].
    absl::Duration task_time_max = absl::ZeroDuration();
  };

  SimWorkerPool(SimScheduler* scheduler, const Options& options);
  explicit SimWorkerPool(SimScheduler* scheduler)
      : SimWorkerPool(scheduler, Options()) {}
  ~SimWorkerPool() override;

  bool Run(env::Task work) override;

  // A stalled pool accepts tasks but completes none, like a disk that hangs.
  void SetStalled(bool stalled) { stalled_ = stalled; }
  // Drops all tasks and accepts no more.
  void Stop();

  bool Ready(absl::Duration now) const override;
  absl::Duration NextDue() const override;
  void RunOne(absl::Duration now, uint64_t choice) override;

 private:
  struct Work {
    absl::Duration ready_at;
    env::Task task;
  };

  // Number of running tasks.
  size_t Begun() const;

  SimScheduler* const scheduler_;
  const Options options_;

  std::deque<Work> queue_;
  bool stalled_ = false;
  bool stopped_ = false;
};

}  // namespace barnabas::support

#endif  // BARNABAS_TESTS_SUPPORT_SIM_EVENT_LOOP_H_
