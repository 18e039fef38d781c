// Moves callbacks to an event loop, and joins the callbacks of several steps.
//
// RunSteps and Countdown have no lock, so all steps must end on one loop.
#ifndef BARNABAS_STORAGE_ENV_CALLBACKS_H_
#define BARNABAS_STORAGE_ENV_CALLBACKS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "storage/env/event_loop.h"

namespace barnabas::env {

using StepDone = std::function<void(absl::Status)>;

// Returns a callback for any thread that calls `function` on `loop`.
template <typename Function>
auto On(const std::shared_ptr<EventLoop>& loop, Function function) {
  return [loop, function = std::move(function)](auto... values) {
    loop->PostAlways(
        [function, all = std::tuple(std::move(values)...)]() mutable {
          std::apply(function, std::move(all));
        });
  };
}

// Calls `step` for the numbers below `count`, for `width` of them at a time.
// `done` gets the first error when no step runs any more. No step begins after
// an error. A step must not end within its call.
void RunSteps(size_t count, size_t width,
              std::function<void(size_t, const StepDone&)> step, StepDone done);

// Calls `done` after Arrive was called once, and once more for each Expect.
class Countdown {
 public:
  explicit Countdown(std::function<void()> done) : done_(std::move(done)) {}

  void Expect() { ++missing_; }
  void Arrive() {
    if (--missing_ == 0) done_();
  }

 private:
  const std::function<void()> done_;
  int64_t missing_ = 1;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_CALLBACKS_H_
