// DiskWatch: measures the free disk space and updates the DiskGuard.
//
// Every DiskGuard::kInterval a worker reads the file system and maintains the
// spare space of the data directory, and the control loop passes the result and
// the present settings to the guard. When the guard starts or stops refusing
// batches, this is logged and `on_full` is called. If a measurement fails,
// nothing changes, and the error is logged once.
#ifndef BARNABAS_BROKER_DISK_WATCH_H_
#define BARNABAS_BROKER_DISK_WATCH_H_

#include <functional>

#include "absl/status/statusor.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/partition_table.h"
#include "proto/types/ids.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class DiskWatch {
 public:
  // All must outlive the loop and the workers.
  struct Deps {
    BrokerId self;
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    log::LogDirectory* directory = nullptr;
    // For the settings.
    const PartitionTable* table = nullptr;
    std::function<void(bool full)> on_full;
    DiskGuard* guard = nullptr;
  };

  explicit DiskWatch(const Deps& deps) : deps_(deps) {}

  // Measures once before it returns, then periodically.
  void Start();

 private:
  void Again();
  // Also maintains the spare space of the directory. Blocks.
  absl::StatusOr<env::FileSystem::Space> Measure() const;
  void Take(const absl::StatusOr<env::FileSystem::Space>& space);

  const Deps deps_;
  // Accessed on the control loop only.
  bool failing_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISK_WATCH_H_
