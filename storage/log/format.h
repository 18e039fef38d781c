// Constants of the disk format of a partition's directory.
//
// README.md of this folder describes the files:
//
//   00000000000000000000.log        batches, Kafka's format
//   00000000000000000000.index      8 bytes per entry, Kafka's format
//   00000000000000000000.timeindex  12 bytes per entry, Kafka's format
//   00000000000000000000.txnindex   34 bytes per entry, Kafka's format
//   00000000000000000042.snapshot   producers at offset 42, Kafka's format
//   00000000000000000042.cut        bytes removed by recovery at offset 42
//   leader-epoch-checkpoint         text, Kafka's format
//   durable-point  log-start  clean-end  tombstone-floor
//   partition.metadata             our own
#ifndef BARNABAS_STORAGE_LOG_FORMAT_H_
#define BARNABAS_STORAGE_LOG_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "proto/types/units.h"

namespace barnabas::log {

inline constexpr std::string_view kLogSuffix = ".log";
inline constexpr std::string_view kOffsetIndexSuffix = ".index";
inline constexpr std::string_view kTimeIndexSuffix = ".timeindex";
inline constexpr std::string_view kSnapshotSuffix = ".snapshot";
inline constexpr std::string_view kAbortedIndexSuffix = ".txnindex";
// A deleted segment. Removed at the next start.
inline constexpr std::string_view kDeletedSuffix = ".deleted";
// Bytes that recovery removed from the end.
inline constexpr std::string_view kCutSuffix = ".cut";
// A segment that compaction is writing. Removed at the next start.
inline constexpr std::string_view kCleanedSuffix = ".cleaned";
// A complete segment that replaces others. The next start completes the
// replacement.
inline constexpr std::string_view kSwapSuffix = ".swap";
// A small file that is not renamed yet.
inline constexpr std::string_view kTemporarySuffix = ".tmp";
// The files in which a broker keeps the keys of token issuers.
inline constexpr char kIssuerKeysPrefix[] = "issuer-keys-";

inline constexpr std::string_view kEpochFileName = "leader-epoch-checkpoint";
inline constexpr std::string_view kDurablePointFileName = "durable-point";
inline constexpr std::string_view kLogStartFileName = "log-start";
inline constexpr std::string_view kCleanEndFileName = "clean-end";
inline constexpr std::string_view kTombstoneFloorFileName = "tombstone-floor";
inline constexpr std::string_view kPartitionMetadataFileName =
    "partition.metadata";

// Digits of an offset in a file name.
inline constexpr size_t kOffsetDigits = 20;

inline constexpr size_t kOffsetEntryBytes = 8;
inline constexpr size_t kTimeEntryBytes = 12;

// The largest position and relative offset in an index entry.
inline constexpr int64_t kSegmentBytesMax = 0x7fffffff;

// Limits of the steps in which disk space for the active segment is reserved.
inline constexpr int64_t kAllocateStepMin = kMiB;
inline constexpr int64_t kAllocateStepMax = 64 * kMiB;

// Distance between producer snapshots, which limits the work of recovery.
inline constexpr int64_t kSnapshotIntervalBytes = 64 * kMiB;

// Larger small files are not valid.
inline constexpr int64_t kSmallFileBytesMax = 16 * kMiB;

// Number of .cut files to keep. The oldest is removed first.
inline constexpr int kCutFilesMax = 16;

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_FORMAT_H_
