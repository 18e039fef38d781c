#include "tests/support/watched_files.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "tests/support/fault_files.h"

namespace barnabas::support {
namespace {

class WatchedFile final : public env::File {
 public:
  WatchedFile(std::unique_ptr<env::File> beneath,
              const WatchedFiles::Watch& watch)
      : beneath_(std::move(beneath)), watch_(watch) {}

  absl::StatusOr<size_t> ReadAt(int64_t position, size_t size,
                                char* buffer) const override {
    return beneath_->ReadAt(position, size, buffer);
  }
  bool IsCached(int64_t position, int64_t size) const override {
    return beneath_->IsCached(position, size);
  }
  absl::Status WriteAt(int64_t position,
                       absl::Span<const std::string_view> parts) override {
    return Notify(beneath_->WriteAt(position, parts), FileAction::kWrite);
  }
  absl::Status Sync() override {
    return Notify(beneath_->Sync(), FileAction::kSync);
  }
  absl::Status WriteBack() override { return beneath_->WriteBack(); }
  absl::Status Truncate(int64_t size) override {
    return Notify(beneath_->Truncate(size), FileAction::kTruncate);
  }
  // Reserved blocks change neither data nor names.
  absl::Status Allocate(int64_t size) override {
    return beneath_->Allocate(size);
  }
  absl::StatusOr<int64_t> Size() const override { return beneath_->Size(); }
  absl::StatusOr<int64_t> ModifiedMs() const override {
    return beneath_->ModifiedMs();
  }
  absl::Status SetModifiedMs(int64_t time_ms) override {
    return beneath_->SetModifiedMs(time_ms);
  }
  const std::string& path() const override { return beneath_->path(); }

 private:
  absl::Status Notify(absl::Status status, FileAction action) {
    if (watch_) watch_(action, beneath_->path());
    return status;
  }

  const std::unique_ptr<env::File> beneath_;
  // A copy, because a file may exist longer than its file system.
  const WatchedFiles::Watch watch_;
};

}  // namespace

absl::Status WatchedFiles::Notify(absl::Status status, FileAction action,
                                  const std::string& path) {
  if (watch_) watch_(action, path);
  return status;
}

absl::StatusOr<std::unique_ptr<env::File>> WatchedFiles::Open(
    const std::string& path, env::OpenMode mode) {
  const bool changes =
      mode == env::OpenMode::kTruncate ||
      (mode != env::OpenMode::kRead && mode != env::OpenMode::kReadWrite &&
       !beneath_->Exists(path));
  absl::StatusOr<std::unique_ptr<env::File>> file = beneath_->Open(path, mode);
  if (changes && watch_) watch_(FileAction::kOpen, path);
  if (!file.ok()) return file.status();
  return std::make_unique<WatchedFile>(*std::move(file), watch_);
}

absl::Status WatchedFiles::CreateDirectory(const std::string& path) {
  return Notify(beneath_->CreateDirectory(path), FileAction::kCreateDirectory,
                path);
}
absl::Status WatchedFiles::RemoveFile(const std::string& path) {
  return Notify(beneath_->RemoveFile(path), FileAction::kRemove, path);
}
absl::Status WatchedFiles::RemoveDirectory(const std::string& path) {
  return Notify(beneath_->RemoveDirectory(path), FileAction::kRemove, path);
}
absl::Status WatchedFiles::Rename(const std::string& from,
                                  const std::string& to) {
  return Notify(beneath_->Rename(from, to), FileAction::kRename, to);
}
bool WatchedFiles::CanSyncFileSystem(const std::string& path) {
  return beneath_->CanSyncFileSystem(path);
}

absl::Status WatchedFiles::SyncFileSystem(const std::string& path) {
  return Notify(beneath_->SyncFileSystem(path), FileAction::kSyncDirectory,
                FaultFiles::kWholeFileSystem);
}

absl::Status WatchedFiles::SyncDirectory(const std::string& path) {
  return Notify(beneath_->SyncDirectory(path), FileAction::kSyncDirectory,
                path);
}

absl::StatusOr<std::vector<std::string>> WatchedFiles::List(
    const std::string& path) {
  return beneath_->List(path);
}
bool WatchedFiles::Exists(const std::string& path) {
  return beneath_->Exists(path);
}
bool WatchedFiles::IsDirectory(const std::string& path) {
  return beneath_->IsDirectory(path);
}
absl::StatusOr<std::unique_ptr<env::FileLock>> WatchedFiles::Lock(
    const std::string& path) {
  return beneath_->Lock(path);
}
absl::StatusOr<env::FileSystem::Space> WatchedFiles::SpaceOf(
    const std::string& path) {
  return beneath_->SpaceOf(path);
}

}  // namespace barnabas::support
