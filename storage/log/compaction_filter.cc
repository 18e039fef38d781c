#include "storage/log/compaction_filter.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "proto/types/status_macros.h"
#include "storage/record/marker.h"

namespace barnabas::log {
namespace {

int64_t SaturatingSum(int64_t a, int64_t b) {
  return b > std::numeric_limits<int64_t>::max() - a
             ? std::numeric_limits<int64_t>::max()
             : a + b;
}

}  // namespace

CompactionFilter::CompactionFilter(Options options)
    : options_(std::move(options)),
      aborted_(options_.aborted),
      keys_(options_.memory_bytes_max),
      keys_end_(options_.end) {}

absl::StatusOr<bool> CompactionFilter::Learn(const record::BatchView& batch) {
  if (batch.header.IsControl() || aborted_.Contains(batch.header)) return true;
  RETURN_IF_ERROR(reader_.Open(batch, /*check_crc=*/false));
  record::RecordView record;
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader_.Next(&record));
    counts_.keys = keys_.size();
    if (!more) return true;
    if (record.offset < options_.begin || !record.key.has_value()) continue;
    if (!keys_.TryPut(HashKey(*record.key, options_.secret), record.offset)) {
      keys_end_ = record.offset;
      return false;
    }
  }
}

bool CompactionFilter::ShouldKeep(const record::RecordView& record,
                                  const record::BatchHeader& header) {
  if (record.offset >= keys_end_) return true;
  if (record.offset < options_.log_start || aborted_.Contains(header))
    return false;
  if (!record.key.has_value()) {
    ++counts_.keyless_removed;
    return false;
  }
  const std::optional<Offset> last =
      keys_.Find(HashKey(*record.key, options_.secret));
  if (last.has_value() && *last > record.offset) return false;
  // The horizon is stored instead of the base timestamp.
  const bool due =
      !options_.keep_tombstones && !record.value.has_value() &&
      record.offset < options_.tombstones_end.value_or(keys_end_) &&
      header.HasDeleteHorizon() && header.base_timestamp_ms <= options_.now_ms;
  if (!due) return true;
  ++counts_.tombstones_removed;
  tombstone_floor_ = std::max(tombstone_floor_, record.offset.Next());
  return false;
}

absl::StatusOr<bool> CompactionFilter::ShouldKeepMarker(
    const record::BatchView& batch, bool needed) {
  const record::BatchHeader& header = batch.header;
  if (with_batches_.erase(header.producer_id) > 0 || needed ||
      options_.keep_tombstones ||
      header.base_offset >= options_.tombstones_end.value_or(keys_end_) ||
      SaturatingSum(std::max<int64_t>(header.max_timestamp_ms, 0),
                    options_.delete_retention_ms) > options_.now_ms)
    return true;
  ASSIGN_OR_RETURN(const record::Marker marker,
                   record::ReadMarker(header, {batch.bytes}));
  const auto known = options_.last_markers.find(marker.producer);
  if (known != options_.last_markers.end() && known->second == marker.number)
    return true;
  // A replica that has missed the marker must be copied again.
  tombstone_floor_ = std::max(tombstone_floor_, header.NextOffset());
  if (!marker.commit) expired_aborts_.insert(header.base_offset);
  return false;
}

absl::StatusOr<std::optional<record::BatchView>> CompactionFilter::Apply(
    const record::BatchView& batch, bool last) {
  const record::BatchHeader& header = batch.header;
  const bool needed =
      last || header.leader_epoch != epoch_.value_or(header.leader_epoch);
  epoch_ = header.leader_epoch;
  if (header.base_offset < keys_end_ && header.IsMarker()) {
    ASSIGN_OR_RETURN(const bool stays, ShouldKeepMarker(batch, needed));
    if (!stays) return std::nullopt;
  }
  if (header.base_offset >= keys_end_ || header.IsControl()) {
    counts_.records_kept += header.record_count;
    return batch;
  }
  std::optional<int64_t> horizon_ms;
  // If a batch was not learned completely, records that a tombstone deletes may
  // remain.
  if (header.NextOffset() <= keys_end_) {
    horizon_ms = SaturatingSum(options_.now_ms, options_.delete_retention_ms);
  }
  ASSIGN_OR_RETURN(const record::BatchFilter::Outcome outcome,
                   filter_.Apply(
                       batch,
                       [&](const record::RecordView& record) {
                         return ShouldKeep(record, header);
                       },
                       horizon_ms));
  counts_.records_kept += outcome.kept;
  counts_.records_removed += outcome.removed;
  if (outcome.kept == 0 && !needed &&
      !options_.remembered.contains(header.LastOffset())) {
    return std::nullopt;
  }
  if (header.InTransaction()) with_batches_.insert(header.producer_id);
  return record::BatchView{outcome.header, outcome.bytes};
}

}  // namespace barnabas::log
