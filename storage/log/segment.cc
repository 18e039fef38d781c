#include "storage/log/segment.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/log/batch_walk.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"

namespace barnabas::log {
namespace {

// A lookup reads about one index interval.
constexpr size_t kLookUpWindow = 8 * kKiB;
// For reading the headers of a whole segment.
constexpr size_t kAdoptWindow = 64 * kKiB;

}  // namespace

Segment::Segment(env::FileSystem* files, const std::string& directory,
                 Offset base, int64_t now_ms, std::shared_ptr<env::File> file,
                 std::string_view state)
    : base_(base),
      file_(std::make_shared<BufferedFile>(std::move(file))),
      index_(files, directory, base, state),
      next_(base.value()) {
  age_.created_ms = age_.written_ms = now_ms;
}

int64_t Segment::NewestMs() const {
  const int64_t newest = index_.max().timestamp_ms;
  return age_.untimed || newest < kWriteTimeMsMin
             ? std::max(newest, age_.written_ms)
             : newest;
}

bool Segment::Reserve(int64_t bytes, int64_t step, int64_t reserve_bytes_max) {
  const int64_t end = size() + bytes;
  if (reserve_bytes_max == 0) return false;
  if (end <= reserved_bytes_) return reserved_;
  step = std::min(step, kAllocateStepMax);
  const int64_t wanted = std::max(end, std::min(end + step, reserve_bytes_max));
  // Without reserved blocks, a write may still succeed. Otherwise it returns
  // the error.
  reserved_ = file_->Allocate(wanted).ok();
  reserved_bytes_ = wanted;
  return reserved_;
}

absl::Status Segment::Append(const record::BatchHeader& header,
                             absl::Span<const std::string_view> parts,
                             int64_t index_interval_bytes,
                             int64_t reserve_bytes_max, WriteBuffers* buffers) {
  const int64_t bytes = header.SizeBytes();
  bool defers = false;
  if (buffers == nullptr) {
    Reserve(bytes, std::max(size(), kAllocateStepMin), reserve_bytes_max);
  } else if (file_->Wants(buffers, size(), bytes)) {
    // The later write, or the replay after a crash, must succeed on a full
    // disk. The steps are smaller, because thousands of logs may take them.
    defers = Reserve(bytes, std::clamp(kAllocateStepMin, size() / 8, size()),
                     reserve_bytes_max);
  }
  RETURN_IF_ERROR(defers ? file_->Defer(size(), parts, bytes)
                         : file_->WriteAt(size(), parts));
  trusted_.AddWritten(size());
  Adopt(header, index_interval_bytes);
  return absl::OkStatus();
}

absl::Status Segment::RollBack() {
  // The write of earlier batches has failed, so that of the new one never
  // began.
  if (!file_->IsWritten()) return absl::OkStatus();
  reserved_bytes_ = 0;
  return file_->Truncate(size());
}

void Segment::Adopt(const record::BatchHeader& header,
                    int64_t index_interval_bytes) {
  const int64_t position = size();
  if (header.max_timestamp_ms < kWriteTimeMsMin) {
    age_.untimed = true;
  } else if (position == 0) {
    age_.first_batch_ms = header.max_timestamp_ms;
  }
  // First the size, because an index entry must never point beyond it.
  next_.store(header.NextOffset().value(), std::memory_order_release);
  size_.store(position + header.SizeBytes(), std::memory_order_release);
  index_.Add(header, position, index_interval_bytes);
}

void Segment::SetExtent(int64_t size, Offset next) {
  if (size > 0) {
    const absl::StatusOr<record::BatchHeader> first = HeaderAt(0);
    if (first.ok() && first->max_timestamp_ms >= kWriteTimeMsMin) {
      age_.first_batch_ms = first->max_timestamp_ms;
    }
  }
  next_.store(next.value(), std::memory_order_release);
  size_.store(size, std::memory_order_release);
}

absl::Status Segment::AdoptUntil(int64_t size, int64_t index_interval_bytes) {
  BatchWalk walk(file_.get(), this->size(), size, WalkDepth::kHeaders,
                 kAdoptWindow);
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<BatchWalk::Step> step, walk.Next());
    if (!step.has_value()) return absl::OkStatus();
    if (step->header.base_offset < next()) {
      return MakeError(
          ErrorCode::kCorruptRecord,
          absl::StrCat(file_->path(), " at position ", step->position,
                       ": offset ", step->header.base_offset.value(),
                       " instead of ", next().value()),
          "barnabas storage verify DIR");
    }
    Adopt(step->header, index_interval_bytes);
  }
}

absl::StatusOr<std::vector<std::shared_ptr<env::File>>> Segment::Seal() {
  // Releases reserved blocks, including those of an earlier run.
  RETURN_IF_ERROR(file_->Truncate(size()));
  reserved_bytes_ = 0;
  // Last, because a segment with sealed indexes accepts no batches.
  ASSIGN_OR_RETURN(std::vector<std::shared_ptr<env::File>> files,
                   index_.Seal());
  // Shortening the file has changed its modification time, which determines the
  // age of the segment after a restart. Without this, the segment would only be
  // kept longer.
  if (age_.untimed) file_->SetModifiedMs(age_.written_ms).IgnoreError();
  files.push_back(file_);
  return files;
}

