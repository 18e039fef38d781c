#include "storage/env/callbacks.h"

#include <glog/logging.h>

#include <algorithm>

namespace barnabas::env {
namespace {

struct Steps {
  size_t count;
  std::function<void(size_t, const StepDone&)> step;
  StepDone done;
  size_t next = 0;
  size_t running = 0;
  absl::Status status = {};
};

void BeginStep(const std::shared_ptr<Steps>& steps) {
  ++steps->running;
  steps->step(steps->next++, [steps](const absl::Status& status) {
    CHECK_GT(steps->running, 0) << "each step ends once";
    --steps->running;
    steps->status.Update(status);
    if (steps->status.ok() && steps->next < steps->count)
      return BeginStep(steps);
    if (steps->running == 0) steps->done(steps->status);
  });
}

}  // namespace

void RunSteps(size_t count, size_t width,
              std::function<void(size_t, const StepDone&)> step,
              StepDone done) {
  if (count == 0) return done(absl::OkStatus());
  const auto steps =
      std::make_shared<Steps>(Steps{count, std::move(step), std::move(done)});
  while (steps->next < std::min(count, width)) BeginStep(steps);
}

}  // namespace barnabas::env
