// FlushRound: one round of group commit.
//
// It syncs the files that were written since the last round and stores the
// durable point of the round before, or its own. The log's writer creates and
// completes it; Run is called once, on any thread. Run returns the error of the
// first failed sync, after which the log has failed (S6). Everything that a
// round makes durable was written before it began.
#ifndef BARNABAS_STORAGE_LOG_FLUSH_ROUND_H_
#define BARNABAS_STORAGE_LOG_FLUSH_ROUND_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "storage/env/file.h"
#include "storage/log/durability_checkpoints.h"
#include "storage/log/durable_point.h"
#include "storage/log/partition_log.h"

namespace barnabas::log {

class FlushRound : public FlushJob {
 public:
  struct Work {
    // End of the log for this round.
    DurablePoint point;
    // Appended bytes that the round makes durable.
    int64_t bytes = 0;
    std::vector<std::shared_ptr<env::File>> dirty;
    // Whether no acknowledgement waits for the round.
    bool background = false;
    // Whether files in `directory` were created or removed.
    bool names_changed = false;
    std::string directory;
    env::FileSystem* files = nullptr;
    std::shared_ptr<DurabilityCheckpoints> marks;
    int64_t era = 0;
    // The durable point of the round before. Without it, `point` is stored.
    std::optional<DurablePoint> before;
    std::optional<std::string> epochs;
  };

  explicit FlushRound(Work work) : work_(std::move(work)) {}

  absl::Status Run() override;
  Offset end() const override { return work_.point.end; }

  const Work& work() const { return work_; }
  // After Run: whether the epochs were written.
  bool epochs_recorded() const { return epochs_recorded_; }

 private:
  const Work work_;
  bool epochs_recorded_ = false;
};

// Returned by StartFlush if the log has failed. Run returns the reason.
class RefusedFlush : public FlushJob {
 public:
  RefusedFlush(absl::Status why, Offset end)
      : why_(std::move(why)), end_(end) {}

  absl::Status Run() override { return why_; }
  Offset end() const override { return end_; }

 private:
  const absl::Status why_;
  const Offset end_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_FLUSH_ROUND_H_
