#include "storage/log/log_reader.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/log/batch_scan.h"
#include "storage/log/batch_walk.h"
#include "storage/record/batch_reader.h"
#include "storage/record/record.h"

namespace barnabas::log {
namespace {

using TimeMatch = PartitionLog::TimeMatch;

constexpr size_t kReadWindow = 64 * kKiB;

// Headers checked before a read, to avoid reading a batch that does not fit. In
// a read of more batches than this, a part of one additional batch is
// insignificant.
constexpr int kHeadersAhead = 16;

absl::Status Damaged(const Segment& segment, int64_t position,
                     std::string_view why) {
  return MakeError(ErrorCode::kCorruptRecord,
                   absl::StrCat(segment.file()->path(), " at position ",
                                position, ": ", AsAbsl(why)),
                   "barnabas storage verify DIR");
}

// Adds to an error of a walk the offset at which a check finds the damage.
absl::Status NearOffset(const absl::Status& status, Offset offset) {
  if (CodeOf(status) != ErrorCode::kCorruptRecord) return status;
  return WithOffsetRange(status, {offset, offset.Next()});
}

// Describes the damage `why` that was found at `offset`.
absl::Status Unreadable(const Segment& segment, Offset offset,
                        std::optional<int64_t> position,
                        const absl::Status& why) {
  if (CodeOf(why) != ErrorCode::kCorruptRecord) {
    return WithContext(
        why, absl::StrCat("offset ", offset.value(), " cannot be read"));
  }
  const Offset end = segment.ResumeAfter(offset, position);
  return WithOffsetRange(
      WithContext(why, absl::StrCat("offsets ", offset.value(), " to ",
                                    end.value() - 1, " are damaged")),
      {offset, end});
}

// The search for `offset` reads the segment. A fast disk can complete even a
// read that does not wait, so only a probe before it shows the miss.
void DistrustUnlessCached(const Segment& segment, Offset offset) {
  const std::optional<OffsetEntry> hint =
      segment.index().FindOffset(offset).value_or(std::nullopt);
  if (!segment.file()->IsCached(hint.has_value() ? hint->position : 0, 1))
    segment.trusted().Clear();
}

}  // namespace

absl::Status OutOfRange(Offset offset, const PartitionLog::Facts& facts) {
  return WithOffsetRange(
      MakeError(ErrorCode::kOffsetOutOfRange,
                absl::StrCat("offset ", offset.value(), " is not in [",
                             facts.log_start.value(), ", ",
                             facts.log_end.value(), "]"),
                "use an offset in this range"),
      OffsetRange{facts.log_start, facts.log_end});
}

ReadOutcome IntactPart(const ReadOutcome& read, Offset from) {
  ReadOutcome intact{{}, from};
  record::BatchReader batches(read.bytes);
  while (true) {
    const std::optional<record::BatchView> batch =
        batches.Next().value_or(std::nullopt);
    if (!batch.has_value() ||
        record::BatchCrc({&batch->bytes, 1}) != batch->header.crc)
      return intact;
    intact = {read.bytes.substr(0, intact.bytes.size() + batch->bytes.size()),
              batch->header.NextOffset()};
  }
}

absl::StatusOr<Offset> LogReader::ReadableEnd(const PartitionLog::Facts& facts,
                                              Offset from,
                                              std::string_view directory) {
  if (from < facts.log_start || from > facts.log_end) {
    return OutOfRange(from, facts);
  }
  // Data that is not durable in a failed log may already be lost (S6).
  const Offset end = facts.failed ? facts.durable_end : facts.log_end;
  if (from <= end) return end;
  return MakeError(
      ErrorCode::kStorageError,
      absl::StrCat(AsAbsl(directory), " failed; it is readable up to offset ",
                   end.value()),
      "check the disk, then restart this node");
}

absl::StatusOr<ReadOutcome> LogReader::ReadBatches(
    Offset from, Offset end, int64_t bytes_max, ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) const {
  end = std::min(end, snapshot_.end);
  if (from >= end) return ReadOutcome{{}, from};
  ASSIGN_OR_RETURN(const Place place, PlaceOf(from, cursor));
  ASSIGN_OR_RETURN(const Filled filled,
                   Fill(place, from, end, bytes_max, allocate));
  Advance(place, std::ssize(filled.bytes), filled.next, cursor);
  return ReadOutcome{filled.bytes, filled.next};
}

absl::StatusOr<RangeOutcome> LogReader::ReadRange(
    Offset from, Offset end, const RangeLimits& limits, ReadCursor* cursor,
    absl::FunctionRef<char*(size_t)> allocate) const {
  end = std::min(end, snapshot_.end);
  if (from >= end) return RangeOutcome{{{}, from}};
  const SegmentList& segments = *snapshot_.segments;
  if (cursor == nullptr || cursor->next != from || !PlaceAt(*cursor))
    DistrustUnlessCached(*segments[FindSegment(segments, from)], from);
  ASSIGN_OR_RETURN(const Place place, PlaceOf(from, cursor));
  const Segment& segment = *place.segment;
  const int64_t begin = place.position;
  const BufferedFile& file = *segment.file();
  const int64_t probed = std::min(segment.size() - begin, limits.bytes_max);
  if (segment.size() - begin >= limits.range_bytes_min &&
      file.IsWritten(begin + probed) &&
      segment.trusted().Contains(begin, begin + 1) &&
      file.IsCached(begin, probed)) {
    // After an error, the read below describes it.
    const absl::StatusOr<Segment::Extent> extent =
        segment.ExtentFrom(begin, end, limits.bytes_max);
    const int64_t size = extent.ok() ? extent->size - begin : 0;
    segment.trusted().NoteCacheMisses(file.cache_misses());
    if (size >= limits.range_bytes_min && file.IsWritten(begin + size) &&
        segment.trusted().Contains(begin, begin + size) &&
        (size <= probed || file.IsCached(begin, size))) {
      Advance(place, size, extent->next, cursor);
      return RangeOutcome{{{}, extent->next},
                          FileRange{segment.file(), begin, size, nullptr}};
    }
  }
  ASSIGN_OR_RETURN(
      const Filled filled,
      Fill(place, from, end,
           std::min(limits.bytes_max, limits.copied_bytes_max), allocate));
  const ReadOutcome intact = IntactPart({filled.bytes, filled.next}, from);
  const int64_t size = std::ssize(intact.bytes);
  if (size < std::ssize(filled.bytes)) {
    segment.trusted().Clear();
    if (size == 0)
      return Damaged(segment, begin, "the checksum of the batch is wrong");
  }
  segment.trusted().NoteCacheMisses(file.cache_misses());
  segment.trusted().AddChecked(begin, begin + size);
  Advance(place, size, intact.next_offset, cursor);
  return RangeOutcome{intact};
}

void LogReader::Advance(const Place& place, int64_t size, Offset next,
                        ReadCursor* cursor) const {
  // Without a result, the reader's offset may be inside of the batch.
  if (cursor == nullptr || size == 0) return;
  *cursor = ReadCursor{next, place.segment->base(), place.position + size,
                       snapshot_.era};
}

absl::StatusOr<LogReader::Place> LogReader::PlaceOf(
    Offset from, const ReadCursor* cursor) const {
  if (cursor != nullptr && cursor->next == from) {
    if (const std::optional<Place> place = PlaceAt(*cursor)) return *place;
  }
  const SegmentList& segments = *snapshot_.segments;
  const size_t i = FindSegment(segments, from);
  ASSIGN_OR_RETURN(const int64_t position, segments[i]->Locate(from));
  if (position == segments[i]->size() && i + 1 < segments.size()) {
    return Place{segments[i + 1].get(), 0};
  }
  return Place{segments[i].get(), position};
}

std::optional<LogReader::Place> LogReader::PlaceAt(
    const ReadCursor& cursor) const {
  const SegmentList& segments = *snapshot_.segments;
  if (cursor.era != snapshot_.era) return std::nullopt;
  const size_t i = FindSegment(segments, cursor.segment_base);
  if (segments[i]->base() != cursor.segment_base ||
      cursor.position > segments[i]->size()) {
    return std::nullopt;
  }
  if (cursor.position == segments[i]->size() && i + 1 < segments.size()) {
    return Place{segments[i + 1].get(), 0, true};
  }
  return Place{segments[i].get(), cursor.position, true};
}

std::string_view LogReader::FaultOfOffsets(const Place& place,
                                           const record::BatchHeader& header,
                                           Offset next,
                                           std::string_view after) const {
  const Segment& segment = *place.segment;
  if (header.base_offset >= segment.next() ||
      header.NextOffset() > segment.next()) {
    return "its offsets are beyond the end of the segment";
  }
  if ((place.follows ? header.base_offset : header.LastOffset()) < next) {
    return "its offsets do not follow those of the previous batch";
  }
  const int64_t end = place.position + header.SizeBytes();
  if (header.base_offset <= next || end >= segment.size()) return "";
  // A gap comes from compaction, unless the next batch has the same offsets.
  std::optional<record::BatchHeader> following =
      record::BatchHeader::Parse(after);
  if (!following.has_value()) {
    const absl::StatusOr<record::BatchHeader> read = segment.HeaderAt(end);
    if (read.ok()) following = *read;
  }
  const bool overlaps = following.has_value() && FaultOf(*following).empty() &&
                        following->base_offset < header.NextOffset();
  return overlaps ? "its offsets overlap those of the next batch" : "";
}

std::string_view LogReader::FaultOfEpoch(
    const record::BatchHeader& header) const {
  const std::optional<LeaderEpoch> epoch =
      snapshot_.epochs->EpochAt(header.LastOffset());
  // The history does not cover batches that were appended after the snapshot.
  if (header.base_offset >= snapshot_.end ||
      epoch.value_or(header.leader_epoch) == header.leader_epoch) {
    return "";
  }
  return "its leader epoch is not the one in which it was written";
}

absl::StatusOr<CheckOutcome> LogReader::CheckBatches(
    const CheckRequest& request, ReadCursor* cursor) const {
  const SegmentList& segments = *snapshot_.segments;
  CheckOutcome outcome;
  Offset& next = outcome.next_offset;
  next = std::max(request.from, snapshot_.start);
  int64_t batches = 0;
  while (next < snapshot_.end && batches < request.batches_max &&
         (batches == 0 || outcome.bytes < request.bytes_max)) {
    const Segment& segment = *segments[FindSegment(segments, next)];
    std::optional<Place> place;
    if (next == segment.base()) {
      place = Place{&segment, 0, true};
    } else if (cursor != nullptr && cursor->next == next) {
      place = PlaceAt(*cursor);
    }
    if (!place.has_value() || place->segment != &segment) {
      const absl::StatusOr<int64_t> position = segment.Locate(next);
      if (!position.ok()) {
        outcome.damage =
            Unreadable(segment, next, std::nullopt, position.status());
        break;
      }
      place = Place{&segment, *position};
    }
    const int64_t begin = place->position;
    const absl::Status checked =
        CheckSegment(request, &*place, &batches, &outcome);
    if (!checked.ok()) {
      segment.trusted().Clear();
      outcome.damage = Unreadable(segment, next, place->position, checked);
      break;
    }
    segment.trusted().AddChecked(begin, place->position);
    if (cursor != nullptr) {
      *cursor =
          ReadCursor{next, segment.base(), place->position, snapshot_.era};
    }
  }
  return outcome;
}

absl::Status LogReader::CheckSegment(const CheckRequest& request, Place* place,
                                     int64_t* batches,
                                     CheckOutcome* outcome) const {
  const Segment& segment = *place->segment;
  const Offset end = std::min(segment.next(), snapshot_.end);
  const int64_t chunk = std::clamp<int64_t>(request.bytes_max - outcome->bytes,
                                            4 * kKiB, BatchScan::kChunk);
  BatchScan scan(segment.file(), place->position, segment.size(),
                 static_cast<size_t>(chunk), request.uncached);
  do {
    ASSIGN_OR_RETURN(const std::optional<record::BatchView> batch, scan.Next());
    if (!batch.has_value()) {
      return Damaged(segment, place->position, "the segment ends too early");
    }
    const record::BatchHeader& header = batch->header;
    std::string_view fault =
        FaultOfOffsets(*place, header, outcome->next_offset, {});
    if (fault.empty()) fault = FaultOfEpoch(header);
    if (!fault.empty()) return Damaged(segment, place->position, fault);
    *place = Place{&segment, scan.position(), true};
    outcome->next_offset = header.NextOffset();
    outcome->bytes += header.SizeBytes();
    ++*batches;
    if (request.headers != nullptr) request.headers->push_back(header);
    if (request.inspect != nullptr && !request.inspect(*batch))
      *batches = request.batches_max;
  } while (outcome->next_offset < end && outcome->bytes < request.bytes_max &&
           *batches < request.batches_max);
  return absl::OkStatus();
}

absl::StatusOr<int64_t> LogReader::WholeBatches(const Segment& segment,
                                                int64_t position,
                                                int64_t wanted,
                                                Offset end) const {
  const int64_t available = segment.size() - position;
  int64_t whole = 0;
  for (int i = 0; i < kHeadersAhead && whole < wanted; ++i) {
    char head[record::kBatchHeaderBytes];
    ASSIGN_OR_RETURN(
        const size_t got,
        segment.file()->ReadAt(position + whole, sizeof(head), head));
    const std::optional<record::BatchHeader> header =
        record::BatchHeader::Parse(std::string_view(head, got));
    // The reader of the data handles damage.
    if (!header.has_value() || !FaultOf(*header).empty() ||
        header->NextOffset() > segment.next()) {
      break;
    }
    const int64_t with = whole + header->SizeBytes();
    if (with > available) break;
    if (header->NextOffset() > end || (whole > 0 && with > wanted)) {
      return whole;
    }
    whole = with;
  }
  return std::min(std::max(whole, wanted), available);
}

absl::StatusOr<LogReader::Filled> LogReader::Fill(
    const Place& place, Offset from, Offset end, int64_t bytes_max,
    absl::FunctionRef<char*(size_t)> allocate) const {
  const Segment& segment = *place.segment;
  const int64_t available = segment.size() - place.position;
  int64_t wanted = std::min(std::max<int64_t>(bytes_max, 1), available);
  if (wanted < available) {
    ASSIGN_OR_RETURN(wanted,
                     WholeBatches(segment, place.position, wanted, end));
    if (wanted == 0) return Filled{{}, from};
  }
  if (wanted <= 0)
    return Damaged(segment, place.position, "there is no batch here");
  char* const buffer = allocate(static_cast<size_t>(wanted));
  ASSIGN_OR_RETURN(const size_t got,
                   segment.file()->ReadAt(place.position,
                                          static_cast<size_t>(wanted), buffer));
  const std::string_view bytes(buffer, got);
  size_t used = 0;
  Offset next = from;
  std::optional<LeaderEpoch> epoch;
  std::string_view fault = "the batch is incomplete";
  while (const std::optional<record::BatchHeader> header =
             record::BatchHeader::Parse(bytes.substr(used))) {
    fault = FaultOf(*header);
    const size_t after = used + static_cast<size_t>(header->SizeBytes());
    if (fault.empty()) {
      fault = FaultOfOffsets(
          Place{&segment, place.position + static_cast<int64_t>(used),
                place.follows || used > 0},
          *header, next, bytes.substr(std::min(after, got)));
    }
    if (fault.empty() && after > got) fault = "the batch is incomplete";
    if (fault.empty() && epoch != header->leader_epoch) {
      fault = FaultOfEpoch(*header);
    }
    if (!fault.empty()) break;
    if (header->NextOffset() > end) return Filled{bytes.substr(0, used), next};
    used = after;
    next = header->NextOffset();
    epoch = header->leader_epoch;
  }
  if (used == 0) {
    return Damaged(segment, place.position,
                   absl::StrCat("there is no complete batch with offset ",
                                from.value(), " here: ", AsAbsl(fault)));
  }
  return Filled{bytes.substr(0, used), next};
}

absl::StatusOr<bool> LogReader::MayHaveRecords() const {
  constexpr int kBatchesMax = 10'000;
  ReadCursor cursor;
  Offset next = snapshot_.start;
  for (int i = 0; i < kBatchesMax && next < snapshot_.end; ++i) {
    ASSIGN_OR_RETURN(const Place place,
                     PlaceOf(next, i == 0 ? nullptr : &cursor));
    ASSIGN_OR_RETURN(const record::BatchHeader header,
                     place.segment->HeaderAt(place.position));
    if (header.base_offset >= snapshot_.end) return false;
    const bool aborted = snapshot_.aborted != nullptr &&
                         AbortedBatches(snapshot_.aborted->Overlapping(
                                            {next, header.NextOffset()}))
                             .Contains(header);
    if (header.record_count > 0 && !header.IsControl() && !aborted) {
      if (header.base_offset >= next ||
          header.record_count > header.last_offset_delta)
        return true;
      // Compaction may have removed the rest of the batch.
      ASSIGN_OR_RETURN(const std::optional<TimeMatch> first,
                       PickRecord(*place.segment, header, place.position,
                                  Pick::kFirstAtOrAfter, INT64_MIN));
      if (first.has_value()) return true;
    }
    next = header.NextOffset();
    Advance(place, header.SizeBytes(), next, &cursor);
  }
  return next < snapshot_.end;
}

absl::StatusOr<std::optional<TimeMatch>> LogReader::FindTime(
    int64_t timestamp_ms) const {
  for (const auto& segment : *snapshot_.segments) {
    if (segment->next() <= snapshot_.start ||
        segment->index().max().timestamp_ms < timestamp_ms) {
      continue;
    }
    ASSIGN_OR_RETURN(const std::optional<TimeMatch> match,
                     FindTimeIn(*segment, timestamp_ms));
    if (match.has_value()) return match;
  }
  return std::nullopt;
}

absl::StatusOr<std::optional<TimeMatch>> LogReader::FindTimeIn(
    const Segment& segment, int64_t timestamp_ms) const {
  int64_t position = 0;
  const absl::StatusOr<std::optional<TimeEntry>> hint =
      segment.index().FindTime(timestamp_ms);
  if (hint.ok() && hint->has_value()) {
    ASSIGN_OR_RETURN(const int64_t at, segment.Locate((*hint)->offset));
    // The index has no checksum, so compare its entry with the batch.
    if (at < segment.size()) {
      ASSIGN_OR_RETURN(const record::BatchHeader header, segment.HeaderAt(at));
      if (header.LastOffset() == (*hint)->offset &&
          header.max_timestamp_ms == (*hint)->timestamp_ms) {
        position = at;
      }
    }
  }
  BatchWalk walk(segment.file().get(), position, segment.size(),
                 WalkDepth::kHeaders, kReadWindow);
  Offset next = segment.base();
  while (true) {
    const absl::StatusOr<std::optional<BatchWalk::Step>> walked = walk.Next();
    RETURN_IF_ERROR(NearOffset(walked.status(), next));
    const std::optional<BatchWalk::Step>& step = *walked;
    if (!step.has_value() || step->header.base_offset >= snapshot_.end) {
      return std::nullopt;
    }
    next = step->header.NextOffset();
    if (step->header.max_timestamp_ms < timestamp_ms ||
        step->header.LastOffset() < snapshot_.start) {
      continue;
    }
    ASSIGN_OR_RETURN(const std::optional<TimeMatch> match,
                     PickRecord(segment, step->header, step->position,
                                Pick::kFirstAtOrAfter, timestamp_ms));
    if (match.has_value()) return match;
  }
}

absl::StatusOr<std::optional<TimeMatch>> LogReader::FindTime(
    LargestTime) const {
  std::optional<TimeMatch> best;
  for (const auto& segment : *snapshot_.segments) {
    if (segment->next() <= snapshot_.start) continue;
    const int64_t max = segment->index().max().timestamp_ms;
    if (max < 0 || (best.has_value() && max <= best->timestamp_ms)) continue;
    ASSIGN_OR_RETURN(const std::optional<TimeMatch> match, FindMaxIn(*segment));
    if (match.has_value() &&
        (!best.has_value() || match->timestamp_ms > best->timestamp_ms)) {
      best = match;
    }
  }
  return best;
}

absl::StatusOr<std::optional<TimeMatch>> LogReader::FindMaxIn(
    const Segment& segment) const {
  const TimeEntry max = segment.index().max();
  if (max.offset >= snapshot_.start) {
    // The batch in the index entry, if the reader may see all of it.
    ASSIGN_OR_RETURN(const int64_t at, segment.Locate(max.offset));
    if (at < segment.size()) {
      ASSIGN_OR_RETURN(const record::BatchHeader header, segment.HeaderAt(at));
      if (header.base_offset >= snapshot_.start &&
          header.max_timestamp_ms == max.timestamp_ms) {
        ASSIGN_OR_RETURN(const std::optional<TimeMatch> match,
                         PickRecord(segment, header, at, Pick::kLargest, 0));
        // A batch whose records were all removed by compaction still has a
        // time.
        if (match.has_value() && match->timestamp_ms == max.timestamp_ms) {
          return match;
        }
      }
    }
  }
  ASSIGN_OR_RETURN(const int64_t from, segment.Locate(snapshot_.start));
  BatchWalk walk(segment.file().get(), from, segment.size(),
                 WalkDepth::kHeaders, kReadWindow);
  std::optional<TimeMatch> best;
  Offset next = segment.base();
  while (true) {
    const absl::StatusOr<std::optional<BatchWalk::Step>> walked = walk.Next();
    RETURN_IF_ERROR(NearOffset(walked.status(), next));
    const std::optional<BatchWalk::Step>& step = *walked;
    if (!step.has_value()) return best;
    next = step->header.NextOffset();
    if (best.has_value() &&
        step->header.max_timestamp_ms <= best->timestamp_ms) {
      continue;
    }
    ASSIGN_OR_RETURN(
        const std::optional<TimeMatch> match,
        PickRecord(segment, step->header, step->position, Pick::kLargest, 0));
    if (match.has_value() &&
        (!best.has_value() || match->timestamp_ms > best->timestamp_ms)) {
      best = match;
    }
  }
}

absl::StatusOr<std::optional<TimeMatch>> LogReader::PickRecord(
    const Segment& segment, const record::BatchHeader& header, int64_t position,
    Pick pick, int64_t timestamp_ms) const {
  std::string bytes(static_cast<size_t>(header.SizeBytes()), '\0');
  ASSIGN_OR_RETURN(const size_t got, segment.file()->ReadAt(
                                         position, bytes.size(), bytes.data()));
  if (got != bytes.size()) {
    return NearOffset(Damaged(segment, position, "the batch is incomplete"),
                      header.base_offset);
  }
  record::RecordReader reader;
  RETURN_IF_ERROR(reader.Open(record::BatchView{header, bytes}, true));
  std::optional<TimeMatch> best;
  record::RecordView record;
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(&record));
    if (!more) return best;
    if (record.offset < snapshot_.start) continue;
    if (record.offset >= snapshot_.end) return best;
    const TimeMatch match{record.offset, record.timestamp_ms,
                          header.leader_epoch};
    switch (pick) {
      case Pick::kFirstAtOrAfter:
        if (record.timestamp_ms >= timestamp_ms) return match;
        break;
      case Pick::kLargest:
        if (record.timestamp_ms >= 0 &&
            (!best || record.timestamp_ms > best->timestamp_ms)) {
          best = match;
        }
        break;
    }
  }
}

}  // namespace barnabas::log
