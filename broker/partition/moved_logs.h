// MovedLogs: deletes the logs of replicas that have moved to other brokers.
//
// It frees their space in steps with pauses, so that syncs of other logs do not
// wait for long. There are no pauses if the disk is nearly full. The next start
// removes what a stop has left. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_MOVED_LOGS_H_
#define BARNABAS_BROKER_PARTITION_MOVED_LOGS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/partition/disk_guard.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class MovedLogs {
 public:
  // This object must outlive the tasks of `control` and `workers`.
  struct Deps {
    log::LogDirectory* directory = nullptr;
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    // May be null.
    const DiskGuard* disk = nullptr;
  };

  explicit MovedLogs(const Deps& deps) : deps_(deps) {}

  // Call it on a worker, after the log was closed.
  absl::Status Delete(const TopicPartition& key);
  // The space that will become free.
  int64_t bytes() const;

 private:
  void StepAfter(absl::Duration pause);
  void Step();
  bool IsSpaceShort() const;

  const Deps deps_;
  // Accessed on the control loop only.
  bool stepping_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_MOVED_LOGS_H_
