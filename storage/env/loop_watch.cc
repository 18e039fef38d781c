#include "storage/env/loop_watch.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace barnabas::env {

LoopWatch::LoopWatch(EventLoop* timers, Report report)
    : timers_(timers), report_(std::move(report)) {
  timers_->PostAlways([this] { Check(); });
}

void LoopWatch::Add(std::string name, EventLoop* loop) {
  timers_->PostAlways([this, name = std::move(name), loop] {
    loops_.push_back({name, loop, std::make_shared<std::atomic<int>>(0)});
  });
}

void LoopWatch::Check() {
  std::string fault;
  for (const Watched& watched : loops_) {
    const int waited = (*watched.checks)++;
    if (waited == 0) {
      watched.loop->PostAlways([checks = watched.checks] { *checks = 0; });
    } else if (waited >= kSecondsMax) {
      fault = absl::StrCat("the event loop \"", watched.name,
                           "\" has not responded for ", kSecondsMax, " s");
    }
  }
  if (std::exchange(fault_, fault) != fault) report_(fault);
  timers_->After(absl::Seconds(1), [this] { Check(); });
}

}  // namespace barnabas::env
