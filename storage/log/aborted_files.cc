#include "storage/log/aborted_files.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "proto/types/status_macros.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"

namespace barnabas::log {

std::optional<AbortedFile> ReadAbortedFile(env::FileSystem* files,
                                           const std::string& path) {
  const auto file = files->Open(path, env::OpenMode::kRead);
  if (!file.ok()) return std::nullopt;
  const absl::StatusOr<int64_t> size = (*file)->Size();
  if (!size.ok() || *size > kSegmentBytesMax) return std::nullopt;
  std::string bytes(static_cast<size_t>(*size), '\0');
  const absl::StatusOr<size_t> got =
      (*file)->ReadAt(0, bytes.size(), bytes.data());
  if (!got.ok() || *got != bytes.size()) return std::nullopt;
  return DecodeAborted(bytes);
}

std::string AbortedFiles::PathOf(const Segment& segment) const {
  return JoinPath(directory_, FileName(segment.base(), kAbortedIndexSuffix));
}

AbortedFile AbortedFiles::Load(const SegmentList& segments,
                               Offset first_abort) const {
  AbortedFile all{{}, first_abort};
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (segment->next() <= first_abort) continue;
    all.end = std::max(all.end, segment->base());
    const std::optional<AbortedFile> file =
        ReadAbortedFile(files_, PathOf(*segment));
    if (!file.has_value() || file->end < all.end) break;
    if (file->owner.value_or(OwnerOf(directory_)) != OwnerOf(directory_)) break;
    // It is the file of an earlier or of a later segment.
    if ((!file->entries.empty() &&
         file->entries.front().marker < segment->base()) ||
        (file->end > segment->next() && segment != segments.back()))
      break;
    all.entries.insert(all.entries.end(), file->entries.begin(),
                       file->entries.end());
    all.end = std::min(file->end, segment->next());
    if (file->end != segment->next()) break;
  }
  return all;
}

absl::Status AbortedFiles::KeepBelow(const SegmentList& segments,
                                     Offset end) const {
  for (const std::shared_ptr<Segment>& segment : segments) {
    const std::string path = PathOf(*segment);
    if (segment->next() < end || !files_->Exists(path)) continue;
    const std::optional<AbortedFile> file = ReadAbortedFile(files_, path);
    if (file.has_value() && file->end <= end) continue;
    RETURN_IF_ERROR(RemoveIfPresent(files_, path));
    RETURN_IF_ERROR(files_->SyncDirectory(directory_));
  }
  return absl::OkStatus();
}

absl::Status AbortedFiles::Remove(const SegmentList& segments,
                                  OffsetRange range) const {
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (range.Contains(segment->base()))
      RETURN_IF_ERROR(RemoveIfPresent(files_, PathOf(*segment)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::shared_ptr<env::File>>> AbortedFiles::Store(
    const AbortedIndex& index, const SegmentList& segments,
    OffsetRange range) const {
  std::vector<std::shared_ptr<env::File>> written;
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (segment->next() <= range.begin || segment->base() >= range.end)
      continue;
    const Offset end = std::min(segment->next(), range.end);
    const std::string bytes = EncodeAborted(
        {index.EndedIn({segment->base(), end}), end, OwnerOf(directory_)});
    ASSIGN_OR_RETURN(std::shared_ptr<env::File> file,
                     files_->Open(PathOf(*segment), env::OpenMode::kTruncate));
    const std::string_view parts[] = {bytes};
    const absl::Status status = file->WriteAt(0, parts);
    if (!status.ok()) {
      // `storage verify` would report an incomplete file as damage.
      RemoveIfPresent(files_, PathOf(*segment)).IgnoreError();
      return status;
    }
    written.push_back(std::move(file));
  }
  return written;
}

}  // namespace barnabas::log
