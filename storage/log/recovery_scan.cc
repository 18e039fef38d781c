#include "storage/log/recovery_scan.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/log/append_rules.h"
#include "storage/log/batch_walk.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/missing_segment.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {
namespace {

constexpr size_t kScanWindow = 256 * kKiB;
constexpr size_t kTailWindow = 64 * kKiB;

absl::Status Refuse(std::string_view path, int64_t position,
                    std::string_view why) {
  return MakeError(ErrorCode::kCorruptLog,
                   absl::StrCat(AsAbsl(path), " at position ", position, ": ",
                                AsAbsl(why), "; nothing was changed"),
                   "barnabas storage verify DIR");
}

// Converts errors of batches below the durable point to CORRUPT_LOG. Disk
// errors remain unchanged.
absl::Status AsCorruptLog(const absl::Status& status) {
  if (CodeOf(status) != ErrorCode::kCorruptRecord) return status;
  return MakeError(ErrorCode::kCorruptLog,
                   absl::StrCat(status.message(),
                                ", below the durable point; nothing was "
                                "changed"),
                   "barnabas storage verify DIR");
}

// Whether `step`, the next batch of `segment`, seems to have too high an offset
// or epoch. The batch after it tells this. Without one, a gap counts as wrong
// unless `may_end_with_gap`.
bool SeemsChanged(const Segment& segment, const BatchWalk::Step& step,
                  int64_t size, bool may_end_with_gap) {
  const bool gap = step.header.base_offset > segment.next();
  BatchWalk walk(segment.file().get(), step.End(), size, WalkDepth::kChecksums,
                 kTailWindow);
  const std::optional<BatchWalk::Step> after =
      walk.Next().value_or(std::nullopt);
  if (!after.has_value()) return gap && !may_end_with_gap;
  const record::BatchHeader& next = after->header;
  if (gap && next.base_offset < step.header.NextOffset()) return true;
  return next.base_offset == step.header.NextOffset() &&
         next.leader_epoch < step.header.leader_epoch;
}

}  // namespace

RecoveryScan::RecoveryScan(env::FileSystem* files, std::string directory,
                           int64_t index_interval_bytes, int64_t now_ms,
                           bool offset_gaps, bool compacts, bool opens_damaged)
    : files_(files),
      directory_(std::move(directory)),
      index_interval_bytes_(index_interval_bytes),
      now_ms_(now_ms),
      offset_gaps_(offset_gaps),
      opens_damaged_(opens_damaged),
      expects_gaps_(compacts) {}

absl::StatusOr<RecoveryPlan> RecoveryScan::Run() {
  ASSIGN_OR_RETURN(plan_.listing, ListLogFiles(files_, directory_));
  RETURN_IF_ERROR(ReadCheckpoints());
  RETURN_IF_ERROR(ChooseSegments());
  plan_.trusted_end = point_.end;
  const std::vector<Offset>& bases = plan_.listing.segments;
  size_t i = plan_.obsolete.size();
  for (; i < bases.size() && bases[i] < point_.segment_base; ++i) {
    RETURN_IF_ERROR(OpenTrusted(i));
  }
  if (i < bases.size()) {
    ASSIGN_OR_RETURN(std::shared_ptr<Segment> segment, Open(bases[i]));
    RETURN_IF_ERROR(OpenAtPoint(segment.get()));
    plan_.scanned.first = plan_.segments.size();
    plan_.scanned.position = point_.position;
    plan_.segments.push_back(std::move(segment));
  }
  RETURN_IF_ERROR(RestoreEpochs());
  if (i < bases.size()) RETURN_IF_ERROR(ScanFrom(i));
  plan_.epochs.TruncateStart(plan_.log_start);
  plan_.epochs.TruncateEnd(plan_.end());
  plan_.epochs_changed |=
      !stored_epochs_.has_value() || !(*stored_epochs_ == plan_.epochs);
  return std::move(plan_);
}

absl::StatusOr<std::shared_ptr<Segment>> RecoveryScan::Open(Offset base) const {
  return OpenSegment(files_, directory_, base, now_ms_);
}

