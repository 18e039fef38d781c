// LogBackfill: copies evicted records back into the log of one replica.
//
// It works backwards in steps, until the log has what backfill_plan.h wants.
// Each step reads from the store, or else from another replica. While tiering
// ends, it also copies all that other replicas have. The target of a move stays
// out of sync until it is done. Failures become findings, and change no log.
// It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_LOG_BACKFILL_H_
#define BARNABAS_BROKER_REMOTE_LOG_BACKFILL_H_

#include <memory>
#include <optional>
#include <utility>

#include "broker/remote/backfill_plan.h"
#include "broker/remote/backfill_step.h"
#include "broker/remote/replica_context.h"
#include "broker/remote/work_schedule.h"
#include "metadata/config/tiering.h"

namespace barnabas::broker {

// The backfills of a broker share it.
struct BackfillLimits {
  ChunkSlots slots = {};
  // The size of the steps that are running.
  int64_t reserved_bytes = 0;
  ByteRate rate = {};
};

class LogBackfill : public std::enable_shared_from_this<LogBackfill> {
 public:
  // No step fills the disk beyond this share. The first limit applies to topics
  // with a local retention, and stays below that of early eviction.
  static constexpr int64_t kEvictingPercentMax = 75;
  static constexpr int64_t kDiskPercentMax = 90;
  static constexpr int64_t kStepChunks = 4;

  // `on_free` is called after each successful step.
  LogBackfill(std::shared_ptr<ReplicaContext> replica, BackfillLimits* limits,
              std::function<void()> on_free)
      : replica_(std::move(replica)),
        limits_(limits),
        on_free_(std::move(on_free)) {}

  // Begins what is due. `image` must have the partition. It copies nothing
  // below `evicted_end` from the store.
  void Tick(const image::ClusterImage& image, const config::Tiering& tiering,
            Offset evicted_end);

  int64_t remaining_bytes() const { return plan_.bytes; }
  // Whether tiering ends, and the store has nothing more for this log.
  bool MayLeaveStore(const config::Tiering& tiering) const {
    return !tiering.enabled && settled_ == tiering;
  }

 private:
  // Returns false while the page that has `offset` is being downloaded.
  bool HasPage(const remote::Manifest& manifest, Offset offset);
  BackfillScope ScopeOf(const config::Tiering& tiering, OffsetRange absent,
                        int64_t log_bytes) const;
  // Returns an error if `bytes` would fill the disk beyond `percent`.
  absl::Status CheckSpace(int64_t bytes, int64_t percent) const;
  void Begin(const image::PartitionState& state, const config::Tiering& tiering,
             BackfillStep step);
  void OnNoSpace(const image::PartitionState& state, const absl::Status& why);
  void OnStep(const config::Tiering& tiering, const BackfillStep& step,
              const BackfillOutcome& outcome);
  // The store can add nothing to the log, which begins at `start`.
  void Settle(const config::Tiering& tiering, Offset start);
  // Lets the replica become in sync if its log begins at `start` or earlier.
  void Accept(Offset start);
  void End(const absl::Status& status);

  const std::shared_ptr<ReplicaContext> replica_;
  BackfillLimits* const limits_;
  const std::function<void()> on_free_;
  RemoteContext* const context_ = replica_->context();
  const std::shared_ptr<Partition> partition_ = replica_->partition();

  WorkSchedule schedule_{context_->loop->clock(),
                         {absl::Milliseconds(200), absl::Seconds(10)}};
  BackfillPlan plan_;
  bool holds_move_ = false;
  // With these settings, the last plan needed nothing that the store has.
  std::optional<config::Tiering> settled_;
  remote::ObjectRef page_ref_;
  // It is absent during the download, and empty after an error.
  std::optional<remote::ManifestEntries> page_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_LOG_BACKFILL_H_
