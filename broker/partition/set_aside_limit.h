// SetAsideLimit: deletes old entries of set-aside when there may be too many.
//
// A replaced log may have the only intact copy of some records. It stays until
// this broker is in sync again, the partition has a leader, and an operator has
// confirmed its loss, if it has one. It goes earlier only if less than a fifth
// of the disk is free.
//
// It reads the folder only after the folder has grown, the limit has changed or
// entries had to stay. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_SET_ASIDE_LIMIT_H_
#define BARNABAS_BROKER_PARTITION_SET_ASIDE_LIMIT_H_

#include <atomic>
#include <cstdint>

#include "metadata/image/cluster_image.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class SetAsideLimit {
 public:
  // Both must outlive this object, and it must outlive the tasks of `workers`.
  SetAsideLimit(log::LogDirectory* directory, env::WorkerPool* workers)
      : directory_(directory), workers_(workers) {}

  void NoteGrowth() { due_ = true; }
  // Call it periodically.
  void Apply(const image::ClusterImage& image, BrokerId self);

 private:
  log::LogDirectory* const directory_;
  env::WorkerPool* const workers_;

  std::atomic<bool> due_{true};
  std::atomic<int64_t> bytes_max_{0};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_SET_ASIDE_LIMIT_H_
