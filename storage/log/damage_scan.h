// DamageScan: finds all damaged parts of a log, for its repair.
//
// It reads the batches that the log had when the scan was created, and
// continues after each damaged part at the next intact batch. Run may be called
// on any thread, and blocks. The result is wrong if the log is truncated
// meanwhile. Errors are those of the disk.
#ifndef BARNABAS_STORAGE_LOG_DAMAGE_SCAN_H_
#define BARNABAS_STORAGE_LOG_DAMAGE_SCAN_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "proto/types/offsets.h"
#include "storage/log/epoch_history.h"
#include "storage/log/replacement_batches.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

// Reads DamagedSpan::claimed_begin from the segment.
absl::StatusOr<std::optional<Offset>> ClaimedBegin(const DamagedSpan& span);

class DamageScan {
 public:
  // Run returns LIMIT_EXCEEDED for a log with more damaged parts.
  static constexpr size_t kSpansMax = 100'000;

  // Call it on the log's writer.
  DamageScan(const SegmentList& segments,
             std::shared_ptr<const EpochHistory> epochs,
             ReplacementBatches replacements);

  // Reads a few MiB. Call it until over() is true.
  absl::Status Run();
  bool over() const { return unread_.empty(); }

  // Ordered by offset. They may lie below the log start.
  const std::vector<DamagedSpan>& spans() const { return spans_; }
  // It has seen all intact batches.
  const ReplacementBatches& replacements() const { return replacements_; }

 private:
  // A position in a segment, and the offset at which the log continues there.
  struct Place {
    int64_t position = 0;
    Offset offset;
  };
  struct Unread {
    std::shared_ptr<Segment> segment;
    Place begin;
    Place end;
  };

  // Returns the end of the damage at the beginning of `part`. Readers can
  // continue at `readable`.
  static absl::StatusOr<Place> EndOfDamage(const Unread& part, Offset readable);

  // Constant after construction.
  const std::shared_ptr<const EpochHistory> epochs_;

  // State.
  std::deque<Unread> unread_;
  std::vector<DamagedSpan> spans_;
  ReplacementBatches replacements_;
  // The last intact batch.
  LeaderEpoch epoch_{0};
  int64_t timestamp_ms_ = -1;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_DAMAGE_SCAN_H_
