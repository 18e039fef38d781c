// Evict: removes the segments of a replica whose records are in the store (O1).
//
// Call it on the loop of the partition. Errors are those of
// PartitionLog::AdvanceStart.
#ifndef BARNABAS_BROKER_REMOTE_EVICTION_H_
#define BARNABAS_BROKER_REMOTE_EVICTION_H_

#include <cstdint>
#include <functional>
#include <optional>

#include "broker/partition/partition.h"

namespace barnabas::broker {

struct Eviction {
  // The remote end that the broker has saved, or less.
  Offset limit;
  // Without it, nothing is removed by age.
  std::optional<int64_t> now_ms = std::nullopt;
  // The local retention. Negative values leave only that of the topic.
  int64_t local_ms = -1;
  int64_t local_bytes = -1;
  // The records below it were uploaded `local_ms` ago, whatever their
  // timestamps are.
  Offset aged_end{0};
  // It is set while the disk is nearly full. At least the oldest segment then
  // goes, and an active segment of this size is closed.
  std::optional<int64_t> early_bytes = std::nullopt;
  // Only on a full disk does the loop sync records in order to evict them,
  // because all of its partitions wait meanwhile.
  bool disk_full = false;
  // The records from this offset on stay. If the retention would remove some of
  // them, `on_unchecked` gets their end.
  Offset checked_end{INT64_MAX};
  std::function<void(Offset)> on_unchecked = nullptr;
  // It gets the new start of the log.
  std::function<void(Offset)> on_evicted = [](Offset) {};
};

// Returns what both the topic's retention and the local one keep.
log::KeptRange KeptLocally(PartitionSettings settings, int64_t local_ms,
                           int64_t local_bytes, std::optional<int64_t> now_ms);

// `workers` sync and remove the files. `done` runs on the same loop.
void Evict(const std::shared_ptr<Partition>& partition,
           const Eviction& eviction, env::WorkerPool* workers,
           const std::function<void(absl::Status)>& done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_EVICTION_H_
