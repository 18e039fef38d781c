#include "storage/log/append_rules.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/log/format.h"
#include "storage/record/crc32c.h"

namespace barnabas::log {
namespace {

constexpr int16_t kAppendTimeBit = 1 << 3;

constexpr std::string_view kTimestampHint =
    "send timestamps in milliseconds since 1970, or change the setting";

std::string TimeText(int64_t timestamp_ms) {
  return absl::StrCat(
      timestamp_ms, " (",
      absl::FormatTime("%Y-%m-%d %H:%M:%SZ", absl::FromUnixMillis(timestamp_ms),
                       absl::UTCTimeZone()),
      ")");
}

std::string OutOfBounds(int64_t timestamp_ms, int64_t now_ms,
                        absl::string_view setting, int64_t bound_ms) {
  return absl::StrCat("timestamp ", TimeText(timestamp_ms), " is ",
                      timestamp_ms > now_ms ? "after" : "before",
                      " the broker's time by more than ", setting, " = ",
                      bound_ms);
}

absl::Status CheckTimestampType(const record::BatchHeader& header,
                                const LogConfig& config) {
  if (header.IsControl() ||
      config.timestamp_type == record::TimestampType::kLogAppendTime ||
      header.timestamp_type() != record::TimestampType::kLogAppendTime) {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kInvalidTimestamp,
                   "the batch has append time, but the topic uses create "
                   "time",
                   "send batches with create time");
}

// The records begin after `skip` bytes of `parts`.
void UpdateChecksum(absl::Span<const std::string_view> parts, size_t skip,
                    record::BatchHeader* header) {
  char bytes[record::kBatchHeaderBytes];
  header->Write(bytes);
  uint32_t crc = record::Crc32c(
      std::string_view(bytes, sizeof(bytes)).substr(record::kCrcBegin));
  for (const std::string_view part : parts) {
    const size_t skipped = std::min(skip, part.size());
    skip -= skipped;
    crc = record::ExtendCrc32c(crc, part.substr(skipped));
  }
  header->crc = crc;
}

}  // namespace

RecordRules::RecordRules(const LogConfig& config, int64_t now_ms)
    : config_(config),
      now_ms_(now_ms),
      keys_required_(config.compaction.enabled),
      oldest_ms_(std::numeric_limits<int64_t>::min()),
      newest_ms_(std::numeric_limits<int64_t>::max()) {
  if (config.timestamp_type == record::TimestampType::kLogAppendTime) return;
  // Limits may be as large as the type permits, but sums must not overflow.
  if (config.timestamp_before_max_ms < now_ms) {
    oldest_ms_ = now_ms - config.timestamp_before_max_ms;
  }
  if (config.timestamp_after_max_ms < newest_ms_ - now_ms) {
    newest_ms_ = now_ms + config.timestamp_after_max_ms;
  }
}

bool RecordRules::NeedRecords(const record::BatchHeader& header) const {
  // sarama before 1.45.1 sends -1 as the largest timestamp.
  return config_.validates || config_.compression.Changes(header.codec()) ||
         keys_required_ || oldest_ms_ != std::numeric_limits<int64_t>::min() ||
         header.max_timestamp_ms > newest_ms_ ||
         header.max_timestamp_ms < header.base_timestamp_ms ||
         header.timestamp_type() == record::TimestampType::kLogAppendTime;
}

bool RecordRules::AcceptAll(const record::RecordScan& scan) const {
  return scan.smallest_ms >= oldest_ms_ && scan.largest_ms <= newest_ms_ &&
         (scan.all_have_keys || !keys_required_);
}

void RecordRules::FindCause(int64_t timestamp_ms, bool has_key) {
  if (timestamp_ms > newest_ms_) {
    Refuse(ErrorCode::kInvalidTimestamp,
           OutOfBounds(timestamp_ms, now_ms_, "message.timestamp.after.max.ms",
                       config_.timestamp_after_max_ms),
           kTimestampHint);
  } else if (timestamp_ms != -1 && timestamp_ms < oldest_ms_) {
    Refuse(ErrorCode::kInvalidTimestamp,
           OutOfBounds(timestamp_ms, now_ms_, "message.timestamp.before.max.ms",
                       config_.timestamp_before_max_ms),
           kTimestampHint);
  } else if (keys_required_ && !has_key) {
    Refuse(ErrorCode::kInvalidRecord,
           "the record has no key, and the topic keeps the last record of each "
           "key",
           "give every record a key, or set cleanup.policy=delete");
  }
}

void RecordRules::Refuse(ErrorCode code, std::string cause,
                         std::string_view hint) {
  // A record is reported for its first error only.
  if (std::exchange(last_refused_, index_) == index_) return;
  if (refused_count_++ == 0) {
    code_ = code;
    hint_ = hint;
  }
  if (refused_.size() >= kRecordErrorsMax) return;
  refused_.push_back({.index = index_, .message = std::move(cause)});
}

absl::Status RecordRules::Result() const {
  if (refused_.empty()) return absl::OkStatus();
  const RecordError& first = refused_.front();
  const std::string others =
      refused_count_ == 1 ? ""
                          : absl::StrCat(" (the first of ", refused_count_,
                                         " refused records of the batch)");
  return WithRecordErrors(
      MakeError(code_,
                absl::StrCat("record ", first.index,
                             " of the batch: ", first.message, others),
                hint_),
      refused_);
}

absl::StatusOr<CheckedBatch> CheckRecords(
    const record::BatchHeader& header,
    absl::Span<const std::string_view> slices, const LogConfig& config,
    int64_t now_ms, int64_t inflated_bytes_max) {
  RecordRules rules(config, now_ms);
  if (!rules.NeedRecords(header)) return CheckedBatch{header, {}};
  absl::StatusOr<record::RecordScan> scan =
      record::ScanRecords(header, slices, inflated_bytes_max);
  if (scan.ok() && !rules.AcceptAll(*scan)) {
    scan = record::ScanRecords(header, slices, inflated_bytes_max,
                               [&rules](int64_t timestamp_ms, bool has_key) {
                                 rules.Check(timestamp_ms, has_key);
                               });
  }
  // The checksum is correct, so the client must not send the batch again.
  if (CodeOf(scan.status()) == ErrorCode::kCorruptRecord) {
    return MakeError(ErrorCode::kInvalidRecord,
                     absl::StrCat("batch refused: ", scan.status().message()),
                     HintOf(scan.status()));
  }
  RETURN_IF_ERROR(scan.status());
  RETURN_IF_ERROR(rules.Result());
  CheckedBatch checked{header, *scan};
  // Retention and lookups by time rely on the header.
  checked.header.max_timestamp_ms = scan->largest_ms;
  checked.header.attributes =
      static_cast<int16_t>(header.attributes & ~kAppendTimeBit);
  if (checked.header != header)
    UpdateChecksum(slices, record::kBatchHeaderBytes, &checked.header);
  return checked;
}

absl::Status CheckAppend(const record::BatchHeader& header,
                         const LogConfig& config) {
  const int64_t limit = std::min(
      {config.message_bytes_max, config.segment_bytes, kSegmentBytesMax});
  if (header.SizeBytes() > limit) {
    return WithSize(
        MakeError(ErrorCode::kBatchTooLarge,
                  absl::StrCat("the batch has ", header.SizeBytes(),
                               " bytes; the limit is ", limit),
                  config.segment_bytes < config.message_bytes_max
                      ? "send smaller batches, or raise segment.bytes"
                      : "send smaller batches, or raise max.message.bytes"),
        SizeDetail{header.SizeBytes(), limit});
  }
  return CheckTimestampType(header, config);
}

bool FollowsOffset(const record::BatchHeader& header, Offset base, Offset end,
                   bool gaps) {
  if (!gaps) return header.base_offset == end;
  // The index stores 32-bit distances from the base of the segment.
  return header.base_offset >= end && Distance(base, header.LastOffset()) <=
                                          std::numeric_limits<int32_t>::max();
}

absl::Status CheckFollows(const record::BatchHeader& header, Offset end,
                          LeaderEpoch last_epoch, bool gaps) {
  // A batch that is too far from the base of the active segment begins a new
  // segment at `end`.
  if (!FollowsOffset(header, /*base=*/end, end, gaps) ||
      header.leader_epoch < last_epoch) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("a batch of offset ", header.base_offset.value(),
                     " and epoch ", header.leader_epoch.value(),
                     " does not follow log end ", end.value(), " and epoch ",
                     last_epoch.value()),
        "fetch again from the log's end");
  }
  if (header.SizeBytes() > kSegmentBytesMax) {
    return MakeError(ErrorCode::kBatchTooLarge,
                     "the batch does not fit in a segment",
                     "send smaller batches");
  }
  return absl::OkStatus();
}

void StampAppendTime(absl::Span<const std::string_view> body, int64_t now_ms,
                     record::BatchHeader* header) {
  header->attributes =
      static_cast<int16_t>(header->attributes | kAppendTimeBit);
  header->max_timestamp_ms = now_ms;
  UpdateChecksum(body, /*skip=*/0, header);
}

}  // namespace barnabas::log
