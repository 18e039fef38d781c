// PartitionLog: the ordered, append-only log of one partition on one disk.
//
//   [log start ........ durable end ........ log end)
//    oldest readable    survives a crash     next offset to write
//
// It stores batches and has no notion of leaders, followers or clients.
// broker/partition and controller/quorum use it, with one object per
// directory. A batch covers the offsets [base, last]; all ends are exclusive.
// Reading at the end returns nothing; below the start or above the end is
// OFFSET_OUT_OF_RANGE with the valid range.
//
// Durability: an appended batch is not durable yet. After a crash, everything
// below durable_end exists, possibly more, but without gaps. To make data
// durable, call StartFlush on the writer, FlushJob::Run on any thread (it
// blocks), and FinishFlush on the writer. Batches appended meanwhile belong to
// the next round (group commit). With a journal (journal.h), a flush of small
// batches syncs only the journal, and a later checkpoint the log's own files.
//
// Threads: one writer at a time calls Append*, StartFlush, FinishFlush,
// Truncate*, AdvanceStart, SetConfig and Close; the caller ensures this. Read*,
// Check*, FindTime and const getters are thread-safe.
//
// Errors: CORRUPT_RECORD with file and position. After a failed write or sync
// the log has failed(): appends and flushes return STORAGE_ERROR, and data
// below durable_end can still be read (S6). DISK_FULL leaves the log unchanged,
// and it can be used again when there is space (S7).
//
// Invariants: L1 offsets strictly increase, with gaps where compaction removed
// batches; L2 epochs never decrease; L3 start <= durable <= end; L4 an index
// entry points to the first byte of a batch; L5 the intact batches of a sealed
// segment never change, compaction replaces it as a whole.
#ifndef BARNABAS_STORAGE_LOG_PARTITION_LOG_H_
#define BARNABAS_STORAGE_LOG_PARTITION_LOG_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"
#include "storage/log/aborted_index.h"
#include "storage/log/log_config.h"
#include "storage/log/log_maintenance.h"
#include "storage/log/producer_window.h"
#include "storage/log/recovery_report.h"
#include "storage/log/spare_space.h"
#include "storage/record/batch_header.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {

class Journal;
struct ProducerUse;

// A batch to append, which has passed CheckBatch and CheckProduced.
struct AppendInput {
  record::BatchHeader header;
  // The complete batch, including its header, in consecutive slices.
  absl::Span<const std::string_view> slices;
  // An unknown producer may begin with any sequence.
  bool any_first_sequence = false;
  // Another cluster has accepted and stamped the batch, so the limit of the
  // size and the type of the timestamps do not apply.
  bool mirrored = false;
};

struct AppendOutcome {
  Offset base_offset;
  Offset next_offset;
  // The batch was stored before. The offsets are the original ones.
  bool duplicate = false;
  // The time set by the leader, if the topic uses append time.
  std::optional<int64_t> append_time_ms;
  // As it is stored. Not set for a duplicate.
  record::BatchHeader header = {};
};

// The position of a sequential reader. Opaque; it saves an index lookup.
struct ReadCursor {
  Offset next;
  Offset segment_base = kNoOffset;
  int64_t position = 0;
  // Number of truncations. A cursor from before a truncation is not used.
  int64_t era = 0;
};

struct ReadOutcome {
  // Complete batches in the memory returned by `allocate`. Empty at the end of
  // the log. The first batch may begin below the requested offset.
  std::string_view bytes;
  // The offset at which to continue.
  Offset next_offset;
  // The aborted transactions that may have batches in the result.
  AbortedList aborted = {};

  int64_t size() const { return std::ssize(bytes); }
};

// Complete batches in a file, which stays open as long as this object exists.
struct FileRange {
  std::shared_ptr<const env::File> file;
  int64_t position = 0;
  int64_t size = 0;
  // How often the log was truncated, now and when the range was found.
  std::shared_ptr<const std::atomic<int64_t>> truncations;
  int64_t truncations_seen = 0;

  // Whether the file still has these batches. Thread-safe.
  bool IsIntact() const { return *truncations == truncations_seen; }
};

