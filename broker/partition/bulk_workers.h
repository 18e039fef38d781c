// BulkWorkers: the pool on which a broker opens or closes many logs at once.
//
// It collects tasks and runs them together, so that they share their syncs
// (storage/log/shared_syncs.h). This occupies one ordinary worker, so the syncs
// of other partitions do not queue behind thousands of logs. Each partition
// adds at most one task at a time, which bounds the queue. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_BULK_WORKERS_H_
#define BARNABAS_BROKER_PARTITION_BULK_WORKERS_H_

#include <cstddef>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class BulkWorkers final : private env::WorkerPool {
 public:
  BulkWorkers(log::LogDirectory* directory, env::WorkerPool* workers)
      : directory_(directory), workers_(workers) {}

  // Returns the pool for so many logs: this one, or the ordinary workers.
  env::WorkerPool* For(size_t logs);

 private:
  bool Run(env::Task work) override;
  void RunWaiting();

  // Collaborators.
  log::LogDirectory* const directory_;
  env::WorkerPool* const workers_;

  absl::Mutex mutex_;
  std::vector<env::Task> waiting_ ABSL_GUARDED_BY(mutex_);
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_BULK_WORKERS_H_