absl::StatusOr<int64_t> Segment::Locate(Offset offset) const {
  const absl::StatusOr<std::optional<OffsetEntry>> hint =
      index_.FindOffset(offset);
  std::optional<record::BatchHeader> hinted;
  if (hint.ok() && hint->has_value()) hinted = HeaderOf(**hint);
  const absl::StatusOr<int64_t> found =
      hinted.has_value() ? WalkTo(offset, (*hint)->position,
                                  hinted->base_offset, kLookUpWindow)
                         : WalkTo(offset, 0, base_, kAdoptWindow);
  if (CodeOf(found.status()) != ErrorCode::kCorruptRecord) return found;
  // The index may lead past the damage.
  if (const std::optional<OffsetEntry> entry = EntryFrom(offset)) {
    const std::optional<record::BatchHeader> header = HeaderOf(*entry);
    if (header.has_value() && header->base_offset <= offset) {
      return entry->position;
    }
  }
  return WithOffsetRange(
      MakeError(ErrorCode::kCorruptRecord,
                absl::StrCat(found.status().message(), ", so offset ",
                             offset.value(), " cannot be found"),
                "barnabas storage verify DIR"),
      {offset, offset.Next()});
}

absl::StatusOr<int64_t> Segment::WalkTo(Offset offset, int64_t position,
                                        Offset before, size_t window) const {
  const int64_t end = size();
  const auto overlap = [this](const BatchWalk::Step& step, Offset expected) {
    return MakeError(ErrorCode::kCorruptRecord,
                     absl::StrCat(file_->path(), " at position ", step.position,
                                  ": offset ", step.header.base_offset.value(),
                                  " instead of ", expected.value()));
  };
  BatchWalk walk(file_.get(), position, end, WalkDepth::kHeaders, window);
  std::optional<BatchWalk::Step> previous;
  std::optional<BatchWalk::Step> step;
  while (true) {
    ASSIGN_OR_RETURN(step, walk.Next());
    if (!step.has_value()) break;
    if (step->header.base_offset < before) return overlap(*step, before);
    if (step->header.LastOffset() >= offset) break;
    before = step->header.NextOffset();
    previous = step;
  }
  const Offset begin = step.has_value() ? step->header.base_offset : next();
  if (begin <= before) return step.has_value() ? step->position : end;
  // Compaction leaves gaps. But the previous batch may also claim too few
  // records, or this one too high an offset.
  if (previous.has_value() && offset < begin) {
    BatchWalk check(file_.get(), previous->position, previous->End(),
                    WalkDepth::kChecksums, kAdoptWindow);
    RETURN_IF_ERROR(check.Next().status());
  }
  if (!step.has_value()) return end;
  const absl::StatusOr<std::optional<BatchWalk::Step>> after = walk.Next();
  if (after.ok() && after->has_value() &&
      (*after)->header.base_offset < step->header.NextOffset()) {
    return overlap(*step, before);
  }
  return step->position;
}

absl::StatusOr<Segment::Extent> Segment::ExtentFrom(int64_t position,
                                                    Offset end,
                                                    int64_t bytes_max) const {
  // If an append comes between these two reads, `next` is above `end`.
  const int64_t whole = size();
  const Offset whole_next = next();
  const int64_t limit = position + std::min(bytes_max, whole - position);
  if (whole_next <= end && limit == whole)
    return Extent{base_, whole, whole_next};
  Extent extent{base_, position, kNoOffset};
  int64_t begin = position;
  const absl::StatusOr<std::optional<OffsetEntry>> hint =
      index_.FindOffset(end.Plus(-1), limit);
  if (hint.ok() && hint->has_value() && (*hint)->position > position) {
    if (const std::optional<record::BatchHeader> header = HeaderOf(**hint)) {
      begin = (*hint)->position;
      extent = {base_, begin, header->base_offset};
    }
  }
  BatchWalk walk(file_.get(), begin, whole, WalkDepth::kHeaders, kLookUpWindow);
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<BatchWalk::Step> step, walk.Next());
    if (!step.has_value() || step->header.NextOffset() > end ||
        (step->End() > limit && step->position > position))
      return extent;
    extent = {base_, step->End(), step->header.NextOffset()};
  }
}

std::optional<record::BatchHeader> Segment::HeaderOf(
    const OffsetEntry& entry) const {
  // The index has no checksum, so use its entry only if there is a batch that
  // ends accordingly (S5).
  BatchWalk walk(file_.get(), entry.position, size(), WalkDepth::kHeaders,
                 record::kBatchHeaderBytes);
  const absl::StatusOr<std::optional<BatchWalk::Step>> step = walk.Next();
  if (!step.ok() || !step->has_value() ||
      (*step)->header.LastOffset() != entry.offset) {
    return std::nullopt;
  }
  return (*step)->header;
}

