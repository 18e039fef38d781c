// LogConfig: the settings of a partition's log as plain values.
//
// The broker fills it from the effective settings of the topic
// (metadata/config) and may replace it while the log is open. The defaults are
// Kafka's. Limits were checked when the settings were changed.
#ifndef BARNABAS_STORAGE_LOG_LOG_CONFIG_H_
#define BARNABAS_STORAGE_LOG_LOG_CONFIG_H_

#include <cstdint>
#include <limits>
#include <optional>

#include "proto/types/flush_mode.h"
#include "proto/types/offsets.h"
#include "proto/types/units.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

// Settings of compaction.
struct CompactionConfig {
  bool enabled = false;
  // Ratio of dirty bytes at which a log is compacted.
  double dirty_ratio_min = 0.5;
  // Newer records stay unchanged.
  int64_t lag_min_ms = 0;
  // Older records are compacted whatever the ratio is.
  int64_t lag_max_ms = std::numeric_limits<int64_t>::max();
  // How long a tombstone stays after its first compaction.
  int64_t delete_retention_ms = kDayMs;

  bool operator==(const CompactionConfig&) const = default;
};

// How the batches of clients are stored.
struct CompressionConfig {
  // Without a codec, a batch keeps that of its producer.
  std::optional<record::Codec> codec;
  std::optional<int> level;
  // If false, a batch gets the codec only if that makes it smaller.
  bool may_grow = true;

  bool Changes(record::Codec sent) const {
    return codec.value_or(sent) != sent;
  }
  bool operator==(const CompressionConfig&) const = default;
};

struct LogConfig {
  int64_t segment_bytes = kGiB;
  int64_t segment_ms = 7 * kDayMs;
  int64_t segment_jitter_ms = 0;
  // The longest time that a segment stays open without traffic. Only closed
  // segments can be deleted.
  int64_t segment_open_ms_max = std::numeric_limits<int64_t>::max();
  int64_t segment_index_bytes = 10 * kMiB;
  int64_t index_interval_bytes = 4 * kKiB;
  int64_t message_bytes_max = kMiB + 12;
  record::TimestampType timestamp_type = record::TimestampType::kCreateTime;
  int64_t timestamp_before_max_ms = std::numeric_limits<int64_t>::max();
  int64_t timestamp_after_max_ms = kHourMs;
  FlushMode flush = FlushMode::kDisk;
  // Time after which the state of an idle producer is removed.
  int64_t producer_expiration_ms = kDayMs;
  // Time after its last batch in which a producer may send a batch again.
  int64_t producer_retry_ms = 600'000;
  // The memory for the producers of all logs of the broker.
  int64_t producer_bytes_max = std::numeric_limits<int64_t>::max();
  // Delay before the files of deleted segments are removed; 0 for none.
  int64_t file_delete_delay_ms = 0;
  // Whether batches that keep their offsets may leave some out. A follower of a
  // compacted log receives such batches.
  bool offset_gaps = false;
  // The log opens although durable batches are damaged, if it can restore its
  // producers and epochs. The caller then gives these batches up.
  bool opens_damaged = false;
  // If such a log has lost its first segments, its start moves at most to this
  // offset. See lost_start.h.
  Offset lost_start_max{0};
  // Other replicas may have the remaining lost offsets. These then stay damage.
  bool has_followers = false;
  CompactionConfig compaction;
  // Whether the records of every produced batch are checked.
  bool validates = true;
  CompressionConfig compression = {};

  bool operator==(const LogConfig&) const = default;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOG_CONFIG_H_
