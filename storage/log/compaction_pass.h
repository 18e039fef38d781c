// CompactionPass: one compaction of a log.
//
//   learn --all keys, or memory full--> rewrite <-------------+
//   rewrite --group written and synced--> swap                |
//   swap --the writer replaced the segments--> settle --next group--+
//   settle --no more groups--> done;  rewrite --nothing changed--> next group
//
// Run may be called on any thread; Swap and Abandon on the log's writer, never
// during Run. Errors are those of LogMaintenance.
//
// Groups are replaced from the lowest offset up. Each is durable before the
// next one is written, and there is none after a failed one, so a tombstone
// never gets its delete horizon before the records that it hides are gone. The
// durable point on disk is above all replaced segments, so recovery never needs
// a replaced file.
#ifndef BARNABAS_STORAGE_LOG_COMPACTION_PASS_H_
#define BARNABAS_STORAGE_LOG_COMPACTION_PASS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"
#include "storage/log/batch_scan.h"
#include "storage/log/compaction_filter.h"
#include "storage/log/durability_checkpoints.h"
#include "storage/log/log_config.h"
#include "storage/log/log_maintenance.h"
#include "storage/log/replacement_batches.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

// Returns the properties of segments that planning needs.
std::vector<SegmentSpan> SpansOf(const SegmentList& segments);

// OVERLOADED: the segments to compact do not exist any more.
absl::Status CompactionOvertaken(const std::string& directory);

class CompactionPass : public CompactionJob {
 public:
  struct Work {
    env::FileSystem* files = nullptr;
    std::string directory;
    LogConfig config;
    // The segments to compact, which are sealed and durable.
    SegmentList segments;
    CompactionRange range;
    CompactionFilter::Options filter;
    int64_t run_bytes_max = 0;
    std::shared_ptr<DurabilityCheckpoints> marks;
    int64_t era = 0;
    // A durable point above the segments.
    DurablePoint point;
    // The base of the segment that contains the log's own durable point. If it
    // is below `point`, the sealing of that segment may not be durable yet.
    Offset synced_base;
    // That of the log.
    Offset tombstone_floor;
    // If there are any, the pass does not compact. It rewrites each segment by
    // itself, with these batches in place of the damaged ones.
    std::vector<Replacement> replacements;
    // It exists as long as the pass does.
    std::shared_ptr<void> token = std::make_shared<bool>();
  };

  explicit CompactionPass(Work work);

  absl::Status Run() override;
  int64_t run_bytes() const override { return run_bytes_; }
  const CompactionReport& report() const override { return report_; }

  // Number of truncations of the log at the start of the pass.
  int64_t era() const { return work_.era; }
  bool over() const { return state_ == State::kOver; }
  bool awaits_swap() const { return state_ == State::kSwap; }

  // That of the log when the segments of the written group replace the old
  // ones. It is on disk.
  Offset tombstone_floor() const { return tombstone_floor_; }

  // Whether the settings `now` keep records that this pass may remove.
  bool IsForbiddenBy(const CompactionConfig& now) const;
  // Whether the segments of the written group still belong to the log.
  bool IsPartOf(const SegmentList& all) const;
  // Replaces the segments of the group in `all` and returns the new list.
  absl::StatusOr<SegmentList> Swap(const SegmentList& all);
  // Returns the segments that the last Swap replaced. Their files are renamed.
  SegmentList TakeReplaced() { return std::exchange(replaced_, {}); }
  // The offsets of the written group, and of the abort markers that it lacks.
  OffsetRange group() const { return {output_->base(), output_->next()}; }
  std::set<Offset> TakeExpiredAborts() { return filter_.TakeExpiredAborts(); }
  // Removes incomplete files.
  void Abandon();

 private:
  enum class State { kBegin, kReadKeys, kRewrite, kSwap, kSettle, kOver };

  absl::Status RunOnce();
  absl::Status SyncSealedSegment();
  absl::Status SyncNames();
  absl::Status Begin();
  absl::Status ScanNextPart();
  absl::Status RewriteNextPart();
  bool repairs() const { return !work_.replacements.empty(); }
  // Writes the replacements of the spans at the position of the scan.
  absl::Status ReplaceDamage();
  absl::Status BeginGroup();
  absl::Status FinishGroup();
  absl::Status RecordTombstoneFloor(Offset floor);
  absl::Status Settle();
  absl::Status NextGroup();
  // Starts reading the present segment, from its beginning or from `from` on.
  absl::Status ScanSegment(std::optional<Offset> from);
  // Returns the next batch of that segment. The checksum does not cover offset
  // and epoch, so these must be consistent with the previous batches and the
  // end of the segment.
  absl::StatusOr<std::optional<record::BatchView>> NextBatch();
  absl::Status Write(const record::BatchView& batch);
  const SegmentList& segments() const { return work_.segments; }

  // Constant after construction.
  const Work work_;

  // State.
  State state_ = State::kBegin;
  CompactionFilter filter_;
  std::vector<std::pair<size_t, size_t>> groups_;
  size_t group_ = 0;
  size_t replacement_ = 0;
  // The present segment and the position in it.
  size_t at_ = 0;
  std::optional<BatchScan> scan_;
  Offset scan_begin_;
  record::BatchHeader before_;
  std::shared_ptr<Segment> output_;
  bool changed_ = false;
  Offset tombstone_floor_;
  SegmentList replaced_;
  CompactionReport report_;
  int64_t run_bytes_ = 0;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_COMPACTION_PASS_H_