std::optional<OffsetEntry> Segment::EntryFrom(Offset offset) const {
  // The index finds only the last entry up to an offset.
  std::optional<OffsetEntry> first;
  for (Offset low = offset, high = next(); low < high;) {
    const Offset middle = low.Plus(Distance(low, high) / 2);
    const absl::StatusOr<std::optional<OffsetEntry>> entry =
        index_.FindOffset(middle);
    if (entry.ok() && entry->has_value() && (*entry)->offset >= offset) {
      first = **entry;
      high = middle;
    } else {
      low = middle.Next();
    }
  }
  return first;
}

Offset Segment::ResumeAfter(Offset damaged,
                            std::optional<int64_t> position) const {
  const auto leads_to = [&](Offset offset, int64_t at) {
    return offset > damaged && offset < next() &&
           Locate(offset).value_or(-1) == at;
  };
  if (position.has_value()) {
    const absl::StatusOr<record::BatchHeader> header = HeaderAt(*position);
    const int64_t at = header.ok() ? *position + header->SizeBytes() : size();
    const absl::StatusOr<record::BatchHeader> after = HeaderAt(at);
    if (after.ok() && leads_to(after->base_offset, at)) {
      return after->base_offset;
    }
  }
  for (std::optional<OffsetEntry> entry = EntryFrom(damaged.Next());
       entry.has_value(); entry = EntryFrom(entry->offset.Next())) {
    const std::optional<record::BatchHeader> header = HeaderOf(*entry);
    if (!header.has_value() || entry->position <= position.value_or(-1)) {
      continue;
    }
    for (const Offset offset : {header->base_offset, entry->offset}) {
      if (leads_to(offset, entry->position)) return offset;
    }
  }
  return std::max(next(), damaged.Next());
}

absl::StatusOr<record::BatchHeader> Segment::HeaderAt(int64_t position) const {
  ASSIGN_OR_RETURN(const int64_t size, file_->Size());
  BatchWalk walk(file_.get(), position, size, WalkDepth::kHeaders,
                 record::kBatchHeaderBytes);
  ASSIGN_OR_RETURN(const std::optional<BatchWalk::Step> step, walk.Next());
  if (!step.has_value()) {
    return MakeError(
        ErrorCode::kCorruptRecord,
        absl::StrCat(file_->path(), " has no batch at position ", position),
        "barnabas storage verify DIR");
  }
  return step->header;
}

absl::StatusOr<std::shared_ptr<Segment>> CreateSegment(
    env::FileSystem* files, const std::string& directory, Offset base,
    int64_t now_ms, std::string_view state) {
  ASSIGN_OR_RETURN(
      std::shared_ptr<env::File> file,
      files->Open(JoinPath(directory, FileName(base, kLogSuffix, state)),
                  env::OpenMode::kTruncate));
  auto segment = std::make_shared<Segment>(files, directory, base, now_ms,
                                           std::move(file), state);
  segment->index().Reset();
  RETURN_IF_ERROR(segment->index().WritePending());
  return segment;
}

absl::StatusOr<std::shared_ptr<Segment>> OpenSegment(
    env::FileSystem* files, const std::string& directory, Offset base,
    int64_t now_ms) {
  ASSIGN_OR_RETURN(std::shared_ptr<env::File> file,
                   files->Open(JoinPath(directory, FileName(base, kLogSuffix)),
                               env::OpenMode::kReadWrite));
  const absl::StatusOr<int64_t> modified_ms = file->ModifiedMs();
  auto segment = std::make_shared<Segment>(files, directory, base, now_ms,
                                           std::move(file));
  // Some copies and images of directories have no times.
  if (modified_ms.ok() && *modified_ms >= kWriteTimeMsMin) {
    segment->age().written_ms = *modified_ms;
  }
  return segment;
}

absl::StatusOr<std::shared_ptr<Segment>> OpenSegmentBelow(
    env::FileSystem* files, const std::string& directory,
    const Segment::Extent& extent, int64_t index_interval_bytes,
    int64_t now_ms) {
  ASSIGN_OR_RETURN(std::shared_ptr<Segment> segment,
                   OpenSegment(files, directory, extent.base, now_ms));
  SegmentIndex& index = segment->index();
  const std::optional<OffsetEntry> last =
      index.LoadBelow(extent.size, extent.next);
  if (last.has_value()) {
    const absl::StatusOr<record::BatchHeader> header =
        segment->HeaderAt(last->position);
    if (header.ok() && header->LastOffset() == last->offset) {
      segment->SetExtent(last->position + header->SizeBytes(),
                         header->NextOffset());
    } else {
      index.Reset();
    }
  }
  RETURN_IF_ERROR(segment->AdoptUntil(extent.size, index_interval_bytes));
  if (segment->next() > extent.next) {
    return MakeError(
        ErrorCode::kCorruptRecord,
        absl::StrCat(segment->file()->path(), " at position ", extent.size,
                     ": expected offset ", segment->next().value(),
                     " here, not ", extent.next.value()),
        "barnabas storage verify DIR");
  }
  index.CountFrom(extent.size);
  return segment;
}

}  // namespace barnabas::log
