// SegmentedLog: the implementation of PartitionLog with segment files.
//
// It combines segments, epoch history, producer window and flush rounds;
// partition_log.h describes the behaviour. Locks: a reader holds `cut_mutex_`
// shared while it uses bytes, and truncation takes it exclusively. It is taken
// before the mutex of PublishedLog. A closed or failed log refuses all changes
// with the reason.
#ifndef BARNABAS_STORAGE_LOG_SEGMENTED_LOG_H_
#define BARNABAS_STORAGE_LOG_SEGMENTED_LOG_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "storage/log/aborted_files.h"
#include "storage/log/deleted_segments.h"
#include "storage/log/flush_tracker.h"
#include "storage/log/journal_link.h"
#include "storage/log/log_maintenance.h"
#include "storage/log/partition_log.h"
#include "storage/log/prepared_start.h"
#include "storage/log/producer_budget.h"
#include "storage/log/producer_snapshots.h"
#include "storage/log/producer_window.h"
#include "storage/log/published_log.h"
#include "storage/log/recovery.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

class SegmentedLog : public PartitionLog, private LogMaintenance {
 public:
  SegmentedLog(const Options& options, RecoveredLog recovered);

  absl::StatusOr<AppendOutcome> AppendAsLeader(const AppendInput& input,
                                               LeaderEpoch epoch) override;
  absl::Status AppendAsFollower(const AppendInput& input) override;
  absl::StatusOr<ReadOutcome> Read(
      Offset from, Offset end, int64_t bytes_max, ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const override;
  absl::StatusOr<RangeOutcome> ReadRange(
      Offset from, Offset end, const RangeLimits& limits, ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const override;
  absl::StatusOr<CheckOutcome> Check(const CheckRequest& request,
                                     ReadCursor* cursor) const override;
  absl::Status CheckFiles() const override;
  std::optional<Offset> CheckAbortedFiles() const override;
  absl::StatusOr<std::optional<TimeMatch>> FindTime(
      int64_t timestamp_ms) const override;
  absl::StatusOr<std::optional<TimeMatch>> FindTime(
      LargestTime largest) const override;
  absl::StatusOr<bool> MayHaveRecords(OffsetRange range) const override;
  std::unique_ptr<FlushJob> StartFlush() override;
  std::unique_ptr<FlushJob> StartCheckpoint() override;
  void FinishFlush(const FlushJob& job, const absl::Status& result) override;
  absl::Status TruncateSuffix(Offset offset) override;
  absl::Status AdvanceStart(Offset offset) override;
  absl::StatusOr<RetentionOutcome> AdvanceStart(const KeptRange& kept,
                                                Offset limit) override;
  absl::StatusOr<Offset> ExpiredEnd(const KeptRange& kept,
                                    Offset wanted) const override;
  absl::Status Restart(Offset offset, Offset tombstone_floor) override;
  absl::Status RestartWith(
      Offset offset, const std::vector<ProducerEntry>& producers) override;
  absl::StatusOr<int64_t> SizeFrom(Offset offset) const override {
    return SizeWithin({offset, Offset(INT64_MAX)});
  }
  absl::StatusOr<int64_t> SizeWithin(OffsetRange range) const override;
  std::optional<std::pair<LeaderEpoch, Offset>> EndOfEpoch(
      LeaderEpoch epoch) const override {
    return published_.EndOfEpoch(epoch);
  }
  std::optional<LeaderEpoch> EpochAt(Offset offset) const override {
    return published_.WholeSnapshot().epochs->EpochAt(offset);
  }
  std::optional<LastProduced> FindProducer(ProducerId id) const override;
  const ProducerEntry* FindEntry(ProducerId id) const override;
  const ProducerWindow& producers() const override { return producers_; }
  Stable StableEnd(Offset high_watermark) const override {
    return published_.StableEnd(high_watermark);
  }
  LogMaintenance& cleaning() override { return *this; }
  void SetConfig(const LogConfig& config) override;
  absl::Status Close() override;
  Facts facts() const override { return published_.facts(); }
  const RecoveryReport& recovery() const override { return report_; }

 private:
  CompactionRange PreviewCompaction(Offset limit) const override;
  absl::StatusOr<std::unique_ptr<CompactionJob>> StartCompaction(
      const CompactionRequest& request) override;
  absl::StatusOr<bool> AdvanceCompaction(CompactionJob* job,
                                         const absl::Status& ran) override;
  std::unique_ptr<DamageScan> StartDamageScan() const override;
  absl::StatusOr<DamagedSpan> RestoreBatches(const DamagedSpan& span,
                                             const BatchCopy& copy) override;
  absl::StatusOr<std::unique_ptr<CompactionJob>> StartDamageRemoval(
      const DamageScan& scan, const KeptElsewhere& kept) override;
  void NoteRepaired() override;
  absl::StatusOr<Offset> RollActive(RollWhen when) override;
  void RewriteAbortedFiles(Offset from) override;
  absl::AnyInvocable<void()> TakeDeleted() override;
  void ExpireProducers(bool writable) override;
  Offset PlanStart(const KeptRange& kept) const override;
  absl::AnyInvocable<void()> PrepareStart(const KeptRange& kept,
                                          Offset limit) override;
  absl::Status ApplyPreparedStart() override;
  absl::StatusOr<std::unique_ptr<LogPrefix>> StartPrefix(Offset begin) override;
  absl::Status Prepend(const LogPrefix& prefix, Offset committed) override;

  // The steps of Prepend. The first returns all segments of the longer log.
  absl::StatusOr<SegmentList> InstallPrefix(const LogPrefix& prefix);
  // `aborted` has all entries of that log, and `added` those of the prefix.
  absl::Status IndexPrefix(const SegmentList& segments,
                           const AbortedList& aborted,
                           const AbortedList& added);
  absl::Status RecordPrefix(const EpochHistory& epochs, Offset start);
  absl::Status RemoveFilesBelowFirst();

  // Whether a crash would bring back many producers that were forgotten.
  bool IsSnapshotOutdated() const;
  // Refuses the batch of a new producer while there is no room for it.
  absl::Status AdmitProducer(const record::BatchHeader& header);

  // `input` has the batch as it arrived, and `header` as it is stored.
  absl::Status Write(const AppendInput& input,
                     const record::BatchHeader& header, int64_t now_ms);
  // Writes a producer snapshot at `end`, and the index files that it needs.
  // Returns whether there is a new snapshot.
  bool TakeSnapshot(Offset end, const SegmentList& segments);
  bool StoreAborted(const SegmentList& segments, OffsetRange range);
  // Sets parts_ to the space for the header and the rest of `slices`.
  void GatherParts(absl::Span<const std::string_view> slices);
  absl::Status Roll(int64_t now_ms);
  // Writes the batches that wait in memory. Only the active segment has any.
  absl::Status WriteDeferred();
  absl::Status OnWriteFailed(const absl::Status& status);
  // Makes the log fail and returns the status for callers.
  absl::Status Fail(const absl::Status& why);
  DurablePoint CurrentDurablePoint() const;
  DurablePoint DurablePointAfterSealed() const;
  SegmentList Segments() const { return published_.segments(); }
  PublishedLog::Counts Counts() const {
    return {link_.undurable_bytes(), producers_.size()};
  }
  // Starts a round that syncs the log's own files.
  std::unique_ptr<FlushJob> StartRound(bool background);
  absl::Status SyncNow();
  // Before batches are removed: no replay of the journal may restore them.
  absl::Status LeaveJournal();
  // Truncates the log at the batch at `extent.size` of a segment.
  absl::Status CutTo(const Segment::Extent& extent);
  absl::Status RecordStart(Offset offset);
  // Before the log end falls, the file must have the present start again.
  absl::Status WithdrawPreparedStart();
  // Runs an operation that frees disk space. If the disk is full, it releases
  // the spare space and tries again.
  absl::Status Free(absl::FunctionRef<absl::Status()> frees_space) const {
    return options_.spare == nullptr ? frees_space()
                                     : options_.spare->Run(frees_space);
  }
  // Makes the log empty, starting at `offset`.
  absl::Status RestartAt(Offset offset);
  // Before a truncation at `end`: data written there afterwards is not
  // compacted.
  absl::Status LowerCompactedEnds(Offset end);
  absl::Status LowerOffsetFile(std::string_view name, Offset end) const;
  void Publish(SegmentList segments, Offset start, Offset end,
               std::shared_ptr<AbortedIndex> aborted = nullptr);
  void PublishDurable() {
    published_.SetDurable(link_.durable_end(), ledger_.point().end,
                          link_.undurable_bytes());
  }
  // After FlushTracker::SyncAll.
  void PublishAllSynced() {
    link_.NoteAllSynced(ledger_.point().end);
    PublishDurable();
  }
  absl::Status RemoveFiles(const SegmentList& segments, size_t begin,
                           size_t end);

  // Constant after construction.
  const Options options_;
  const RecoveryReport report_;

  // What readers see.
  PublishedLog published_;
  mutable absl::Mutex cut_mutex_;
  // Rises before a file is shortened, with `cut_mutex_` held.
  const std::shared_ptr<std::atomic<int64_t>> truncations_ =
      std::make_shared<std::atomic<int64_t>>(0);
  // Held while compaction has renamed files of segments that are still
  // published. Taken after `cut_mutex_` and before the mutex of PublishedLog.
  mutable absl::Mutex swap_mutex_;

  // State of the writer.
  LogConfig config_;
  absl::Status shut_;
  std::shared_ptr<Segment> active_;
  ProducerWindow producers_;
  ProducerBudget producer_budget_{options_.producer_use};
  // When the log was last opened, truncated or appended to as a follower. The
  // producers that it had then may have been idle for longer than it knows.
  int64_t inherited_ms_ = ProducerTimeMs(*options_.clock);
  // The last time at which the partition was not writable.
  int64_t unwritable_ms_ = inherited_ms_;
  size_t forgotten_since_snapshot_ = 0;
  ProducerSnapshots snapshots_;
  const AbortedFiles aborted_files_;
  // These files are complete below this offset.
  Offset indexed_end_;
  FlushTracker ledger_;
  JournalLink link_;
  std::vector<std::string_view> parts_;
  DeletedSegments deleted_;
  Offset clean_end_;
  std::shared_ptr<PreparedStart> prepared_start_;
  // The tokens of jobs. The two kinds would write files with the same names.
  std::weak_ptr<void> compaction_;
  std::weak_ptr<void> damage_removal_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SEGMENTED_LOG_H_
