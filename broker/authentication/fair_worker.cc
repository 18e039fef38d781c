#include "broker/authentication/fair_worker.h"

#include <glog/logging.h>
#include <sys/resource.h>

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// The thread then gets a tenth of a busy processor.
constexpr int kLowPrioritySteps = 10;

// On Linux, the priority belongs to the thread.
void LowerThreadPriority() {
  const int result = setpriority(
      PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + kLowPrioritySteps);
  PLOG_IF(WARNING, result != 0)
      << "A worker for logins keeps the normal priority";
}

}  // namespace

FairWorker::FairWorker(const std::string& name, Priority priority)
    : thread_({.name = name, .tasks_max = kTasksMax + 1}) {
  if (priority == Priority::kNormal) return;
  CHECK(thread_.Run(LowerThreadPriority)) << "a new pool accepts a task";
}

absl::Status FairWorker::Run(const std::string& host, env::Task task) {
  const absl::MutexLock lock(&mutex_);
  const auto found = queues_.find(host);
  const size_t own = found == queues_.end() ? 0 : found->second.size();
  if (own >= kTasksOfHostMax ||
      waiting_ >= (own == 0 ? kTasksMax : kTasksMax / 2)) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat("the queue of logins is full: it has ", waiting_, ", and ",
                     own, " from this address"),
        "try again later");
  }
  if (!thread_.Run([this] { RunNext(); }))
    return MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                     "use another broker");
  if (own == 0) turns_.push_back(host);
  queues_[host].push_back(std::move(task));
  ++waiting_;
  return absl::OkStatus();
}

void FairWorker::RunNext() {
  absl::ReleasableMutexLock lock(&mutex_);
  const auto queue = queues_.find(turns_.front());
  turns_.pop_front();
  env::Task task = std::move(queue->second.front());
  queue->second.pop_front();
  --waiting_;
  if (queue->second.empty()) {
    queues_.erase(queue);
  } else {
    turns_.push_back(queue->first);
  }
  lock.Release();
  task();
}

void FairWorker::Stop() {
  thread_.Stop();
  // Destroyed after the lock is released.
  std::map<std::string, std::deque<env::Task>> dropped;
  const absl::MutexLock lock(&mutex_);
  dropped.swap(queues_);
  turns_.clear();
  waiting_ = 0;
}

}  // namespace barnabas::broker
