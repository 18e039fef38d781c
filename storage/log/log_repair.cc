// The part of SegmentedLog that repairs damaged batches.
#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/batch_copy.h"
#include "storage/log/compaction_pass.h"
#include "storage/log/damage_scan.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/guessed_end.h"
#include "storage/log/segmented_log.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {
namespace {

absl::Status CopyDoesNotFit(const DamagedSpan& span) {
  return MakeError(ErrorCode::kInvalidRecord,
                   absl::StrCat("the batches are not those that ",
                                span.segment->file()->path(),
                                " had at position ", span.position,
                                ": they have another size or epoch, or are "
                                "compacted differently"),
                   "use the copy of another replica");
}

absl::Status OutcomeIsUnknown(Offset offset) {
  return MakeError(ErrorCode::kInvalidRecord,
                   absl::StrCat("the damage may have hidden the outcome of a "
                                "transaction at offset ",
                                offset.value()),
                   "let a replica with an intact log lead");
}

// Whether `stored` is a damaged form of `batch`: it has its first bytes, with
// offset, length and checksum, or its offset and all that the checksum covers.
bool IsDamagedFormOf(std::string_view stored, std::string_view batch) {
  constexpr size_t kOffsetBytes = 8;
  constexpr size_t kBody = record::kCrcBegin;
  return stored.starts_with(batch.substr(0, kBody)) ||
         (stored.starts_with(batch.substr(0, kOffsetBytes)) &&
          stored.ends_with(batch.substr(kBody)));
}

// Returns those of `batches` that are still recognised one after another at the
// beginning of `span`.
absl::StatusOr<std::string> SameBatches(const DamagedSpan& span,
                                        std::string_view batches) {
  std::string same;
  record::BatchReader reader(batches);
  while (std::ssize(same) < span.size) {
    ASSIGN_OR_RETURN(const std::optional<record::BatchView> batch,
                     reader.Next());
    if (!batch.has_value()) break;
    std::string stored(batch->bytes.size(), '\0');
    const absl::StatusOr<size_t> got = span.segment->file()->ReadAt(
        span.position + std::ssize(same), stored.size(), stored.data());
    // The file is gone.
    if (CodeOf(got.status()) == ErrorCode::kCorruptRecord) break;
    RETURN_IF_ERROR(got.status());
    if (IsDamagedFormOf(stored, batch->bytes)) same.append(batch->bytes);
  }
  return same;
}

}  // namespace

std::unique_ptr<DamageScan> SegmentedLog::StartDamageScan() const {
  const SegmentList segments = Segments();
  return std::make_unique<DamageScan>(
      segments, published_.WholeSnapshot().epochs,
      ReplacementBatches(producers_.Entries(),
                         published_.aborted()->EndedIn(
                             {segments.front()->base(), facts().log_end})));
}

