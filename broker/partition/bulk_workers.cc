#include "broker/partition/bulk_workers.h"

#include <utility>

#include "storage/log/shared_syncs.h"

namespace barnabas::broker {

env::WorkerPool* BulkWorkers::For(size_t logs) {
  return directory_->shared_syncs().Helps(logs) ? this : workers_;
}

bool BulkWorkers::Run(env::Task work) {
  absl::MutexLock lock(&mutex_);
  if (!running_) running_ = workers_->Run([this] { RunWaiting(); });
  if (running_) waiting_.push_back(std::move(work));
  return running_;
}

void BulkWorkers::RunWaiting() {
  while (true) {
    std::vector<env::Task> tasks;
    {
      absl::MutexLock lock(&mutex_);
      tasks.swap(waiting_);
      running_ = !tasks.empty();
      if (!running_) return;
    }
    directory_->shared_syncs().RunTogether(std::move(tasks));
  }
}

}  // namespace barnabas::broker