absl::Status RecoveryScan::ReadCheckpoints() {
  ASSIGN_OR_RETURN(plan_.found_point,
                   DurablePointFile::Read(files_, directory_));
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   ReadSmallFile(files_, JoinPath(directory_, kEpochFileName)));
  if (text.has_value()) stored_epochs_ = EpochHistory::Parse(*text);
  plan_.compacted = files_->Exists(JoinPath(directory_, kCleanEndFileName));
  return absl::OkStatus();
}

absl::Status RecoveryScan::ChooseSegments() {
  ASSIGN_OR_RETURN(const std::optional<Offset> start,
                   ReadOffsetFile(files_, directory_, kLogStartFileName));
  const std::vector<Offset>& bases = plan_.listing.segments;
  plan_.log_start = start.value_or(Offset(0));
  if (const std::optional<MissingSegment> missing =
          FindMissingSegment(files_, directory_, plan_.listing, plan_.log_start,
                             plan_.found_point)) {
    return WithHint(Refuse(missing->path, 0, missing->why), missing->hint);
  }
  if (bases.empty()) {
    point_.end = point_.segment_base = plan_.log_start;
    return absl::OkStatus();
  }
  size_t first = 0;
  while (first + 1 < bases.size() && bases[first + 1] <= plan_.log_start) {
    plan_.obsolete.push_back(bases[first++]);
  }
  point_ = plan_.found_point.value_or(DurablePoint{});
  const bool found =
      std::binary_search(bases.begin() + static_cast<ptrdiff_t>(first),
                         bases.end(), point_.segment_base);
  if (!plan_.found_point || point_.end <= bases[first] ||
      (!found && point_.end <= plan_.log_start)) {
    // The point does not concern any existing data.
    point_ = DurablePoint{};
    point_.end = point_.segment_base = bases[first];
  } else if (!found) {
    return Refuse(
        JoinPath(directory_, FileName(point_.segment_base, kLogSuffix)), 0,
        absl::StrCat(
            "the file is missing, although the log is durable up to offset ",
            point_.end.value()));
  }
  return absl::OkStatus();
}

// Opens a segment that is completely below the point. Only its indexes and last
// batches are checked.
absl::Status RecoveryScan::OpenTrusted(size_t i) {
  const Offset base = plan_.listing.segments[i];
  const Offset next = plan_.listing.segments[i + 1];
  ASSIGN_OR_RETURN(std::shared_ptr<Segment> segment, Open(base));
  ASSIGN_OR_RETURN(const int64_t size, segment->file()->Size());
  segment->index().OpenSealed(TimeEntry{});
  segment->SetExtent(size, next);
  const absl::StatusOr<TimeEntry> max = CheckSealed(*segment, size, next);
  if (max.ok()) {
    segment->index().OpenSealed(*max);
    plan_.segments.push_back(std::move(segment));
    return absl::OkStatus();
  }
  segment->SetExtent(0, base);
  segment->index().Reset();
  ASSIGN_OR_RETURN(const bool intact, AdoptDurable(segment.get(), size, next));
  if (!intact) {
    // Only the stored index leads to the batches between damaged parts.
    segment->index().OpenSealed(segment->index().max());
    plan_.segments.push_back(std::move(segment));
    return absl::OkStatus();
  }
  if (segment->next() != next) {
    return Refuse(segment->file()->path(), size,
                  absl::StrCat("it ends at offset ", segment->next().value(),
                               ", the next segment begins at ", next.value()));
  }
  plan_.rebuilt.insert(plan_.segments.size());
  ++plan_.indexes_rebuilt;
  plan_.segments.push_back(std::move(segment));
  return absl::OkStatus();
}