absl::StatusOr<DamagedSpan> SegmentedLog::RestoreBatches(
    const DamagedSpan& span, const BatchCopy& copy) {
  RETURN_IF_ERROR(shut_);
  const SegmentList segments = Segments();
  if (std::count(segments.begin(), segments.end(), span.segment) == 0)
    return CopyDoesNotFit(span);
  const bool gaps = config_.compaction.enabled;
  // A copy that is less compacted has further batches between these.
  ASSIGN_OR_RETURN(const std::string same,
                   gaps ? SameBatches(span, copy.batches) : std::string());
  const bool is_same = !same.empty();
  if (!is_same && copy.offsets.begin != span.offsets.begin)
    return CopyDoesNotFit(span);
  const std::string_view batches = is_same ? same : copy.batches;
  ASSIGN_OR_RETURN(const Offset guessed_end,
                   ReadGuessedEnd(options_.files, options_.directory));
  DamagedSpan rest = span;
  record::BatchReader reader(batches);
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<record::BatchView> batch,
                     reader.Next());
    if (!batch.has_value()) break;
    ASSIGN_OR_RETURN(const record::BatchHeader header,
                     record::CheckBatch({&batch->bytes, 1}));
    if (!rest.offsets.Contains(header.base_offset) ||
        (header.base_offset > rest.offsets.begin && !gaps) ||
        header.NextOffset() > rest.offsets.end ||
        EpochAt(header.LastOffset()) != header.leader_epoch) {
      return CopyDoesNotFit(span);
    }
    // The index may lack the abort of this batch's transaction. It may also
    // have a guessed abort here, whose marker must still be written.
    if (header.base_offset < guessed_end &&
        (header.InTransaction() ||
         !published_.aborted()
              ->EndedIn({rest.offsets.begin, header.NextOffset()})
              .empty())) {
      return OutcomeIsUnknown(header.base_offset);
    }
    rest.offsets.begin = header.NextOffset();
    rest.position += header.SizeBytes();
    rest.size -= header.SizeBytes();
  }
  // Superseded batches must not take the place of the one that was here. Their
  // size may fit by chance if the copy ends before that batch.
  if (gaps && !is_same && span.claimed_begin >= rest.offsets.begin)
    return CopyDoesNotFit(span);
  const bool ends_with_gap = gaps && rest.offsets.end < span.segment->next() &&
                             (is_same || copy.offsets.end >= span.offsets.end);
  const bool whole = rest.size == 0 && (rest.offsets.Empty() || ends_with_gap);
  // A copy that is less compacted may have keys whose tombstones are gone here.
  const bool part = rest.size > 0 && !rest.offsets.Empty() &&
                    (is_same || facts().tombstone_floor <= span.offsets.begin);
  if (rest.size == span.size || (!whole && !part)) return CopyDoesNotFit(span);
  if (gaps && !whole && !is_same) {
    // Compaction must read the later tombstones again before it removes them.
    if (!compaction_.expired())
      return MakeError(ErrorCode::kOverloaded, "a compaction is running");
    clean_end_ = std::min(clean_end_, span.offsets.begin);
    RETURN_IF_ERROR(LowerOffsetFile(kCleanEndFileName, clean_end_));
  }
  env::File& file = *span.segment->file();
  RETURN_IF_ERROR(
      file.WriteAt(span.position, {batches.substr(0, span.size - rest.size)}));
  const absl::Status synced = file.Sync();
  if (!synced.ok()) return Fail(synced);
  ASSIGN_OR_RETURN(rest.claimed_begin, ClaimedBegin(rest));
  return rest;
}

absl::StatusOr<std::unique_ptr<CompactionJob>> SegmentedLog::StartDamageRemoval(
    const DamageScan& scan, const KeptElsewhere& kept) {
  RETURN_IF_ERROR(shut_);
  std::vector<DamagedSpan> spans = scan.spans();
  for (const std::shared_ptr<Segment>& segment : Segments()) {
    if (segment->size() == 0) continue;
    if (options_.files->Exists(JoinPath(
            options_.directory, FileName(segment->base(), kLogSuffix)))) {
      // This fails for a replaced file, which may have intact records.
      RETURN_IF_ERROR(segment->file()->Size().status());
      continue;
    }
    // A segment whose file was deleted may still be open. An empty span has it
    // written again.
    const auto later = std::find_if(
        spans.begin(), spans.end(), [&segment](const DamagedSpan& span) {
          return span.segment->base() >= segment->base();
        });
    DamagedSpan& empty = *spans.emplace(later);
    empty.segment = segment;
    empty.offsets = {segment->base(), segment->base()};
  }
  if (spans.empty()) {
    RETURN_IF_ERROR(CheckFiles());
    return nullptr;
  }
  const std::shared_ptr<Segment>& last = spans.back().segment;
  if (last == active_) RETURN_IF_ERROR(Roll(options_.clock->WallMs()));
  const DurablePoint point = DurablePointAfterSealed();
  if (point.segment_base < last->next() || !compaction_.expired() ||
      !damage_removal_.expired()) {
    return nullptr;
  }
  ASSIGN_OR_RETURN(const Offset guessed_end,
                   ReadGuessedEnd(options_.files, options_.directory));
  CompactionPass::Work work;
  ASSIGN_OR_RETURN(
      work.replacements,
      scan.replacements().Build(spans, kept, guessed_end, published_.epochs()));
  for (const DamagedSpan& span : spans) {
    if (work.segments.empty() || work.segments.back() != span.segment)
      work.segments.push_back(span.segment);
  }
  work.files = options_.files;
  work.directory = options_.directory;
  work.config = config_;
  work.range.dirty_begin = clean_end_;
  work.filter.now_ms = options_.clock->WallMs();
  work.tombstone_floor = facts().tombstone_floor;
  work.run_bytes_max = CompactionRequest().run_bytes_max;
  work.marks = ledger_.shared_marks();
  work.era = work.marks->era();
  work.point = point;
  work.synced_base = ledger_.point().segment_base;
  damage_removal_ = work.token;
  return std::make_unique<CompactionPass>(std::move(work));
}

void SegmentedLog::NoteRepaired() {
  LowerGuessedEnd(options_.files, options_.directory, Offset(0));
}

}  // namespace barnabas::log
