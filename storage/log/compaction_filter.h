// CompactionFilter: decides which records of a log compaction keeps.
//
// Learn first records the last offset of each key in the dirty part. Apply then
// returns the replacement for each batch of the whole range. A record stays if
// no later record with its key was learned, and if it is not a tombstone whose
// delete horizon has passed. Records without a key are removed.
//
// The keys of aborted records are not learned, and these records are removed. A
// marker stays while a batch of its transaction does, and while it is the last
// one of a producer in the window. Then it expires like a tombstone (T15).
// Other control batches stay.
//
// Memory is limited by KeyMap. When it is full, keys_end() is the offset that
// was reached, and records from there on stay.
//
// A tombstone gets its delete horizon no earlier than the pass that removes the
// records that it hides, so these do not reappear when the tombstone is removed
// (P14). Batches that the producer window remembers stay, without records if
// necessary (I5). So does each batch that changes the leader epoch, because a
// copy of the log learns the end of an epoch only from it (P4). Errors: those
// of BatchFilter.
#ifndef BARNABAS_STORAGE_LOG_COMPACTION_FILTER_H_
#define BARNABAS_STORAGE_LOG_COMPACTION_FILTER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/log/aborted_index.h"
#include "storage/log/key_hash.h"
#include "storage/log/key_map.h"
#include "storage/record/batch_filter.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {

// Counts of a pass so far.
struct CompactionCounts {
  int64_t records_kept = 0;
  int64_t records_removed = 0;
  // Among the removed records: expired tombstones, and records without a key.
  int64_t tombstones_removed = 0;
  int64_t keyless_removed = 0;
  int64_t keys = 0;
};

class CompactionFilter {
 public:
  struct Options {
    Offset log_start;
    // First offset of the dirty part.
    Offset begin;
    Offset end;
    int64_t memory_bytes_max = 0;
    int64_t now_ms = 0;
    int64_t delete_retention_ms = 0;
    HashSecret secret;
    bool keep_tombstones = false;
    // If set, tombstones at or above stay.
    std::optional<Offset> tombstones_end;
    // Last offsets of the batches that the producer window remembers.
    absl::flat_hash_set<Offset> remembered;
    // The transactions that are aborted in the range.
    AbortedList aborted;
    // The number in the last marker of each producer in the window.
    std::map<ProducerId, TransactionNumber> last_markers;
  };

  explicit CompactionFilter(Options options);

  // Learns a batch of the dirty part. Returns false if no more batches can be
  // learned.
  absl::StatusOr<bool> Learn(const record::BatchView& batch);
  // All batches below this offset were learned.
  Offset keys_end() const { return keys_end_; }

  // Returns the replacement for `batch`, or nullopt if it is removed. The
  // `last` batch of a segment always stays, so that there are no gaps between
  // segments. Valid until the next call.
  absl::StatusOr<std::optional<record::BatchView>> Apply(
      const record::BatchView& batch, bool last);

  const CompactionCounts& counts() const { return counts_; }
  // The offset after the last removed tombstone; 0 if there is none.
  Offset tombstone_floor() const { return tombstone_floor_; }
  // The offsets of the abort markers that were removed since the last call.
  std::set<Offset> TakeExpiredAborts() {
    return std::exchange(expired_aborts_, {});
  }

 private:
  absl::StatusOr<bool> ShouldKeepMarker(const record::BatchView& batch,
                                        bool needed);
  bool ShouldKeep(const record::RecordView& record,
                  const record::BatchHeader& header);

  const Options options_;
  const AbortedBatches aborted_;
  // The producers whose present transaction has a batch that stays.
  std::set<ProducerId> with_batches_;
  std::set<Offset> expired_aborts_;
  KeyMap keys_;
  Offset keys_end_;
  // That of the previous batch of Apply.
  std::optional<LeaderEpoch> epoch_;
  record::RecordReader reader_;
  record::BatchFilter filter_;
  CompactionCounts counts_;
  Offset tombstone_floor_{0};
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_COMPACTION_FILTER_H_