absl::StatusOr<TimeEntry> RecoveryScan::CheckSealed(const Segment& segment,
                                                    int64_t size,
                                                    Offset next) const {
  const absl::Status mismatch =
      MakeError(ErrorCode::kCorruptLog, "the indexes do not fit the log");
  ASSIGN_OR_RETURN(const std::optional<OffsetEntry> last,
                   segment.index().FindOffset());
  ASSIGN_OR_RETURN(const std::optional<TimeEntry> max,
                   segment.index().FindTime());
  if (!max.has_value() || max->offset >= next) return mismatch;
  const int64_t from = last.has_value() ? last->position : 0;
  if (from >= size) return mismatch;
  BatchWalk walk(segment.file().get(), from, size, WalkDepth::kHeaders,
                 kTailWindow);
  bool first = last.has_value();
  Offset end = segment.base();
  int64_t largest = 0;
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<BatchWalk::Step> step, walk.Next());
    if (!step.has_value()) break;
    if (first && step->header.LastOffset() != last->offset) return mismatch;
    if (step->header.max_timestamp_ms > max->timestamp_ms) return mismatch;
    // Twice the interval, because counting starts again whenever a log is
    // opened.
    largest = std::max(largest, step->header.SizeBytes());
    if (step->position - from > 2 * index_interval_bytes_ + largest) {
      return mismatch;
    }
    first = false;
    end = step->header.NextOffset();
  }
  if (end != next) return mismatch;
  ASSIGN_OR_RETURN(const int64_t at, segment.Locate(max->offset));
  ASSIGN_OR_RETURN(const record::BatchHeader header, segment.HeaderAt(at));
  if (header.max_timestamp_ms != max->timestamp_ms ||
      header.LastOffset() != max->offset) {
    return mismatch;
  }
  return *max;
}

absl::StatusOr<bool> RecoveryScan::AdoptDurable(Segment* segment, int64_t size,
                                                Offset next) const {
  const absl::Status adopted = segment->AdoptUntil(size, index_interval_bytes_);
  if (!opens_damaged_ || CodeOf(adopted) != ErrorCode::kCorruptRecord)
    RETURN_IF_ERROR(AsCorruptLog(adopted));
  if (!opens_damaged_) return true;
  // Bytes after the last batch are removed when the segment is sealed.
  if (segment->next() == next &&
      (adopted.ok() || !segment->HeaderAt(segment->size()).ok())) {
    return true;
  }
  // A damaged offset may have reached the indexes.
  if (segment->next() >= next) segment->index().Reset();
  segment->SetExtent(size, next);
  return false;
}

absl::Status RecoveryScan::OpenAtPoint(Segment* segment) {
  ASSIGN_OR_RETURN(const int64_t size, segment->file()->Size());
  if (size < point_.position) {
    return Refuse(
        segment->file()->path(), size,
        absl::StrCat(
            "the file ends here, although it is durable up to position ",
            point_.position, ", offset ", point_.end.value()));
  }
  if (point_.position == 0) {
    segment->index().Reset();
    return absl::OkStatus();
  }
  if (segment->index().Load(point_.index).ok()) {
    RETURN_IF_ERROR(CheckTail(*segment));
    segment->SetExtent(point_.position, point_.end);
    return absl::OkStatus();
  }
  ++plan_.indexes_rebuilt;
  segment->index().Reset();
  RETURN_IF_ERROR(AdoptDurable(segment, point_.position, point_.end).status());
  if (segment->next() != point_.end) {
    return Refuse(segment->file()->path(), point_.position,
                  absl::StrCat("expected offset ", segment->next().value(),
                               " here, not ", point_.end.value()));
  }
  // The index needed only headers. The next start checks the complete last
  // batches with this index, and must not be the first to find damage.
  return CheckTail(*segment);
}

