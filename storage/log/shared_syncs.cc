#include "storage/log/shared_syncs.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/synchronization/blocking_counter.h"
#include "absl/synchronization/notification.h"
#include "glog/logging.h"
#include "proto/types/status_macros.h"
#include "storage/env/thread_pool.h"

namespace barnabas::log {
namespace {

constexpr int kSharingTasksMin = 8;
// A group does not wait for one in so many threads, which may read long logs.
constexpr int kLateThreadShare = 8;
// One slow sync may have written old data. Two in a row show that others keep
// the disk busy, so sharing pauses for a multiple of the time of the second.
constexpr absl::Duration kSlowSharedSync = absl::Milliseconds(250);
constexpr int kSharingPauseFactor = 8;

// The task of RunTogether that a thread runs.
struct SharingTask {
  const SharedSyncs* owner = nullptr;
  // The task has changed nothing since its last shared sync.
  bool synced = false;
};

SharingTask& TaskOfThread() {
  thread_local SharingTask task;
  return task;
}

void NoteChangeByTask() { TaskOfThread().synced = false; }

}  // namespace

struct SharedSyncs::Group {
  // Guarded by `mutex_`.
  int members = 0;
  // Valid after `ended`.
  bool synced = false;
  absl::Notification ended;
};

class SharedSyncs::SharingFile final : public env::File {
 public:
  SharingFile(SharedSyncs* owner, std::unique_ptr<env::File> file)
      : owner_(owner), file_(std::move(file)) {}

  absl::Status Sync() override {
    const bool shared =
        TaskOfThread().owner == owner_ && owner_->TryShare(path());
    return shared ? absl::OkStatus() : file_->Sync();
  }

  absl::Status WriteAt(int64_t position,
                       absl::Span<const std::string_view> parts) override {
    return ForChange().WriteAt(position, parts);
  }
  absl::Status WriteUncachedAt(int64_t position,
                               std::string_view bytes) override {
    return ForChange().WriteUncachedAt(position, bytes);
  }
  absl::Status Truncate(int64_t size) override {
    return ForChange().Truncate(size);
  }
  absl::Status Allocate(int64_t size) override {
    return ForChange().Allocate(size);
  }
  absl::Status SetModifiedMs(int64_t time_ms) override {
    return ForChange().SetModifiedMs(time_ms);
  }
  absl::Status MakePrivate() override { return ForChange().MakePrivate(); }

  absl::StatusOr<size_t> ReadAt(int64_t position, size_t size,
                                char* buffer) const override {
    return file_->ReadAt(position, size, buffer);
  }
  absl::StatusOr<size_t> ReadUncachedAt(int64_t position, size_t size,
                                        char* buffer) const override {
    return file_->ReadUncachedAt(position, size, buffer);
  }
  bool IsCached(int64_t position, int64_t size) const override {
    return file_->IsCached(position, size);
  }
  int64_t cache_misses() const override { return file_->cache_misses(); }
  absl::Status WithDescriptor(
      absl::FunctionRef<absl::Status(int)> use) const override {
    return file_->WithDescriptor(use);
  }
  absl::Status WriteBack() override { return file_->WriteBack(); }
  absl::StatusOr<int64_t> Size() const override { return file_->Size(); }
  absl::StatusOr<int64_t> ModifiedMs() const override {
    return file_->ModifiedMs();
  }
  const std::string& path() const override { return file_->path(); }

 private:
  env::File& ForChange() {
    NoteChangeByTask();
    return *file_;
  }

