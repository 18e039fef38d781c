// OffsetApplier: applies the committed records of the internal topics to an
// OffsetStore, on leaders and followers. Each partition has a table there, and
// the methods name it by the number that TableOf returns.
//
// The high watermark of a partition wakes it. It works in rounds on the worker,
// one round at a time. A round applies a limited number of whole batches to
// each table that is behind. The store is opened with the first partition.
//
// A table is rebuilt from its log if its position is not part of the log, or if
// compaction has removed tombstones that it has not applied. So a missing or
// old store changes no answer (G8). After an error of the store, the applier
// discards the store and hands the partitions that this broker leads to other
// replicas.
//
// All methods and `on_change` run on the loop. Destroy the applier on the loop
// or after the loop has stopped. The loop must outlive the worker's tasks.
#ifndef BARNABAS_BROKER_COORDINATOR_OFFSET_APPLIER_H_
#define BARNABAS_BROKER_COORDINATOR_OFFSET_APPLIER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "storage/env/event_loop.h"
#include "storage/env/lifetime_token.h"
#include "storage/env/metrics.h"
#include "storage/offsets/offset_store.h"

namespace barnabas::broker {

class Partition;

PartitionIndex TableOf(const Partition& partition);

class OffsetApplier {
 public:
  struct Deps {
    env::EventLoop* loop = nullptr;
    env::WorkerPool* worker = nullptr;
    // Runs on the worker. With `discard`, it must return an empty store.
    std::function<absl::StatusOr<std::shared_ptr<offsets::OffsetStore>>(
        bool discard)>
        open;
    // applied() may have changed. It is never called from within a method of
    // the applier, and may call all of them.
    std::function<void(PartitionIndex)> on_change;
    env::Registry* registry = nullptr;
  };

  explicit OffsetApplier(Deps deps);
  ~OffsetApplier();

  // Sets the replicas of these topics on this broker, whether their logs are
  // open or not. The tables of all other partitions are removed. Call it
  // periodically too, because a truncation does not wake the applier.
  void SetPartitions(const std::vector<std::shared_ptr<Partition>>& partitions);
  // Compares the table with the log again. applied() is absent until then.
  void Recheck(PartitionIndex partition);
  // Discards the store, because a read from it returned `why`.
  void OnReadFailed(const absl::Status& why);

  // The table contains the records below this offset, and perhaps further
  // committed ones. Absent until the table was compared with the log and has
  // reached the high watermark once, and during a rebuild. A table may be read
  // only in a task of the loop in which this returns an offset.
  std::optional<Offset> applied(PartitionIndex partition) const;
  // Null while the store is not open. Valid until the task of the loop ends.
  const offsets::OffsetStore* store() const { return store_.get(); }
  // The last error of the store, until a new one is open.
  absl::Status health() const { return health_; }
  // How often a table was missing or did not match its log.
  int64_t rebuilds() const { return rebuilds_->value(); }

 private:
  struct Table;
  struct Step;

  // Returns a task that runs `task` unless the applier was destroyed.
  env::Task IfAlive(env::Task task) const;
  // Runs `work` on the worker and then `done` on the loop.
  void RunOnWorker(const std::function<void()>& work,
                   const std::function<void()>& done);
  // Starts the next task of the worker, unless one is running.
  void Continue();
  void OpenStore();
  void StartRound();
  void FinishStep(const Step& step);
  void AwaitRecords(const std::shared_ptr<Table>& table);
  void RetryLater(const std::shared_ptr<Table>& table);
  // Begins with a table anew. Waits and steps of the old object are ignored.
  void Reset(std::shared_ptr<Partition> partition);
  void Fail(const absl::Status& why);

  const Deps deps_;
  env::Counter* const rebuilds_;
  env::Counter* const failures_;
  const env::LifetimeToken lifetime_;

  // State.
  std::map<PartitionIndex, std::shared_ptr<Table>> tables_;
  std::shared_ptr<offsets::OffsetStore> store_;
  // Those in the store, as of the last round.
  offsets::AppliedPositions positions_;
  bool working_ = false;
  absl::Status health_;
  // The store has failed, and the delay before the next attempt is running.
  bool pausing_ = false;
  int reopenings_ = 0;
  absl::Duration failed_at_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_OFFSET_APPLIER_H_
