#include "storage/log/spare_space.h"

#include <memory>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/file_names.h"
#include "storage/log/log_files.h"

namespace barnabas::log {

SpareSpace::SpareSpace(env::FileSystem* files, const std::string& directory,
                       int64_t bytes)
    : files_(files), path_(JoinPath(directory, kFileName)), bytes_(bytes) {}

absl::Status SpareSpace::Run(absl::FunctionRef<absl::Status()> frees_space) {
  const absl::Status status = frees_space();
  if (CodeOf(status) != ErrorCode::kDiskFull) return status;
  full_ = true;
  LOG_IF(WARNING, files_->Exists(path_))
      << "The disk is full; " << path_
      << " is deleted, so that there is space for deleting records";
  // Try again even if another thread has just removed the file.
  const absl::Status removed = RemoveIfPresent(files_, path_);
  return removed.ok() ? frees_space() : status;
}

absl::Status SpareSpace::Fill(env::OpenMode mode) {
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files_->Open(path_, mode));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  // A copy may have the size without the blocks.
  if (size >= bytes_ && started_) return absl::OkStatus();
  // On a file system without reservations, the contents hold the blocks.
  absl::Status reserved = file->Allocate(bytes_);
  if (CodeOf(reserved) == ErrorCode::kDiskFull) return reserved;
  if (size >= bytes_) return absl::OkStatus();
  // Programs that copy files leave out blocks of zeros.
  const std::string contents(bytes_ - size, 's');
  const std::string_view parts[] = {contents};
  return file->WriteAt(size, parts);
}

void SpareSpace::Keep(int64_t free_bytes) {
  const bool has_room = free_bytes >= kFreeBytesMin / kBytes * bytes_;
  absl::Status status;
  if (has_room) {
    status = Fill(env::OpenMode::kCreate);
  } else if (!started_ && files_->Exists(path_)) {
    status = Fill(env::OpenMode::kReadWrite);
  }
  started_ = true;
  if (!has_room || status.ok()) full_ = !has_room;
  // The part that was written stays, because Run can release it too.
  LOG_IF(WARNING, !status.ok() && !failing_)
      << "Cannot reserve the space that deleting records requires on a full "
         "disk: "
      << status.message();
  failing_ = !status.ok();
}

}  // namespace barnabas::log
