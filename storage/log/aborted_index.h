// AbortedIndex: the aborted transactions that have records in a log.
//
// It is derived from the log and kept in memory. The writer adds entries while
// any thread reads. To remove entries, the writer makes another index, so that
// a reader keeps the one that belongs to its segments (T11).
//
// The file `.txnindex` of a segment has the entries whose markers are in that
// segment. Integers are big-endian. The entries have Kafka's format, and
// Kafka's reader skips the last 16 bytes:
//
//   per entry: i16 version = 0, i64 producer id, i64 first offset,
//              i64 offset of the marker, i64 last stable offset
//   i64 offset up to which the file is complete, u32 OwnerOf its directory,
//   u32 CRC-32C of all before
//
// Format 1 lacks the owner.
#ifndef BARNABAS_STORAGE_LOG_ABORTED_INDEX_H_
#define BARNABAS_STORAGE_LOG_ABORTED_INDEX_H_

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

struct AbortedTransaction {
  ProducerId producer;
  Offset first;
  Offset marker;
  // All transactions that began below this offset had ended with the marker.
  Offset stable;

  bool operator==(const AbortedTransaction&) const = default;
};

// Ordered by marker.
using AbortedList = std::vector<AbortedTransaction>;

class AbortedIndex {
 public:
  explicit AbortedIndex(AbortedList entries = {})
      : entries_(std::move(entries)), empty_(entries_.empty()) {}

  void Add(const AbortedTransaction& entry);

  // Returns the transactions that may have records or a marker in `range`.
  AbortedList Overlapping(OffsetRange range) const;
  // Returns those whose marker is in `range`.
  AbortedList EndedIn(OffsetRange range) const;
  std::shared_ptr<AbortedIndex> Without(
      absl::FunctionRef<bool(const AbortedTransaction&)> removed) const;

 private:
  // No other lock is taken while this one is held.
  mutable absl::Mutex mutex_;
  AbortedList entries_ ABSL_GUARDED_BY(mutex_);
  // Saves the readers of most logs the lock.
  std::atomic<bool> empty_;
};

// Adds the transactions of earlier records to those of a log. Of the entries
// for one transaction, the lowest first offset counts.
AbortedList MergeAborted(AbortedList own, const AbortedList& earlier);

// Tells the batches of some aborted transactions from all others.
class AbortedBatches {
 public:
  explicit AbortedBatches(AbortedList aborted = {});

  // False for markers.
  bool Contains(const record::BatchHeader& header) const;
  // Whether `offset` lies within one of the transactions of `producer`.
  bool Contains(ProducerId producer, Offset offset) const;

 private:
  // Ordered by producer and marker.
  AbortedList aborted_;
};

// The content of a `.txnindex`.
struct AbortedFile {
  AbortedList entries;
  Offset end;
  std::optional<uint32_t> owner = std::nullopt;
};

std::string EncodeAborted(const AbortedFile& file);
// Returns nullopt for damaged bytes.
std::optional<AbortedFile> DecodeAborted(std::string_view bytes);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_ABORTED_INDEX_H_
