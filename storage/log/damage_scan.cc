#include "storage/log/damage_scan.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/batch_scan.h"
#include "storage/log/batch_walk.h"
#include "storage/log/log_reader.h"

namespace barnabas::log {
namespace {

constexpr int64_t kDamageScanRunBytes = 4 * kMiB;
// Batches that the index does not lead to are searched for in so many bytes.
constexpr int64_t kSearchedBytesMax = kMiB;

// Whether the bytes [begin, end) are intact batches within `offsets`. A batch
// inside the value of a record does not end where the next stored one begins.
bool AreIntactBatches(const Segment& segment, int64_t begin, int64_t end,
                      OffsetRange offsets) {
  BatchScan scan(segment.file(), begin, end);
  while (scan.position() < end) {
    const auto batch = scan.Next().value_or(std::nullopt);
    if (!batch.has_value() || !offsets.Contains(batch->header.base_offset) ||
        batch->header.NextOffset() > offsets.end) {
      return false;
    }
    offsets.begin = batch->header.NextOffset();
  }
  return true;
}

}  // namespace

absl::StatusOr<std::optional<Offset>> ClaimedBegin(const DamagedSpan& span) {
  // The other fields of the header may be invalid.
  std::string bytes(record::kBatchHeaderBytes, '\0');
  const absl::StatusOr<size_t> got =
      span.segment->file()->ReadAt(span.position, bytes.size(), bytes.data());
  // The file is gone.
  if (CodeOf(got.status()) == ErrorCode::kCorruptRecord) return std::nullopt;
  RETURN_IF_ERROR(got.status());
  bytes.resize(*got);
  const auto header = record::BatchHeader::Parse(bytes);
  if (!header.has_value() || header->base_offset <= span.offsets.begin ||
      header->base_offset >= span.offsets.end) {
    return std::nullopt;
  }
  return header->base_offset;
}

DamageScan::DamageScan(const SegmentList& segments,
                       std::shared_ptr<const EpochHistory> epochs,
                       ReplacementBatches replacements)
    : epochs_(std::move(epochs)), replacements_(std::move(replacements)) {
  for (const std::shared_ptr<Segment>& segment : segments) {
    unread_.push_back(
        {segment, {0, segment->base()}, {segment->size(), segment->next()}});
  }
}

absl::Status DamageScan::Run() {
  Unread& part = unread_.front();
  const LogReader reader(
      {.segments = std::make_shared<SegmentList>(SegmentList{part.segment}),
       .start = part.segment->base(),
       .end = part.end.offset,
       .epochs = epochs_});
  ReadCursor cursor{part.begin.offset, part.segment->base(),
                    part.begin.position};
  std::vector<record::BatchHeader> headers;
  // The page cache may hide damage on the disk.
  ASSIGN_OR_RETURN(const CheckOutcome outcome,
                   reader.CheckBatches({.from = part.begin.offset,
                                        .bytes_max = kDamageScanRunBytes,
                                        .uncached = true,
                                        .headers = &headers},
                                       &cursor));
  for (const record::BatchHeader& header : headers) {
    replacements_.NoteIntact(header);
    epoch_ = header.leader_epoch;
    timestamp_ms_ = header.max_timestamp_ms;
  }
  part.begin = {part.begin.position + outcome.bytes, outcome.next_offset};
  if (!outcome.damage.ok()) {
    const std::optional<OffsetRange> range = OffsetRangeOf(outcome.damage);
    if (!range.has_value()) return outcome.damage;
    if (spans_.size() == kSpansMax) {
      return MakeError(
          ErrorCode::kLimitExceeded,
          absl::StrCat("the log has more than ", kSpansMax, " damaged parts"),
          "restore the whole data directory from a copy");
    }
    ASSIGN_OR_RETURN(const Place end, EndOfDamage(part, range->end));
    spans_.push_back({.segment = part.segment,
                      .offsets = {part.begin.offset, end.offset},
                      .position = part.begin.position,
                      .size = end.position - part.begin.position,
                      .epoch_before = epoch_,
                      .timestamp_before_ms = timestamp_ms_});
    ASSIGN_OR_RETURN(spans_.back().claimed_begin, ClaimedBegin(spans_.back()));
    part.begin = end;
  }
  if (part.begin.offset >= part.end.offset) unread_.pop_front();
  return absl::OkStatus();
}

absl::StatusOr<DamageScan::Place> DamageScan::EndOfDamage(const Unread& part,
                                                          Offset readable) {
  const Segment& segment = *part.segment;
  Place end = part.end;
  if (readable < end.offset) {
    ASSIGN_OR_RETURN(const int64_t position, segment.Locate(readable));
    if (position > part.begin.position) end = {position, readable};
  }
  // After a damaged header, readers continue only at the next index entry.
  std::string bytes(
      std::min(end.position - part.begin.position, kSearchedBytesMax), '\0');
  const absl::StatusOr<size_t> got =
      segment.file()->ReadAt(part.begin.position, bytes.size(), bytes.data());
  // The file is gone.
  if (CodeOf(got.status()) == ErrorCode::kCorruptRecord) return end;
  RETURN_IF_ERROR(got.status());
  bytes.resize(*got);
  const OffsetRange later{part.begin.offset.Next(), end.offset};
  for (size_t at = 1; at < bytes.size(); ++at) {
    const auto header =
        record::BatchHeader::Parse(std::string_view(bytes).substr(at));
    const int64_t position = part.begin.position + static_cast<int64_t>(at);
    if (header.has_value() && later.Contains(header->base_offset) &&
        FaultOf(*header).empty() &&
        AreIntactBatches(segment, position, end.position, later)) {
      return Place{position, header->base_offset};
    }
  }
  return end;
}

}  // namespace barnabas::log
