// Rules for appended batches beyond their format, and the append time.
//
// CheckRecords does the work of Kafka's LogValidator. It is called before the
// batch reaches the partition's loop, because it may have to decompress the
// batch. CheckAppend checks only the header and is called for every append. A
// timestamp of -1 means none and is always valid. The functions are pure; a
// RecordRules object has one caller.
//
// Errors: INVALID_TIMESTAMP, INVALID_RECORD and BATCH_TOO_LARGE. If single
// records are the cause, the error contains them (RecordErrorsOf in error.h).
#ifndef BARNABAS_STORAGE_LOG_APPEND_RULES_H_
#define BARNABAS_STORAGE_LOG_APPEND_RULES_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/offsets.h"
#include "storage/log/log_config.h"
#include "storage/record/batch_header.h"
#include "storage/record/record_scan.h"

namespace barnabas::log {

// The rules of a topic for each record: a timestamp within the limits, and a
// key if the topic is compacted.
class RecordRules {
 public:
  RecordRules(const LogConfig& config, int64_t now_ms);

  // Whether the records of a batch with this header must be read. A topic
  // without validation needs them only for its rules and its codec, or if the
  // header itself shows a fault.
  bool NeedRecords(const record::BatchHeader& header) const;
  // Whether `scan` proves that Check would accept every record.
  bool AcceptAll(const record::RecordScan& scan) const;

  // Checks the next record of the batch.
  void Check(int64_t timestamp_ms, bool has_key) {
    const bool in_time =
        timestamp_ms >= oldest_ms_ && timestamp_ms <= newest_ms_;
    if (!in_time || (keys_required_ && !has_key)) {
      FindCause(timestamp_ms, has_key);
    }
    ++index_;
  }
  // Refuses the record of the next call of Check.
  void Refuse(ErrorCode code, std::string cause, std::string_view hint);

  // Returns OK, or an error with the code and cause of the first refused
  // record. It contains at most kRecordErrorsMax refused records.
  absl::Status Result() const;

 private:
  void FindCause(int64_t timestamp_ms, bool has_key);

  const LogConfig config_;
  const int64_t now_ms_;
  const bool keys_required_;
  int64_t oldest_ms_;
  int64_t newest_ms_;

  int32_t index_ = 0;
  int32_t last_refused_ = -1;
  int64_t refused_count_ = 0;
  std::vector<RecordError> refused_;
  ErrorCode code_ = ErrorCode::kUnspecified;
  std::string hint_;
};

struct CheckedBatch {
  // It has create time, the true largest timestamp, and their checksum.
  record::BatchHeader header;
  // It has its default values if the records were not read.
  record::RecordScan scan;

  // Whether the batch may be stored only after EncodeAgain.
  bool NeedsCorrection() const {
    return !scan.consecutive || !scan.unportable.empty();
  }
};

// Checks the structure of the records, and applies RecordRules. The batch has
// passed CheckBatch and CheckProduced, and is given as consecutive slices. It
// is refused if it decompresses to more than `inflated_bytes_max`.
absl::StatusOr<CheckedBatch> CheckRecords(
    const record::BatchHeader& header,
    absl::Span<const std::string_view> slices, const LogConfig& config,
    int64_t now_ms, int64_t inflated_bytes_max = kInflatedBytesMax);

// Checks size and timestamp type with the header only.
absl::Status CheckAppend(const record::BatchHeader& header,
                         const LogConfig& config);

// Whether a batch may come after `end` in a segment that begins at `base` (L1):
// at `end`, or with `gaps` also above it, as far as the offset index reaches.
bool FollowsOffset(const record::BatchHeader& header, Offset base, Offset end,
                   bool gaps);

// Rules for followers: the batch follows the log's `end`, with or without
// `gaps`, and its epoch is not below `last_epoch` (L1, L2).
absl::Status CheckFollows(const record::BatchHeader& header, Offset end,
                          LeaderEpoch last_epoch, bool gaps);

// Sets the append time `now_ms`: attribute bit 3, maximum timestamp, and the
// checksum. `body` contains the bytes after the header.
void StampAppendTime(absl::Span<const std::string_view> body, int64_t now_ms,
                     record::BatchHeader* header);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_APPEND_RULES_H_
