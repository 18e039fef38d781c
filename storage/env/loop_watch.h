// LoopWatch: detects event loops that are stuck.
//
// Once a second it posts a task to each loop. A loop that has not run its task
// after kSecondsMax checks is stuck. Checks are counted instead of time, so a
// pause of the whole process does not count. Add is thread-safe.
#ifndef BARNABAS_STORAGE_ENV_LOOP_WATCH_H_
#define BARNABAS_STORAGE_ENV_LOOP_WATCH_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "storage/env/event_loop.h"

namespace barnabas::env {

class LoopWatch {
 public:
  static constexpr int kSecondsMax = 10;
  // Gets a sentence that names a stuck loop, or an empty one when all run
  // again.
  using Report = std::function<void(const std::string& fault)>;

  // The checks and `report` run on `timers`. Stop that loop before this object
  // or a watched loop ends.
  LoopWatch(EventLoop* timers, Report report);

  void Add(std::string name, EventLoop* loop);

 private:
  struct Watched {
    std::string name;
    EventLoop* loop = nullptr;
    // Checks since the last response.
    std::shared_ptr<std::atomic<int>> checks;
  };

  void Check();

  EventLoop* const timers_;
  const Report report_;

  std::vector<Watched> loops_;
  std::string fault_;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_LOOP_WATCH_H_
