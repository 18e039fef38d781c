// SetAsideLimit: deletes old entries of set-aside when there may be too many.
//
// A replaced log may have the only intact copy of some records. It stays until
// this broker is in sync again, the partition has a leader, and an operator has
// confirmed its loss, if it has one.
//
// If less than a fifth of the disk is free, the new log needs the space. The
// old one then goes earlier if two other replicas are in sync. Otherwise it
// loses only the segments that the new log has passed.
//
// It reads the folder only after the folder has grown, the limit has changed or
// entries had to stay. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_SET_ASIDE_LIMIT_H_
#define BARNABAS_BROKER_PARTITION_SET_ASIDE_LIMIT_H_

#include <atomic>
#include <cstdint>
#include <utility>

#include "metadata/image/cluster_image.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class SetAsideLimit {
 public:
  // Both pointers must outlive this object, and it must outlive the tasks of
  // `workers`. These tasks call `find_log`.
  SetAsideLimit(log::LogDirectory* directory, env::WorkerPool* workers,
                log::LogDirectory::FindLog find_log)
      : directory_(directory),
        workers_(workers),
        find_log_(std::move(find_log)) {}

  void NoteGrowth() { due_ = true; }
  // Call it periodically.
  void Apply(const image::ClusterImage& image, BrokerId self);

 private:
  // Returns whether entries had to stay.
  absl::StatusOr<bool> Limit(const image::ClusterImage& image, BrokerId self,
                             int64_t bytes_max) const;

  log::LogDirectory* const directory_;
  env::WorkerPool* const workers_;
  const log::LogDirectory::FindLog find_log_;

  std::atomic<bool> due_{true};
  std::atomic<int64_t> bytes_max_{0};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_SET_ASIDE_LIMIT_H_
