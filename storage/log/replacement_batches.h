// ReplacementBatches: makes the batches that replace damaged ones for good.
//
// They have the same offsets and leader epochs, and no records, like the empty
// batches of compaction. Markers of transactions are made again from what the
// open log knows. Without its marker, a transaction would get the outcome of
// the producer's next one on each replica that copies the log.
//
// Offsets that only another replica has get an empty batch with a wrong
// checksum. They stay damaged, and the batches behind them can be found. A
// transaction that begins there and is still open where that replica ends gets
// a marker too. That is an abort if recovery may have lost its outcome.
//
// Call NoteIntact for all intact batches of the log in order, and then Build.
// One thread at a time; it does not access the disk.
#ifndef BARNABAS_STORAGE_LOG_REPLACEMENT_BATCHES_H_
#define BARNABAS_STORAGE_LOG_REPLACEMENT_BATCHES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/log/aborted_index.h"
#include "storage/log/epoch_history.h"
#include "storage/log/producer_window.h"
#include "storage/log/segment.h"
#include "storage/record/batch_header.h"
#include "storage/record/marker.h"

namespace barnabas::log {

// Bytes of a segment that are not intact batches.
struct DamagedSpan {
  std::shared_ptr<Segment> segment;
  OffsetRange offsets;
  int64_t position = 0;
  int64_t size = 0;
  // These belong to the last intact batch before the span.
  LeaderEpoch epoch_before;
  int64_t timestamp_before_ms = -1;
  // The base offset in the first damaged header, if a gap lies before it.
  std::optional<Offset> claimed_begin = std::nullopt;
};

// Damaged offsets that another replica has.
struct KeptElsewhere {
  // Ordered by offset.
  std::vector<OffsetRange> offsets = {};
  // The end of that replica's log, and the producers of the transactions that
  // are open there, by first offset.
  Offset end = kNoOffset;
  std::map<Offset, ProducerId> open = {};
};

struct Replacement {
  DamagedSpan span;
  std::vector<std::string> batches;
};

// Returns a batch without records that covers `offsets`.
std::string BuildEmptyBatch(OffsetRange offsets, LeaderEpoch epoch,
                            int64_t timestamp_ms);

class ReplacementBatches {
 public:
  // Both arguments describe the log at the end of the batches that are noted.
  ReplacementBatches(const std::vector<ProducerEntry>& producers,
                     AbortedList aborted);

  void NoteIntact(const record::BatchHeader& header);

  // The offsets in `kept` stay damaged. CORRUPT_LOG if the spans have no offset
  // for a marker that is missing. See guessed_end.h for `guessed_end`.
  absl::StatusOr<std::vector<Replacement>> Build(
      const std::vector<DamagedSpan>& spans, const KeptElsewhere& kept,
      Offset guessed_end, const EpochHistory& epochs) const;

 private:
  // A marker that has not been seen, and the offsets at which it can be.
  struct MissingMarker {
    record::Marker marker;
    OffsetRange offsets;
    // Where the producer's next aborted or open transaction begins.
    Offset next_first;
    // Only the other replica has shown that the transaction exists.
    bool reported = false;
  };

  // Returns the first offset of the producer's open transaction, or the highest
  // offset if it has none.
  Offset OpenFrom(ProducerId producer) const;
  // Returns the markers whose exact offsets are not known.
  std::vector<MissingMarker> Unplaced(const std::vector<OffsetRange>& lost,
                                      const KeptElsewhere& kept,
                                      Offset guessed_end) const;
  // Returns the first offset of the transaction, unless it is a committed one.
  std::optional<Offset> FirstIfUncommitted(const record::BatchHeader& header);
  record::Marker MarkerOf(ProducerId producer, ProducerEpoch epoch,
                          bool commit) const;
  absl::StatusOr<std::map<Offset, record::Marker>> PlaceMarkers(
      const std::vector<OffsetRange>& lost, const KeptElsewhere& kept,
      Offset guessed_end) const;

  // Constant after construction.
  std::map<ProducerId, ProducerEntry> producers_;
  AbortedBatches aborted_;

  // The first offsets of the aborted transactions whose markers have not been
  // seen, by producer and marker. After a restore, a transaction may have a
  // second entry, with an offset that now belongs to another batch.
  std::map<std::pair<ProducerId, Offset>, Offset> aborts_;
  // The producers whose last batch belongs to a committed transaction.
  std::map<ProducerId, MissingMarker> awaited_commits_;
  // The commits whose producers have gone on without a marker.
  std::vector<MissingMarker> lost_commits_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_REPLACEMENT_BATCHES_H_
