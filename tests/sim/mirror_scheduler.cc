#include "tests/sim/mirror_scheduler.h"

#include <glog/logging.h>
#include <ucontext.h>

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "absl/strings/str_join.h"
#include "proto/types/split_mix.h"

namespace barnabas::sim {

void MirrorOutcome::Add(const MirrorOutcome& other) {
  for (const auto& [event, count] : other.counts) counts[event] += count;
}

std::string MirrorOutcome::Text() const {
  return absl::StrJoin(counts, ", ", [](std::string* text, const auto& entry) {
    absl::StrAppend(text, entry.second, " ", entry.first);
  });
}

bool MirrorOutcome::IsBusy() const {
  constexpr const char* kEvents[] = {
      "aborted transactions", "cancellations",
      "copied offsets",       "copied records",
      "damaged answers",      "expired tombstones",
      "failed verifications", "failovers",
      "fenced commits",       "partial appends",
      "promotions",           "refused appends",
      "refused producers",    "runs that promote during faults",
      "stopped topics",       "trims",
      "truncations",          "restores",
      "stops by restores",    "accepted losses",
      "stalled checkpoints"};
  return std::ranges::all_of(
      kEvents, [this](const char* event) { return counts.contains(event); });
}

struct MirrorScheduler::Task {
  // makecontext passes only integers, so a pointer travels in two halves.
  using Halves = std::array<int, 2>;

  explicit Task(std::function<void()> its_body) : body(std::move(its_body)) {
    PCHECK(getcontext(&context) == 0);
    context.uc_stack.ss_sp = stack;
    context.uc_stack.ss_size = sizeof(stack);
    context.uc_link = &caller;
    const auto self = std::bit_cast<Halves>(this);
    makecontext(&context, reinterpret_cast<void (*)()>(&Enter), 2, self[0],
                self[1]);
  }

  static void Enter(int first, int second) {
    std::bit_cast<Task*>(Halves{first, second})->body();
  }

  const std::function<void()> body;
  ucontext_t context = {};
  ucontext_t caller = {};
  char stack[512 * 1024];
};

int64_t MirrorScheduler::Draw(int64_t low, int64_t high) {
  return low +
         static_cast<int64_t>(random_() % static_cast<uint64_t>(high - low));
}

absl::Duration MirrorScheduler::UpTo(absl::Duration limit) {
  return absl::Microseconds(Draw(0, absl::ToInt64Microseconds(limit) + 1));
}

void MirrorScheduler::After(absl::Duration delay,
                            std::function<void()> action) {
  actions_.emplace(now_ + std::max(delay, absl::ZeroDuration()),
                   std::move(action));
}

void MirrorScheduler::Spawn(std::function<void()> body) {
  After({}, [this, task = std::make_shared<Task>(std::move(body))] {
    Resume(task);
  });
}

void MirrorScheduler::Resume(const std::shared_ptr<Task>& task) {
  running_ = task;
  PCHECK(swapcontext(&task->caller, &task->context) == 0);
  running_ = nullptr;
}

void MirrorScheduler::Suspend(absl::Duration time) {
  CHECK(running_ != nullptr) << "only a task may sleep";
  After(time, [this, task = running_] { Resume(task); });
  PCHECK(swapcontext(&running_->context, &running_->caller) == 0);
}

void MirrorScheduler::RunNext() {
  const auto next = actions_.extract(actions_.begin());
  now_ = next.key();
  ++outcome_.events;
  outcome_.fingerprint = SplitMix64(outcome_.fingerprint + outcome_.commits +
                                    absl::ToInt64Microseconds(now_));
  next.mapped()();
}

void MirrorScheduler::RunFor(absl::Duration time) {
  const absl::Duration end = now_ + time;
  while (!actions_.empty() && actions_.begin()->first <= end) RunNext();
  now_ = end;
}

void MirrorScheduler::Drain() {
  while (!actions_.empty()) RunNext();
}

}  // namespace barnabas::sim
