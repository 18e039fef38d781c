// MirrorScheduler: runs blocking code on simulated time.
//
// Each task is a coroutine with its own stack. Only one task runs at a time,
// until it sleeps, so the seed determines the whole run.
#ifndef BARNABAS_TESTS_SIM_MIRROR_SCHEDULER_H_
#define BARNABAS_TESTS_SIM_MIRROR_SCHEDULER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/sim/decisions.h"

namespace barnabas::sim {

struct MirrorOutcome : SimReport {
  void Add(const MirrorOutcome& other);
  std::string Text() const;
  // Whether each event that a campaign must cover has occurred.
  bool IsBusy() const;

  // Appends to the copy, and elections at the source.
  int64_t commits = 0;
  int64_t terms = 0;
  uint64_t fingerprint = 0;
  std::map<std::string, int64_t> counts;
};

class MirrorScheduler {
 public:
  explicit MirrorScheduler(const SimOptions& options)
      : trace_(options.trace), random_(options.seed) {}

  absl::Duration now() const { return now_; }
  MirrorOutcome& outcome() { return outcome_; }

  // Returns a random number in [low, high).
  int64_t Draw(int64_t low, int64_t high);
  bool OneIn(int64_t count) { return Draw(0, count) == 0; }
  absl::Duration UpTo(absl::Duration limit);

  // The action must not sleep.
  void After(absl::Duration delay, std::function<void()> action);
  void Spawn(std::function<void()> body);
  // Only a task may call it.
  void Suspend(absl::Duration time);
  void RunFor(absl::Duration time);
  // Runs until all tasks have returned.
  void Drain();

  void Count(const char* event) { ++outcome_.counts[event]; }
  template <typename... Parts>
  void Trace(const Parts&... parts) {
    if (trace_ && outcome_.broken.empty())
      outcome_.AddEvent(now_, absl::StrCat(parts...));
  }
  // Keeps the first violation.
  template <typename... Parts>
  void Violate(const Parts&... parts) {
    if (outcome_.broken.empty()) outcome_.broken = absl::StrCat(parts...);
  }

 private:
  struct Task;

  void Resume(const std::shared_ptr<Task>& task);
  void RunNext();

  const bool trace_;

  std::mt19937_64 random_;
  absl::Duration now_;
  // Actions with equal times run in the order of their insertion.
  std::multimap<absl::Duration, std::function<void()>> actions_;
  std::shared_ptr<Task> running_;
  MirrorOutcome outcome_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_SCHEDULER_H_