// Checks that the batches between the last index entry and the point are valid
// and end at the point.
absl::Status RecoveryScan::CheckTail(const Segment& segment) const {
  if (opens_damaged_) return absl::OkStatus();
  const absl::StatusOr<std::optional<OffsetEntry>> last =
      segment.index().FindOffset();
  int64_t from = last.ok() && last->has_value() ? (*last)->position : 0;
  Offset end = segment.base();
  // Trimming is the way to give up damaged records, so those below the log
  // start need no valid checksum.
  BatchWalk trimmed(segment.file().get(), from, point_.position,
                    WalkDepth::kHeaders, kTailWindow);
  while (segment.base() < plan_.log_start) {
    const std::optional<BatchWalk::Step> step =
        trimmed.Next().value_or(std::nullopt);
    if (!step.has_value() || step->header.NextOffset() > plan_.log_start) break;
    from = step->End();
    end = step->header.NextOffset();
  }
  BatchWalk walk(segment.file().get(), from, point_.position,
                 WalkDepth::kChecksums, kTailWindow);
  while (true) {
    const absl::StatusOr<std::optional<BatchWalk::Step>> step = walk.Next();
    RETURN_IF_ERROR(AsCorruptLog(step.status()));
    if (!step->has_value()) break;
    end = (*step)->header.NextOffset();
  }
  if (end == point_.end) return absl::OkStatus();
  return Refuse(segment.file()->path(), point_.position,
                absl::StrCat("expected offset ", end.value(), " here, not ",
                             point_.end.value()));
}

absl::Status RecoveryScan::ScanFrom(size_t i) {
  const std::vector<Offset>& bases = plan_.listing.segments;
  while (true) {
    Segment* const segment = plan_.segments.back().get();
    ASSIGN_OR_RETURN(const bool undamaged, ScanSegment(segment));
    if (++i == bases.size()) return absl::OkStatus();
    if (undamaged && bases[i] == segment->next()) {
      ASSIGN_OR_RETURN(std::shared_ptr<Segment> following, Open(bases[i]));
      following->index().Reset();
      plan_.segments.push_back(std::move(following));
      continue;
    }
    if (undamaged) {
      plan_.cut_reason = absl::StrCat(
          segment->file()->path(), " ends at offset ", segment->next().value(),
          ", the next segment begins at ", bases[i].value());
    }
    plan_.beyond.assign(bases.begin() + static_cast<ptrdiff_t>(i), bases.end());
    return absl::OkStatus();
  }
}

absl::StatusOr<bool> RecoveryScan::ScanSegment(Segment* segment) {
  ASSIGN_OR_RETURN(const int64_t size, segment->file()->Size());
  plan_.scanned.bytes += size - segment->size();
  BatchWalk walk(segment->file().get(), segment->size(), size,
                 WalkDepth::kChecksums, kScanWindow);
  while (true) {
    const absl::StatusOr<std::optional<BatchWalk::Step>> step = walk.Next();
    if (!step.ok() && CodeOf(step.status()) != ErrorCode::kCorruptRecord) {
      return step.status();
    }
    if (!step.ok()) {
      plan_.cut_reason = std::string(AsStd(step.status().message()));
      break;
    }
    if (!step->has_value()) return true;
    const record::BatchHeader& header = (*step)->header;
    // Without a point, compacted segments are also scanned.
    const bool gaps =
        offset_gaps_ || (plan_.compacted && !plan_.found_point.has_value());
    const bool follows =
        FollowsOffset(header, segment->base(), segment->next(), gaps);
    if (!follows || header.leader_epoch < plan_.epochs.last()) {
      plan_.cut_reason = absl::StrCat(
          segment->file()->path(), " at position ", (*step)->position,
          ": a batch of offset ", header.base_offset.value(), " and epoch ",
          header.leader_epoch.value(), " does not follow offset ",
          segment->next().value(), " and epoch ", plan_.epochs.last().value());
      break;
    }
    // No checksum covers epoch and offset. With too high a value, this log
    // would win an election against longer logs.
    const bool gap = header.base_offset > segment->next();
    const bool may_end_with_gap =
        expects_gaps_ || plan_.compacted ||
        header.NextOffset() <= plan_.listing.segments.back();
    if ((gap || header.leader_epoch > plan_.epochs.last()) &&
        SeemsChanged(*segment, **step, size, may_end_with_gap)) {
      plan_.cut_reason = absl::StrCat(
          segment->file()->path(), " at position ", (*step)->position,
          ": a batch of offset ", header.base_offset.value(), " and epoch ",
          header.leader_epoch.value(), " does not fit between its neighbours");
      break;
    }
    expects_gaps_ |= gap;
    segment->Adopt(header, index_interval_bytes_);
    plan_.epochs.Assign(header.leader_epoch, header.base_offset);
  }
  plan_.cut_file_bytes = size;
  return false;
}