  SharedSyncs* const owner_;
  const std::unique_ptr<env::File> file_;
};

bool ShouldShareSyncs(env::FileSystem* files, const std::string& directory,
                      size_t logs) {
  return logs >= SharedSyncs::kLogsMin && files->CanSyncFileSystem(directory);
}

SharedSyncs::SharedSyncs(Options options)
    : options_(std::move(options)),
      files_(options_.files),
      available_(files_->CanSyncFileSystem(options_.directory)) {}

void SharedSyncs::RunTogether(std::vector<env::Task> tasks) {
  if (tasks.empty()) return;
  const int threads =
      static_cast<int>(std::min<size_t>(tasks.size(), kThreadsMax));
  {
    absl::MutexLock lock(&mutex_);
    threads_ += threads;
  }
  std::atomic<size_t> next = 0;
  absl::BlockingCounter running(threads);
  const auto work = [&] {
    for (size_t i = next++; i < tasks.size(); i = next++) {
      TaskOfThread() = {.owner = this};
      std::exchange(tasks[i], nullptr)();
    }
    absl::MutexLock lock(&mutex_);
    --threads_;
    running.DecrementCount();
  };
  env::ThreadPool pool({.name = "log batch", .threads = threads});
  for (int i = 0; i < threads; ++i) {
    CHECK(pool.Run(work)) << "a new pool accepts one task for each thread";
  }
  running.Wait();
}

bool SharedSyncs::IsInTask() const { return TaskOfThread().owner == this; }

bool SharedSyncs::TryShare(const std::string& path) {
  // The folder of a log may be a link to another file system.
  if (!available_ || !files_->CanSyncFileSystem(path)) return false;
  SharingTask& task = TaskOfThread();
  if (task.synced) return true;
  std::shared_ptr<Group> group;
  bool leads = false;
  {
    absl::MutexLock lock(&mutex_);
    if (options_.clock->Monotonic() < paused_until_) return false;
    leads = gathering_ == nullptr;
    if (leads) gathering_ = std::make_shared<Group>();
    group = gathering_;
    ++group->members;
    if (leads) {
      mutex_.AwaitWithTimeout(absl::Condition(this, &SharedSyncs::IsGathered),
                              options_.patience);
      // The sync may miss the changes of a task that comes later.
      gathering_ = nullptr;
    }
  }
  if (leads) {
    group->synced = group->members >= kSharingTasksMin && TrySyncFileSystem();
    group->ended.Notify();
  }
  group->ended.WaitForNotification();
  task.synced = group->synced;
  return task.synced;
}

bool SharedSyncs::IsGathered() const {
  return threads_ < kSharingTasksMin ||
         gathering_->members >= threads_ - threads_ / kLateThreadShare;
}

bool SharedSyncs::TrySyncFileSystem() {
  const absl::Duration begin = options_.clock->Monotonic();
  const absl::Status synced = files_->SyncFileSystem(options_.directory);
  const absl::Duration end = options_.clock->Monotonic();
  LOG_IF(WARNING, !synced.ok())
      << "Each log syncs its own files: " << synced.message();
  const bool slow = end - begin > kSlowSharedSync;
  absl::MutexLock lock(&mutex_);
  if (std::exchange(last_was_slow_, slow) && slow) {
    paused_until_ = end + kSharingPauseFactor * (end - begin);
  }
  return synced.ok();
}

absl::StatusOr<std::unique_ptr<env::File>> SharedSyncs::Open(
    const std::string& path, env::OpenMode mode) {
  if (mode != env::OpenMode::kRead && mode != env::OpenMode::kReadWrite) {
    NoteChangeByTask();
  }
  ASSIGN_OR_RETURN(std::unique_ptr<env::File> file, files_->Open(path, mode));
  return std::make_unique<SharingFile>(this, std::move(file));
}

absl::Status SharedSyncs::CreateDirectory(const std::string& path) {
  NoteChangeByTask();
  return files_->CreateDirectory(path);
}

absl::Status SharedSyncs::RemoveFile(const std::string& path) {
  NoteChangeByTask();
  return files_->RemoveFile(path);
}

absl::Status SharedSyncs::RemoveDirectory(const std::string& path) {
  NoteChangeByTask();
  return files_->RemoveDirectory(path);
}

absl::Status SharedSyncs::Rename(const std::string& from,
                                 const std::string& to) {
  NoteChangeByTask();
  return files_->Rename(from, to);
}

absl::Status SharedSyncs::SyncDirectory(const std::string& path) {
  const bool shared = IsInTask() && TryShare(path);
  return shared ? absl::OkStatus() : files_->SyncDirectory(path);
}

absl::StatusOr<std::unique_ptr<env::FileLock>> SharedSyncs::Lock(
    const std::string& path) {
  NoteChangeByTask();
  return files_->Lock(path);
}

}  // namespace barnabas::log