// The first batch is returned even if it exceeds the first two limits.
struct RangeLimits {
  int64_t bytes_max = 1;
  // A further limit if the batches are read into memory.
  int64_t copied_bytes_max = std::numeric_limits<int64_t>::max();
  int64_t range_bytes_min = 1;
};

// The result of ReadRange: either `range` is set, or as after Read.
struct RangeOutcome : ReadOutcome {
  std::optional<FileRange> range = std::nullopt;

  int64_t size() const {
    return range.has_value() ? range->size : std::ssize(bytes);
  }
};

struct CheckRequest {
  // The check begins with the batch that contains this offset, or at the log
  // start if that is higher.
  Offset from;
  // It ends with the batch that reaches one of these limits, or at the log end.
  int64_t bytes_max = 1;
  int64_t batches_max = std::numeric_limits<int64_t>::max();
  // Whether to read from the disk and leave the page cache unchanged.
  bool uncached = false;
  // Gets the header of each intact batch. May be null.
  std::vector<record::BatchHeader>* headers = nullptr;
  // Gets each intact batch, and returns false to end the check. May be null.
  std::function<bool(const record::BatchView&)> inspect = nullptr;
};

struct CheckOutcome {
  // The offset after the last intact batch, and the size of the intact batches.
  Offset next_offset;
  int64_t bytes = 0;
  // What is wrong at next_offset: CORRUPT_RECORD with file, position, cause and
  // the offsets that cannot be read, or the error of the disk.
  absl::Status damage;
};

// One flush round. Created on the writer, run on any thread.
class FlushJob {
 public:
  virtual ~FlushJob() = default;
  // Syncs the data and stores a durable point. Blocks.
  virtual absl::Status Run() = 0;
  virtual Offset end() const = 0;
  // If set, Run equals Journal::Sync of this round, which the jobs of many logs
  // can share. Its failure is none of the log: the next job syncs the log.
  virtual std::optional<int64_t> journal_round() const { return std::nullopt; }
};

// The limits of retention; nullopt for no limit.
struct KeptRange {
  // Sealed segments with only older records are removed.
  std::optional<int64_t> oldest_ms;
  // Sealed segments are removed as long as this many bytes remain.
  std::optional<int64_t> bytes_max;
};

// What retention deleted, and why.
struct RetentionOutcome {
  // The log start before and after. Equal if nothing was deleted.
  Offset begin;
  Offset end;
  int32_t segments = 0;
  int64_t bytes = 0;
  // Number of deleted segments that were older than KeptRange::oldest_ms, and
  // the time of their newest record. The others exceeded KeptRange::bytes_max.
  int32_t expired_segments = 0;
  int64_t newest_expired_ms = 0;
};

// Selects the largest timestamp.
struct LargestTime {};

class PartitionLog {
 public:
  struct Options {
    env::FileSystem* files = nullptr;
    const env::Clock* clock = nullptr;
    std::string directory;
    LogConfig config;
    // The last stop was clean, so no recovery is needed.
    bool clean = false;
    // Seed for the jitter of segment ages.
    uint64_t seed = 0;
    // Whether an unknown producer must begin with sequence 0.
    bool strict_sequences = true;
    // Used to delete records while the disk is full. May be null.
    SpareSpace* spare = nullptr;
    // May be null. It must be replayed, and outlive the log.
    Journal* journal = nullptr;
    // The name of the log in the journal.
    TopicPartition key = {};
    // The logs of a broker share it. May be null.
    std::shared_ptr<ProducerUse> producer_use = nullptr;
  };

  // Opens a log, or creates it in an empty directory. An invalid end above the
  // durable point is removed and kept in a file. Damage at or below the durable
  // point is CORRUPT_LOG and changes nothing (S3).
  static absl::StatusOr<std::unique_ptr<PartitionLog>> Open(
      const Options& options);

  virtual ~PartitionLog() = default;

