// Restores the producer state of a log from its snapshots and batches.
//
// It uses the latest valid snapshot at or below `trusted` and all batches after
// it, or all batches if there is no snapshot. The result depends only on the
// batches of the log (I5). Damaged snapshots are skipped and reported, and so
// are those for which the index of aborted transactions is not complete.
// Errors: those of BatchWalk and the files.
#ifndef BARNABAS_STORAGE_LOG_PRODUCER_RESTORE_H_
#define BARNABAS_STORAGE_LOG_PRODUCER_RESTORE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/producer_window.h"
#include "storage/log/replacement_batches.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

struct ProducerSource {
  env::FileSystem* files = nullptr;
  std::string directory;
  // Offsets of the existing snapshots.
  std::vector<Offset> snapshots;
  // Snapshots above this offset are not used.
  Offset trusted;
  // Compaction may have removed markers below this offset.
  Offset tombstone_floor = Offset(0);
};

struct RestoredProducers {
  ProducerWindow window;
  // Skipped snapshots that are newer than the one used.
  std::vector<Offset> skipped_snapshots;
  AbortedList aborted;
  // The files of that index are known to be right below this offset.
  Offset indexed_end;
  // The transactions that have ended after the snapshot: first offset and
  // marker, in the order of the markers.
  std::vector<OffsetRange> closed;
};

// The spans of `lost` are skipped. A transaction whose marker may have been in
// one counts as aborted there; CORRUPT_RECORD if it has too few offsets for
// that.
absl::StatusOr<RestoredProducers> RestoreProducers(
    const ProducerSource& source, const SegmentList& segments, int64_t now_ms,
    const std::vector<DamagedSpan>& lost = {});

// Writes a snapshot at `offset` and returns the file, which is not synced yet.
absl::StatusOr<std::shared_ptr<env::File>> WriteSnapshot(
    env::FileSystem* files, const std::string& directory, Offset offset,
    const ProducerWindow& window);

// The same, but an earlier snapshot at `offset` survives an error or a crash.
absl::StatusOr<std::shared_ptr<env::File>> ReplaceSnapshot(
    env::FileSystem* files, const std::string& directory, Offset offset,
    const ProducerWindow& window);

// Makes a snapshot at `source.trusted` durable, where `segments` end. It
// computes one that is missing or damaged.
absl::Status SyncSnapshot(const ProducerSource& source,
                          const SegmentList& segments, int64_t now_ms);

// The producers of the records below the first offset of a log that began with
// PartitionLog::RestartWith. Unlike a snapshot, their file can be written
// before the log has that offset. The result of reading is empty for another
// offset.
absl::Status WriteFirstProducers(env::FileSystem* files,
                                 const std::string& directory, Offset offset,
                                 const std::vector<ProducerEntry>& producers);
absl::StatusOr<std::vector<ProducerEntry>> ReadFirstProducers(
    env::FileSystem* files, const std::string& directory, Offset offset);

// Returns the producers of the records below `offset`, or nullopt unless an
// intact file of the log has them for exactly this offset. Thread-safe.
std::optional<std::vector<ProducerEntry>> FindProducersAt(
    env::FileSystem* files, const std::string& directory, Offset offset);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PRODUCER_RESTORE_H_
