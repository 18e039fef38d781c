#include "broker/partition/retention.h"

#include <glog/logging.h>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"

namespace barnabas::broker {

log::KeptRange KeptBy(const PartitionSettings& settings,
                      std::optional<int64_t> now_ms) {
  log::KeptRange kept;
  if (now_ms.has_value() && settings.retention_ms >= 0 &&
      *now_ms > settings.retention_ms) {
    kept.oldest_ms = *now_ms - settings.retention_ms;
  }
  if (settings.retention_bytes >= 0) kept.bytes_max = settings.retention_bytes;
  return kept;
}

absl::StatusOr<log::RetentionOutcome> ApplyRetention(
    const PartitionSettings& settings, std::optional<int64_t> now_ms,
    Offset high_watermark, log::PartitionLog* log) {
  // Only closed segments can be deleted or compacted. A full disk must not
  // prevent the log start from moving, because this frees space.
  const absl::Status rolled =
      log->cleaning().RollActive(log::RollWhen::kIfAged).status();
  if (!rolled.ok() && CodeOf(rolled) != ErrorCode::kDiskFull) return rolled;
  return log->AdvanceStart(KeptBy(settings, now_ms),
                           log->StableEnd(high_watermark).end);
}

std::string Explain(const log::RetentionOutcome& outcome,
                    const PartitionSettings& settings) {
  std::string text = absl::StrCat(
      "offsets [", outcome.begin.value(), ", ", outcome.end.value(), ") in ",
      outcome.segments, " segments of ", outcome.bytes, " bytes:");
  if (outcome.expired_segments > 0) {
    absl::StrAppend(
        &text, " ", outcome.expired_segments,
        " by age (the newest record is of ",
        absl::FormatTime(absl::RFC3339_sec,
                         absl::FromUnixMillis(outcome.newest_expired_ms),
                         absl::UTCTimeZone()),
        ", retention.ms is ", settings.retention_ms, ")");
  }
  const int32_t surplus = outcome.segments - outcome.expired_segments;
  if (surplus > 0) {
    absl::StrAppend(&text, " ", surplus, " by size (retention.bytes is ",
                    settings.retention_bytes, ")");
  }
  return text;
}

}  // namespace barnabas::broker
