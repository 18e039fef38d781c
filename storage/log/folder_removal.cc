#include "storage/log/folder_removal.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/disk_pacing.h"
#include "storage/log/file_names.h"
#include "storage/log/log_files.h"

namespace barnabas::log {
namespace {

// Levels of directories in a deleted partition. There are none, but limit the
// recursion.
constexpr int kDepthMax = 8;

// An operator may have moved a log to another disk, and left a symbolic link.
absl::Status RemoveEmptyFolder(env::FileSystem* files,
                               const std::string& path) {
  absl::Status removed = files->RemoveDirectory(path);
  if (CodeOf(removed) != ErrorCode::kDirectoryUnusable) return removed;
  return files->RemoveFile(path);
}

absl::Status RemoveLevels(env::FileSystem* files, const std::string& path,
                          int depth) {
  if (depth == 0) {
    return MakeError(ErrorCode::kStorageError,
                     absl::StrCat(path, " is nested too deeply to remove"),
                     "remove it by hand");
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(path));
  for (const std::string& name : names) {
    const std::string inner = JoinPath(path, name);
    // This removes a symbolic link without its target, and fails with
    // STORAGE_ERROR for a real directory.
    absl::Status removed = RemoveIfPresent(files, inner);
    if (CodeOf(removed) == ErrorCode::kStorageError &&
        files->IsDirectory(inner))
      removed = RemoveLevels(files, inner, depth - 1);
    RETURN_IF_ERROR(removed);
  }
  return RemoveEmptyFolder(files, path);
}

}  // namespace

absl::Status RemoveTree(env::FileSystem* files, const std::string& path) {
  return RemoveLevels(files, path, kDepthMax);
}

absl::Status GradualRemoval::Add(const std::string& path) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_->List(path));
  Folder folder{path};
  int64_t bytes = 0;
  for (const std::string& name : names) {
    const std::string inner = JoinPath(path, name);
    // RemoveTree removes whatever cannot be measured.
    const auto file = files_->Open(inner, env::OpenMode::kReadWrite);
    const int64_t size = file.ok() ? (*file)->Size().value_or(0) : 0;
    if (size > 0) folder.files.push_back({inner, size});
    bytes += size;
  }
  if (bytes <= kStepBytes) return RemoveTree(files_, path);
  absl::MutexLock lock(&mutex_);
  folders_.push_back(std::move(folder));
  bytes_ += bytes;
  return absl::OkStatus();
}

absl::Status GradualRemoval::Shorten(const SizedFile& file) const {
  if (file.size == 0) return RemoveIfPresent(files_, file.path);
  ASSIGN_OR_RETURN(const auto open,
                   files_->Open(file.path, env::OpenMode::kReadWrite));
  return env::MayHaveOtherUsers(*open) ? absl::OkStatus()
                                       : open->Truncate(file.size);
}

absl::Status GradualRemoval::Step() {
  absl::MutexLock lock(&mutex_);
  if (folders_.empty()) return absl::OkStatus();
  std::vector<SizedFile>& rest = folders_.front().files;
  absl::Status shortened;
  for (int64_t freed = 0; freed < kStepBytes && !rest.empty();) {
    SizedFile& file = rest.back();
    const int64_t piece = (file.size - 1) % kStepBytes + 1;
    file.size -= piece;
    freed += piece;
    bytes_ -= piece;
    shortened.Update(Shorten(file));
    if (file.size == 0) rest.pop_back();
  }
  if (shortened.ok() && !rest.empty()) return shortened;
  // A full file system may refuse a truncation, but permit a removal.
  for (const SizedFile& file : rest) bytes_ -= file.size;
  const std::string path = std::move(folders_.front().path);
  folders_.pop_front();
  return RemoveTree(files_, path);
}

}  // namespace barnabas::log
