// Opens a log, after a crash or a clean stop.
//
// It completes an interrupted compaction and then carries out what RecoveryScan
// decided: keeps the invalid end of the log in a file and removes it from the
// log; writes the valid data above the durable point again and syncs it;
// rebuilds indexes; restores the producers; moves the durable point to the end.
// Writing again is necessary because a page whose write-back has failed looks
// clean in the page cache and is missing on disk (S6).
//
// Several directories can be recovered at once, each by one caller. Errors:
// those of RecoveryScan, with nothing changed; DISK_FULL if the removed bytes
// cannot be kept; errors of the disk. Otherwise a log can be opened on a full
// disk, so that it can be read and trimmed. Recovery can be interrupted
// anywhere and repeated (S8). After a clean stop it does not write to the
// segments.
#ifndef BARNABAS_STORAGE_LOG_RECOVERY_H_
#define BARNABAS_STORAGE_LOG_RECOVERY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"
#include "storage/log/durability_checkpoints.h"
#include "storage/log/durable_point.h"
#include "storage/log/epoch_history.h"
#include "storage/log/producer_window.h"
#include "storage/log/recovery_report.h"
#include "storage/log/segment_list.h"

namespace barnabas::log {

struct RecoveredLog {
  Offset log_start;
  // Not empty. The last one is active.
  SegmentList segments;
  EpochHistory epochs;
  ProducerWindow producers;
  // See RestoredProducers.
  AbortedList aborted;
  Offset indexed_end;
  std::vector<OffsetRange> closed;
  // The log is compacted below this offset; the log start if not known.
  Offset clean_end;
  // See PartitionLog::Facts.
  Offset tombstone_floor;
  // Offsets of the producer snapshots.
  std::vector<Offset> snapshots;
  // The durable point at the end of the log, as on disk.
  DurablePoint point;
  // The folder had no point, and has got a durable one.
  bool is_new = false;
  // The disk was too full to write the point and the epochs. The older ones on
  // disk are still valid, and the next flush writes new ones.
  bool checkpoints_outdated = false;
  std::shared_ptr<DurabilityCheckpoints> marks;
  RecoveryReport report;
};

struct RecoveryOptions {
  env::FileSystem* files = nullptr;
  const env::Clock* clock = nullptr;
  std::string directory;
  int64_t index_interval_bytes = 0;
  // For the report.
  bool clean = false;
  // See LogConfig.
  bool offset_gaps = false;
  bool compacts = false;
  // The round of the durable point if the log has none.
  int64_t first_round = 0;
  // See LogConfig.
  bool opens_damaged = false;
  Offset lost_start_max{0};
  bool has_followers = false;
};

absl::StatusOr<RecoveredLog> Recover(const RecoveryOptions& options);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_RECOVERY_H_
