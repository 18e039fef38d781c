// SimScheduler: runs event loops and workers on simulated time.
//
// It owns the simulated clock and runs the tasks of all SimEventLoops and
// SimWorkerPools of a test, one at a time, on the thread of the test. If
// several are ready, the seed decides which runs first, so each seed is one
// interleaving that can be repeated. Time advances only when nothing is ready,
// directly to the next timer. More than kStepsMax tasks in one call are a
// livelock and fail a CHECK; Wait returns kLivelock instead.
#ifndef BARNABAS_TESTS_SUPPORT_SIM_SCHEDULER_H_
#define BARNABAS_TESTS_SUPPORT_SIM_SCHEDULER_H_

#include <cstdint>
#include <random>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "tests/support/fake_clock.h"

namespace barnabas::support {

// An object that has tasks to run.
class SimActor {
 public:
  virtual ~SimActor() = default;
  // Whether a task can run at `now`.
  virtual bool Ready(absl::Duration now) const = 0;
  // Time at which the next task becomes ready, or infinite.
  virtual absl::Duration NextDue() const = 0;
  // Runs one ready task. `choice` selects one of several.
  virtual void RunOne(absl::Duration now, uint64_t choice) = 0;
};

enum class Waited { kDone, kTimedOut, kLivelock };

class SimScheduler {
 public:
  static constexpr int64_t kStepsMax = 10 * 1000 * 1000;

  explicit SimScheduler(uint64_t seed) : random_(seed) {}

  FakeClock* clock() { return &clock_; }
  // The actor whose task is running, or nullptr.
  const SimActor* current() const { return current_; }
  // A random number.
  uint64_t Draw() { return random_(); }

  // Remove an actor before it is destroyed.
  void Add(SimActor* actor) { actors_.push_back(actor); }
  void Remove(SimActor* actor);

  // Runs one ready task. Returns false if there is none.
  bool RunOne();
  // Runs `task` as a task of `actor`, within the running task.
  void RunNested(const SimActor* actor, absl::FunctionRef<void()> task);
  // Runs until no task is ready, without advancing the time.
  void RunReady();
  // Advances the time by `time` and runs all tasks that become ready.
  void RunFor(absl::Duration time);
  // Runs until `done` returns true. Returns false if it does not within
  // `limit`.
  [[nodiscard]] bool RunUntil(absl::FunctionRef<bool()> done,
                              absl::Duration limit);
  // The same, but returns kLivelock after `steps_max` tasks.
  Waited Wait(absl::FunctionRef<bool()> done, absl::Duration limit,
              int64_t steps_max);

 private:
  absl::Duration NextDue() const;

  FakeClock clock_;
  std::mt19937_64 random_;
  std::vector<SimActor*> actors_;
  const SimActor* current_ = nullptr;
};

}  // namespace barnabas::support

#endif  // BARNABAS_TESTS_SUPPORT_SIM_SCHEDULER_H_
