// FairWorker: one thread that serves the tasks of client addresses in turn.
//
// An address with many tasks delays the next task of another address by one
// task. Thread-safe.
#ifndef BARNABAS_BROKER_AUTHENTICATION_FAIR_WORKER_H_
#define BARNABAS_BROKER_AUTHENTICATION_FAIR_WORKER_H_

#include <cstddef>
#include <deque>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "storage/env/event_loop.h"
#include "storage/env/thread_pool.h"

namespace barnabas::broker {

class FairWorker {
 public:
  // The second half is reserved for addresses without a waiting task.
  static constexpr size_t kTasksMax = 4096;
  static constexpr size_t kTasksOfHostMax = 1024;

  enum class Priority { kNormal, kLow };

  FairWorker(const std::string& name, Priority priority);
  ~FairWorker() { Stop(); }

  // Errors: OVERLOADED, SHUTTING_DOWN.
  absl::Status Run(const std::string& host, env::Task task);
  // Waits for the running task, and destroys the others.
  void Stop();

 private:
  void RunNext();

  // Taken before the lock of `thread_`.
  absl::Mutex mutex_;
  std::map<std::string, std::deque<env::Task>> queues_ ABSL_GUARDED_BY(mutex_);
  // The keys of `queues_`, in the order of their turns.
  std::deque<std::string> turns_ ABSL_GUARDED_BY(mutex_);
  size_t waiting_ ABSL_GUARDED_BY(mutex_) = 0;
  env::ThreadPool thread_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_AUTHENTICATION_FAIR_WORKER_H_
