#include "storage/env/restore_check.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"

namespace barnabas::env {
namespace {

// One sync of the file system is faster for more files than this. It also waits
// for the writes of other programs, so small directories avoid it.
constexpr size_t kSingleSyncsMax = 256;
constexpr size_t kInodeTextBytesMax = 128;

absl::StatusOr<struct statx> StatusOfFile(const std::string& path) {
  struct statx status {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME,
            &status) != 0)
    return PosixError(errno, "stat", path);
  if ((status.stx_mask & STATX_BTIME) == 0) status.stx_btime = {};
  return status;
}

absl::StatusOr<std::string> InodeTextOf(const std::string& path) {
  ASSIGN_OR_RETURN(const struct statx status, StatusOfFile(path));
  return absl::StrCat(
      "version=1 inode=", status.stx_ino, " born=",
      static_cast<uint64_t>(status.stx_btime.tv_sec) * 1'000'000'000 +
          status.stx_btime.tv_nsec,
      "\n");
}

absl::StatusOr<bool> IsCopy(const std::string& directory) {
  PosixFileSystem files;
  if (files.Exists(directory + "/" + kRestoredFileName)) return true;
  const std::string path = directory + "/" + kInodeFileName;
  if (!files.Exists(path)) {
    ASSIGN_OR_RETURN(const struct statx identity,
                     StatusOfFile(directory + "/identity"));
    return identity.stx_btime.tv_sec > identity.stx_mtime.tv_sec;
  }
  ASSIGN_OR_RETURN(const std::string expected, InodeTextOf(path));
  ASSIGN_OR_RETURN(const auto file, files.Open(path, OpenMode::kRead));
  std::string text(kInodeTextBytesMax, '\0');
  ASSIGN_OR_RETURN(const size_t size,
                   file->ReadAt(0, text.size(), text.data()));
  return text.substr(0, size) != expected;
}

absl::Status WriteInodeFile(const std::string& directory) {
  PosixFileSystem files;
  const std::string path = directory + "/" + kInodeFileName;
  const std::string temporary = path + ".tmp";
  ASSIGN_OR_RETURN(const auto file, files.Open(temporary, OpenMode::kTruncate));
  ASSIGN_OR_RETURN(const std::string text, InodeTextOf(temporary));
  RETURN_IF_ERROR(file->WriteAt(0, {std::string_view(text)}));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(files.Rename(temporary, path));
  const std::string marker = directory + "/" + kRestoredFileName;
  if (files.Exists(marker)) RETURN_IF_ERROR(files.RemoveFile(marker));
  return files.SyncDirectory(directory);
}

// Returns the files and folders of `directory`, itself and its parent. Returns
// nothing if they are too many, or if one cannot be read, such as "lost+found".
std::vector<std::string> ListSmallTree(const std::string& directory) {
  PosixFileSystem files;
  const absl::StatusOr<struct statx> root = StatusOfFile(directory);
  std::vector<std::string> paths = {directory + "/..", directory};
  for (size_t i = 0; i < paths.size(); ++i) {
    const absl::StatusOr<struct statx> status = StatusOfFile(paths[i]);
    if (paths.size() > kSingleSyncsMax || !root.ok() || !status.ok() ||
        access(paths[i].c_str(), R_OK) != 0)
      return {};
    // The parent of a mount point may be unable to sync.
    if (status->stx_dev_major != root->stx_dev_major ||
        status->stx_dev_minor != root->stx_dev_minor)
      return {};
    if (i == 0 || S_ISREG(status->stx_mode)) continue;
    const auto names = files.List(paths[i]);
    if (!names.ok()) return {};
    for (const std::string& name : *names)
      paths.push_back(absl::StrCat(paths[i], "/", name));
  }
  return paths;
}

absl::Status SyncWith(int (*call)(int), const std::string& path) {
  ASSIGN_OR_RETURN(const auto file,
                   PosixFileSystem().Open(path, OpenMode::kRead));
  return file->WithDescriptor([&](int descriptor) {
    while (call(descriptor) != 0) {
      if (errno != EINTR) return PosixError(errno, "sync", path);
    }
    return absl::OkStatus();
  });
}

}  // namespace

absl::Status SyncTree(const std::string& directory) {
  const std::vector<std::string> paths = ListSmallTree(directory);
  if (paths.empty()) return SyncWith(syncfs, directory);
  for (const std::string& path : paths) RETURN_IF_ERROR(SyncWith(fsync, path));
  return absl::OkStatus();
}

RestoreCheck::RestoreCheck(std::string directory)
    : directory_(std::move(directory)) {
  const absl::StatusOr<bool> copy = IsCopy(directory_);
  LOG_IF(WARNING, !copy.ok())
      << "A restore is assumed: " << copy.status().message();
  restored_ = copy.value_or(true);
  if (restored_) {
    LOG(INFO) << "The data directory " << directory_
              << " is a copy; other nodes may have newer data";
  } else {
    RenewInodeFile();
  }
}

void RestoreCheck::Settle() {
  if (restored_.exchange(false)) RenewInodeFile();
}

void RestoreCheck::RenewInodeFile() const {
  const absl::Status written = WriteInodeFile(directory_);
  LOG_IF(WARNING, !written.ok())
      << "The next start may not know whether the data directory is a copy: "
      << written.message();
}

}  // namespace barnabas::env