absl::StatusOr<record::BatchHeader> RecoveryScan::HeaderOf(
    Offset offset) const {
  const Segment& segment = *plan_.segments[FindSegment(plan_.segments, offset)];
  ASSIGN_OR_RETURN(const int64_t position, segment.Locate(offset));
  return segment.HeaderAt(position);
}

absl::StatusOr<bool> RecoveryScan::EpochsMatch(
    const EpochHistory& history) const {
  // Compare the history with the batches below the point.
  for (size_t i = 0; i < history.entries().size(); ++i) {
    const EpochHistory::Entry& entry = history.entries()[i];
    if (entry.start < plan_.segments.front()->base()) return false;
    ASSIGN_OR_RETURN(const record::BatchHeader header, HeaderOf(entry.start));
    // Compaction may have removed all batches of an epoch; then one of a later
    // epoch follows.
    const bool left = header.base_offset <= entry.start;
    if (left ? header.leader_epoch != entry.epoch
             : header.leader_epoch < entry.epoch) {
      return false;
    }
    if (entry.start <= plan_.log_start) continue;
    // The previous batch must have the previous epoch, so that none is missing.
    ASSIGN_OR_RETURN(const record::BatchHeader before,
                     HeaderOf(entry.start.Plus(-1)));
    if (before.base_offset >= entry.start) continue;
    const LeaderEpoch expected =
        i == 0 ? kNoLeaderEpoch : history.entries()[i - 1].epoch;
    if (before.leader_epoch != expected) return false;
  }
  ASSIGN_OR_RETURN(const record::BatchHeader last,
                   HeaderOf(point_.end.Plus(-1)));
  return last.leader_epoch == history.last();
}

absl::Status RecoveryScan::RestoreEpochs() {
  const bool any_below = !plan_.segments.empty() &&
                         point_.end > plan_.segments.front()->base() &&
                         point_.end > plan_.log_start;
  if (!any_below) return absl::OkStatus();
  EpochHistory stored = stored_epochs_.value_or(EpochHistory());
  stored.TruncateEnd(point_.end);
  stored.TruncateStart(plan_.log_start);
  if (stored_epochs_.has_value()) {
    absl::StatusOr<bool> match = EpochsMatch(stored);
    // A damaged header hides batches, so only the file knows their epochs.
    if (opens_damaged_ && CodeOf(match.status()) == ErrorCode::kCorruptRecord)
      match = true;
    RETURN_IF_ERROR(AsCorruptLog(match.status()));
    if (*match) {
      plan_.epochs = std::move(stored);
      return absl::OkStatus();
    }
  }
  int64_t differing_bits = 0;
  bool may_be_outdated = false;
  RETURN_IF_ERROR(AsCorruptLog(WalkHeaders(
      plan_.segments, plan_.log_start, [&](const record::BatchHeader& header) {
        plan_.epochs.Assign(header.leader_epoch, header.base_offset);
        const LeaderEpoch epoch =
            stored.EpochAt(header.LastOffset()).value_or(kNoLeaderEpoch);
        differing_bits += std::popcount(
            static_cast<uint32_t>(epoch.value() ^ header.leader_epoch.value()));
        may_be_outdated = header.leader_epoch > stored.last();
      })));
  // No checksum covers the epoch of a batch. If a single bit differs from the
  // history, that batch is damaged, and reads can tell this only with the
  // history.
  if (differing_bits == 1 && !may_be_outdated) plan_.epochs = std::move(stored);
  plan_.epochs.TruncateStart(plan_.log_start);
  // The next start looks these batches up, and must not be the first to find
  // damage there.
  return AsCorruptLog(EpochsMatch(plan_.epochs).status());
}

}  // namespace barnabas::log