  // Appends a batch as leader: checks sequence, timestamps and size, and sets
  // offsets and `epoch`. If the batch equals one of the producer's last five,
  // nothing is appended and the original offsets are returned.
  virtual absl::StatusOr<AppendOutcome> AppendAsLeader(const AppendInput& input,
                                                       LeaderEpoch epoch) = 0;

  // Appends a batch as follower, with its offsets and epoch. Offsets must
  // follow the log end, with gaps only if LogConfig allows them, and epochs
  // must not decrease (INVALID_RECORD).
  virtual absl::Status AppendAsFollower(const AppendInput& input) = 0;

  // Reads complete batches, beginning with the one that contains `from`: at
  // most `bytes_max` bytes but at least one batch if there is one, and only
  // batches below `end`. `allocate(n)` returns n bytes for the result and is
  // called at most once. `cursor` may be null.
  virtual absl::StatusOr<ReadOutcome> Read(
      Offset from, Offset end, int64_t bytes_max, ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const = 0;

  // Like Read, for receivers that do not check checksums. It returns the place
  // of the batches instead of their bytes if they have at least
  // `range_bytes_min`, are in the page cache, and were written or checked since
  // their segment was last read from the disk. It checks the checksums of all
  // bytes that it returns.
  virtual absl::StatusOr<RangeOutcome> ReadRange(
      Offset from, Offset end, const RangeLimits& limits, ReadCursor* cursor,
      absl::FunctionRef<char*(size_t)> allocate) const = 0;

  // Reads batches and checks their checksums, and their offsets, lengths and
  // epochs, which the checksums do not cover. It does not decode records. An
  // error says that nothing could be checked. `cursor` may be null.
  virtual absl::StatusOr<CheckOutcome> Check(const CheckRequest& request,
                                             ReadCursor* cursor) const = 0;
  // Returns CORRUPT_LOG if the file of a segment is no longer in the directory.
  // The log can read such a segment only until it is closed.
  virtual absl::Status CheckFiles() const = 0;
  // Reads the `.txnindex` of each closed segment. Returns the offset from which
  // one is missing or damaged; see LogMaintenance::RewriteAbortedFiles.
  virtual std::optional<Offset> CheckAbortedFiles() const = 0;

  struct TimeMatch {
    Offset offset;
    int64_t timestamp_ms = 0;
    LeaderEpoch epoch;
  };
  // Returns the first record with a timestamp of at least `timestamp_ms`, or
  // nullopt.
  virtual absl::StatusOr<std::optional<TimeMatch>> FindTime(
      int64_t timestamp_ms) const = 0;
  // Returns the record with the largest timestamp, or nullopt in an empty log.
  virtual absl::StatusOr<std::optional<TimeMatch>> FindTime(
      LargestTime) const = 0;

  // Returns false if `range` has only markers, aborted records and offsets that
  // compaction has emptied. It examines a limited number of batches.
  virtual absl::StatusOr<bool> MayHaveRecords(OffsetRange range) const = 0;

  // Returns nullptr if everything is durable, or if the log's own files are
  // needed and being synced. Data that the round does not include belongs to
  // the next one.
  virtual std::unique_ptr<FlushJob> StartFlush() = 0;
  // Like StartFlush, but syncs the log's own files, so that it no longer needs
  // the journal. Flushes of the journal may run beside it.
  virtual std::unique_ptr<FlushJob> StartCheckpoint() = 0;
  virtual void FinishFlush(const FlushJob& job, const absl::Status& result) = 0;

  // Removes everything from `offset` on. Only complete batches are removed, so
  // the new end is the base of the batch that contains `offset`, or the log
  // start if that is inside this batch. An `offset` below the log start is
  // OFFSET_OUT_OF_RANGE; at or above the end nothing happens. Durable on
  // return.
  virtual absl::Status TruncateSuffix(Offset offset) = 0;
  // Makes everything below `offset` unreadable and removes complete segments.
  // Above the log end, the log becomes empty and starts at `offset`, for a
  // follower that is too far behind or after a snapshot was installed. Durable
  // on return.
  virtual absl::Status AdvanceStart(Offset offset) = 0;
  // The same for the sealed segments outside of `kept`, but never above
  // `limit`.
  virtual absl::StatusOr<RetentionOutcome> AdvanceStart(const KeptRange& kept,
                                                        Offset limit) = 0;

  // Returns the highest offset up to `wanted` below which `kept` keeps no
  // record, also inside a segment. Only the writer may call it.
  virtual absl::StatusOr<Offset> ExpiredEnd(const KeptRange& kept,
                                            Offset wanted) const = 0;

  // Removes everything. The log begins again, empty, at `offset`, which may be
  // below its present start. Durable on return.
  virtual absl::Status Restart(Offset offset, Offset tombstone_floor) = 0;
  // The same for a log whose records below `offset` are kept elsewhere. It
  // begins with their producers, also after a crash.
  virtual absl::Status RestartWith(
      Offset offset, const std::vector<ProducerEntry>& producers) = 0;

  // Returns the size of the batches from `offset` on. Thread-safe.
  virtual absl::StatusOr<int64_t> SizeFrom(Offset offset) const = 0;
  // Returns the size of the batches in `range`. Thread-safe.
  virtual absl::StatusOr<int64_t> SizeWithin(OffsetRange range) const = 0;

  // Returns the largest epoch up to `epoch` and its end offset, or nullopt if
  // all known epochs are newer. Followers and readers use it to compare logs.
  virtual std::optional<std::pair<LeaderEpoch, Offset>> EndOfEpoch(
      LeaderEpoch epoch) const = 0;

  // Returns the epoch that has written `offset`, if the log knows it.
  virtual std::optional<LeaderEpoch> EpochAt(Offset offset) const = 0;

  struct LastProduced {
    ProducerEpoch epoch;
    int32_t sequence = 0;
    Offset offset;
  };
  // Returns the last record of a producer, or nullopt if the log does not know
  // the producer. Only the writer may call it.
  virtual std::optional<LastProduced> FindProducer(ProducerId id) const = 0;
  // The same with all that is known, or null. Valid until the next change.
  virtual const ProducerEntry* FindEntry(ProducerId id) const = 0;
  // Only the writer may use it.
  virtual const ProducerWindow& producers() const = 0;

  struct Stable {
    Offset end;
    // The producer whose transaction begins at `end`, if one does.
    std::optional<ProducerId> held_by = std::nullopt;
  };
  // Returns the last stable offset: the first offset of the oldest transaction
  // without a marker below `high_watermark`, or else that (T5). It may be below
  // the log start. The log forgets the transactions that have ended below
  // `high_watermark`, so pass only committed positions. Thread-safe.
  virtual Stable StableEnd(Offset high_watermark) const = 0;

  // Compaction and other maintenance.
  virtual LogMaintenance& cleaning() = 0;

  virtual void SetConfig(const LogConfig& config) = 0;
  // Flushes the log and writes the producer snapshot and checkpoints. The log
  // cannot be used afterwards.
  virtual absl::Status Close() = 0;

  // Positions and state of the log. Thread-safe.
  struct Facts {
    Offset log_start;
    Offset durable_end;
    Offset log_end;
    // The log's own files are synced up to here; the journal has the rest of
    // the durable batches.
    Offset synced_end;
    // The base of the active segment.
    Offset sealed_end;
    LeaderEpoch last_epoch = kNoLeaderEpoch;
    // Compaction has removed tombstones below this offset, in this log or in
    // the one from which it was copied. A log that ended below it, and was
    // copied earlier, may contain keys that these tombstones have deleted.
    Offset tombstone_floor;
    int64_t size_bytes = 0;
    int64_t unsynced_bytes = 0;
    int32_t segments = 0;
    int32_t producers = 0;
    // No abort marker is at or above this offset.
    Offset aborts_end = Offset(0);
    // From here on, each closed segment has a `.txnindex`.
    std::optional<Offset> first_abort = std::nullopt;
    bool failed = false;
  };
  virtual Facts facts() const = 0;
  virtual const RecoveryReport& recovery() const = 0;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PARTITION_LOG_H_
