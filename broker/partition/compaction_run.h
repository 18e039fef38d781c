// CompactionRun: runs the compaction of one partition to its end.
//
// It alternates between the worker and the partition's loop, and waits between
// runs to stay below the permitted bytes per second. On request it first closes
// the active segment and compacts everything that exists at that time, in as
// many passes as the memory for keys requires.
//
// Start is thread-safe. `done` is called once, on the partition's loop, unless
// the loop stops before.
//
// Errors: those of LogMaintenance; those of Partition::RunOnLog if the
// partition was closed or moved; REQUEST_TIMED_OUT if the data to compact does
// not become durable.
#ifndef BARNABAS_BROKER_PARTITION_COMPACTION_RUN_H_
#define BARNABAS_BROKER_PARTITION_COMPACTION_RUN_H_

#include <cstdint>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/partition/partition.h"
#include "proto/types/offsets.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_maintenance.h"

namespace barnabas::broker {

struct CompactionResult {
  absl::Status status;
  // The total of all passes. `range` is that of the first one, `clean_end` that
  // of the last one.
  log::CompactionReport report;
  int64_t passes = 0;
  // Remaining dirty bytes.
  int64_t dirty_bytes_after = 0;
  absl::Duration took;
};

class CompactionRun : public std::enable_shared_from_this<CompactionRun> {
 public:
  struct Options {
    // Close the active segment first.
    bool everything = false;
    int64_t memory_bytes_max = 0;
    int64_t bytes_per_second = 0;
    bool keep_tombstones = false;
    log::HashSecret secret = {};
  };
  using Done = absl::AnyInvocable<void(CompactionResult)>;

  // `worker` must outlive the partition's loop.
  static void Start(std::shared_ptr<Partition> partition,
                    env::WorkerPool* worker, const Options& options, Done done);

  CompactionRun(std::shared_ptr<Partition> partition, env::WorkerPool* worker,
                const Options& options, Done done);

 private:
  absl::Duration Now() const;
  // Each step posts the next one.
  void Roll();
  void AwaitDurable(Offset end, int tries);
  void BeginPass();
  void RunJob();
  void Advance(const absl::Status& ran, absl::Duration began);
  void EndPass();
  void Finish(const absl::Status& status);

  // Constant after construction.
  const std::shared_ptr<Partition> partition_;
  env::WorkerPool* const worker_;
  const Options options_;

  // State, accessed by the running step.
  Done done_;
  absl::Duration began_;
  // The offset up to which to compact; kNoOffset for no particular one.
  Offset goal_ = kNoOffset;
  std::unique_ptr<log::CompactionJob> job_;
  CompactionResult result_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_COMPACTION_RUN_H_
