// Compactor: selects the logs of this broker to compact.
//
// It compacts one log at a time: first the requested ones, then, in periodic
// scans, the one with the largest ratio of dirty data among those that are due
// (compaction_plan.h). A log in which compaction found damage is skipped until
// the broker restarts or its compaction is requested.
//
// CompactNow is thread-safe; everything else runs on the control loop. Errors
// of a run are logged, counted and returned to the caller. OVERLOADED if more
// than kWaitingMax requests wait.
#ifndef BARNABAS_BROKER_PARTITION_COMPACTOR_H_
#define BARNABAS_BROKER_PARTITION_COMPACTOR_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "broker/partition/compaction_run.h"
#include "broker/partition/partition.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"
#include "storage/log/key_hash.h"

namespace barnabas::broker {

// The broker's log.cleaner.* settings.
struct CompactorSettings {
  int64_t backoff_ms = 0;
  int64_t memory_bytes_max = 0;
  int64_t bytes_per_second = 0;
  // Set after a change of the clock, because the age of tombstones is then
  // uncertain. Logs with min.compaction.lag.ms are then not compacted.
  bool keep_tombstones = false;
};

class Compactor {
 public:
  static constexpr size_t kWaitingMax = 1024;

  // All must outlive the loops and the worker.
  struct Deps {
    std::function<std::vector<std::shared_ptr<Partition>>()> partitions;
    env::EventLoop* control = nullptr;
    // A pool with one thread.
    env::WorkerPool* worker = nullptr;
    env::Registry* registry = nullptr;
    std::function<CompactorSettings()> settings;
    // A secret that prevents deliberate hash collisions of keys.
    log::HashSecret secret = {};
  };

  explicit Compactor(Deps deps);

  void Start();
  // Compacts everything in the partition. `done` is called once, on any loop,
  // unless the broker stops before.
  void CompactNow(std::shared_ptr<Partition> partition,
                  CompactionRun::Done done);

 private:
  struct Wanted {
    std::shared_ptr<Partition> partition;
    CompactionRun::Done done;
  };
  // A log and its dirty data.
  struct Candidate {
    std::shared_ptr<Partition> partition;
    double dirty_ratio = 0;
    bool due = false;
  };

  void ScanPartitions();
  static Candidate Assess(std::shared_ptr<Partition> partition);
  void OnAssessed(Candidate candidate);
  void RunNext();
  void Run(Wanted wanted, bool everything);
  void Ended(const Partition& partition, const CompactionResult& result);
  // Starts the next scan after `wait`.
  void Rest(absl::Duration wait);

  const Deps deps_;
  env::Counter* const done_;
  env::Counter* const failed_;
  env::Counter* const read_bytes_;
  env::Counter* const removed_bytes_;
  env::Gauge* const dirty_ratio_;
  env::Gauge* const passed_over_count_;
  // Shared with the registry, which outlives this object.
  const std::shared_ptr<std::atomic<double>> busy_seconds_;

  // Accessed on the control loop only.
  std::deque<Wanted> waiting_;
  // Skipped until the broker restarts, their compaction is requested, or their
  // log is replaced or repaired.
  struct PassedOver {
    std::weak_ptr<const Partition> partition;
    int64_t repairs = 0;
  };
  absl::flat_hash_map<TopicPartition, PassedOver> passed_over_;
  // Whether a run or scan is in progress.
  bool busy_ = false;
  env::TimerId rest_ = 0;
  // During a scan: partitions without a response, and the best candidate so
  // far.
  size_t unanswered_ = 0;
  Candidate best_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_COMPACTOR_H_
