#include "storage/env/descriptor_cache.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/file.h"
#include "storage/env/posix_file.h"

namespace barnabas::env {
namespace {

// For event loops, listeners and RocksDB.
constexpr int64_t kDescriptorsOfProcess = 128;
constexpr int64_t kSharedDescriptorsMin = 16;
// Bound the work of one call that opens a file.
constexpr int kEntriesExaminedMax = 64;
// A search that may not close written files ends after so many in a row. If all
// files are written, each open would otherwise make a full search in vain.
constexpr int kWrittenInRowMax = 16;
constexpr int kCloseAttemptsMax = 8;
// So many open files do not give their descriptors to new files.
constexpr int64_t kFilesKeptOpen = 16;
// An open without a free descriptor waits for at most 10 s.
constexpr int kOpenAttemptsMax = 1000;
constexpr int kOpenPauseMs = 10;

// Device, inode and time of creation. File systems reuse numbers of inodes.
using FileIdentity =
    std::tuple<uint32_t, uint32_t, uint64_t, int64_t, uint32_t>;

// Identifies the file at `path`, or that of `descriptor` if `path` is empty.
std::optional<FileIdentity> IdentifyFile(int descriptor, const char* path) {
  struct statx found {};
  if (statx(descriptor, path, AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &found) !=
      0) {
    return std::nullopt;
  }
  if ((found.stx_mask & STATX_BTIME) == 0) found.stx_btime = {};
  return FileIdentity{found.stx_dev_major, found.stx_dev_minor, found.stx_ino,
                      found.stx_btime.tv_sec, found.stx_btime.tv_nsec};
}

}  // namespace

struct DescriptorCache::Entry {
  // Constant after Open.
  std::string first_path;
  int reopen_flags = 0;

  // The next three fields change only under `mutex`, and not during a lease. A
  // lease begins under `mutex`.
  absl::Mutex mutex;
  std::atomic<int> descriptor = -1;
  FileIdentity identity;
  absl::Status sync_error;

  std::atomic<int32_t> leases = 0;
  // Whether the file was used since ChooseIdle last examined it.
  std::atomic<bool> used = true;
  // Whether the file was changed since its last sync began.
  std::atomic<bool> written = false;

  // Guarded by the `mutex_` of the cache.
  std::optional<Names::iterator> name;
  std::optional<std::list<Entry*>::iterator> place;
};

DescriptorCache::Bounds DescriptorCache::Bounds::For(int64_t limit) {
  const int64_t shared =
      std::max(limit - kDescriptorsOfProcess, kSharedDescriptorsMin);
  return {.usual = shared / 2, .most = shared / 4 * 3};
}

DescriptorCache::Lease::Lease(Entry* entry, int descriptor)
    : entry_(entry), descriptor_(descriptor) {
  ++entry_->leases;
}

DescriptorCache::Lease::~Lease() {
  if (entry_ != nullptr) --entry_->leases;
}

void DescriptorCache::Lease::NoteWritten() const { entry_->written = true; }

absl::StatusOr<std::shared_ptr<DescriptorCache::Entry>> DescriptorCache::Open(
    const std::string& path, int flags) {
  MakeRoom();
  auto entry = std::make_shared<Entry>();
  // A log survives if it cannot add a file, but not if it cannot sync its
  // directory. So the last descriptors are for directories and for Reopen.
  const int64_t kept = (flags & O_DIRECTORY) != 0
                           ? 0
                           : std::min(bounds_.usual / 2, kFilesKeptOpen);
  ASSIGN_OR_RETURN(entry->descriptor, OpenPath(path, flags, kept));
  entry->first_path = path;
  entry->reopen_flags = flags & ~(O_CREAT | O_EXCL | O_TRUNC);
  absl::MutexLock lock(&mutex_);
  ++open_;
  entry->name = names_.emplace(path, entry);
  entry->place = queue_.insert(queue_.end(), entry.get());
  return entry;
}

void DescriptorCache::Release(Entry& entry) {
  absl::MutexLock entry_lock(&entry.mutex);
  const int descriptor = entry.descriptor.exchange(-1);
  {
    absl::MutexLock lock(&mutex_);
    DropName(entry);
    if (descriptor < 0) return;
    --open_;
  }
  // The owner has synced what it needs, so an error here has no meaning.
  close(descriptor);
}

absl::StatusOr<DescriptorCache::Lease> DescriptorCache::Use(Entry& entry) {
  absl::MutexLock entry_lock(&entry.mutex);
  entry.used.store(true, std::memory_order_relaxed);
  if (IsOpen(entry)) return Lease(&entry, entry.descriptor);
  MakeRoom();
  absl::StatusOr<int> opened = Reopen(entry);
  if (!opened.ok() && CodeOf(opened.status()) != ErrorCode::kLimitExceeded) {
    // Another thread may have been changing the name.
    absl::MutexLock no_renames(&renaming_);
    opened = Reopen(entry);
  }
  RETURN_IF_ERROR(opened.status());
  entry.descriptor = *opened;
  ++reopened_;
  absl::MutexLock lock(&mutex_);
  ++open_;
  if (entry.name.has_value()) entry.place = queue_.insert(queue_.end(), &entry);
  return Lease(&entry, *opened);
}

bool DescriptorCache::IsOpen(const Entry& entry) {
  return entry.descriptor >= 0;
}

absl::Status DescriptorCache::Sync(Entry& entry) {
  // A closed file needs the sync too: another File may have written to it.
  const absl::StatusOr<Lease> lease = Use(entry);
  if (!lease.ok()) {
    if (NameOf(entry).has_value()) return lease.status();
    // The file is deleted, and its writes were synced when it was closed.
    absl::MutexLock entry_lock(&entry.mutex);
    return entry.sync_error;
  }
  RETURN_IF_ERROR(entry.sync_error);
  entry.written = false;
  return sync_(lease->get(), entry.first_path);
}

absl::StatusOr<int> DescriptorCache::OpenPath(const std::string& path,
                                              int flags, int64_t kept) {
  for (int attempts = 0;;) {
    const int descriptor = open(path.c_str(), flags | O_CLOEXEC, kFileMode);
    if (descriptor >= 0) return descriptor;
    const int error = errno;
    if (error == EINTR) continue;
    if ((error != EMFILE && error != ENFILE) || (kept > 0 && open_ <= kept) ||
        ++attempts > kOpenAttemptsMax) {
      return PosixError(error, "open", path);
    }
    if (TryCloseOne(/*urgent=*/true)) continue;
    if (kept > 0 || CachedReadsOnly::Current() != nullptr) {
      return PosixError(error, "open", path);
    }
    poll(nullptr, 0, kOpenPauseMs);
  }
}

absl::StatusOr<int> DescriptorCache::Reopen(const Entry& entry) {
  const std::optional<std::string> path = NameOf(entry);
  if (!path.has_value()) {
    return MakeError(ErrorCode::kOverloaded,
                     absl::StrCat(entry.first_path,
                                  " was deleted, and too many deleted files "
                                  "were open to keep it for its readers"),
                     "try again");
  }
  const absl::StatusOr<int> opened =
      OpenPath(*path, entry.reopen_flags, /*kept=*/0);
  // Both errors count as damage, so that another replica serves the readers.
  if (absl::IsNotFound(opened.status())) {
    return MakeError(ErrorCode::kCorruptRecord,
                     absl::StrCat("another program has removed ", *path),
                     "find out which program deletes files of this node");
  }
  ASSIGN_OR_RETURN(const int descriptor, opened);
  if (IdentifyFile(descriptor, "") == entry.identity) return descriptor;
  close(descriptor);
  return MakeError(ErrorCode::kCorruptRecord,
                   absl::StrCat("another program has replaced ", *path,
                                ", which this node reads only after a restart"),
                   "restart this node, and change its files only while it is "
                   "stopped");
}

std::optional<std::string> DescriptorCache::NameOf(const Entry& entry) {
  absl::MutexLock lock(&mutex_);
  if (!entry.name.has_value()) return std::nullopt;
  return (*entry.name)->first;
}

void DescriptorCache::MakeRoom() {
  const bool may_wait = CachedReadsOnly::Current() == nullptr;
  for (int i = 0; i < kCloseAttemptsMax && open_ >= bounds_.usual; ++i) {
    if (!TryCloseOne(/*urgent=*/may_wait && open_ >= bounds_.most)) return;
  }
}

bool DescriptorCache::TryCloseOne(bool urgent) {
  for (int i = 0; i < kCloseAttemptsMax; ++i) {
    const std::shared_ptr<Entry> entry = ChooseIdle(urgent);
    if (entry == nullptr) return false;
    // The caller may hold the lock of another entry, so it must not wait.
    if (!entry->mutex.TryLock()) continue;
    const bool closed = TryClose(*entry, urgent);
    entry->mutex.Unlock();
    if (closed) return true;
  }
  return false;
}

// This is the clock algorithm, so the use of a file does not change the queue.
std::shared_ptr<DescriptorCache::Entry> DescriptorCache::ChooseIdle(
    bool urgent) {
  absl::MutexLock lock(&mutex_);
  Entry* chosen = nullptr;
  int written_in_row = 0;
  for (int i = 0; i < kEntriesExaminedMax && !queue_.empty(); ++i) {
    Entry* const entry = queue_.front();
    queue_.splice(queue_.end(), queue_, queue_.begin());
    if (entry->leases > 0) continue;
    const bool used = entry->used.exchange(false, std::memory_order_relaxed);
    if (!used && !entry->written) {
      chosen = entry;
      break;
    }
    if (urgent && (chosen == nullptr || !used)) chosen = entry;
    written_in_row = entry->written ? written_in_row + 1 : 0;
    if (!urgent && written_in_row == kWrittenInRowMax) break;
  }
  if (chosen == nullptr || !chosen->name.has_value()) return nullptr;
  return (*chosen->name)->second;
}

bool DescriptorCache::TryClose(Entry& entry, bool urgent) {
  if (!IsOpen(entry) || entry.leases > 0 || (entry.written && !urgent)) {
    return false;
  }
  // If another program has taken the name, only the descriptor has the file.
  const std::optional<std::string> path = NameOf(entry);
  const std::optional<FileIdentity> identity =
      IdentifyFile(entry.descriptor, "");
  if (!path.has_value() || !identity.has_value() ||
      identity != IdentifyFile(AT_FDCWD, path->c_str())) {
    return false;
  }
  entry.identity = *identity;
  const int descriptor = entry.descriptor.exchange(-1);
  {
    absl::MutexLock lock(&mutex_);
    Dequeue(entry);
    --open_;
  }
  if (entry.written.exchange(false)) {
    LOG_FIRST_N(WARNING, 1)
        << "This node writes to more files than it may keep open, so writes "
           "wait for additional syncs; raise the limit of open files "
           "(ulimit -n, LimitNOFILE)";
    entry.sync_error.Update(sync_(descriptor, *path));
  }
  close(descriptor);
  return true;
}

std::vector<DescriptorCache::Held> DescriptorCache::Hold(
    const std::string& path) {
  std::vector<Held> held;
  int64_t nameless = 0;
  {
    absl::MutexLock lock(&mutex_);
    for (auto [at, end] = names_.equal_range(path); at != end; ++at) {
      held.push_back({at->second, std::nullopt});
    }
    nameless = open_ - static_cast<int64_t>(queue_.size());
  }
  for (Held& each : held) {
    if (!IsOpen(*each.entry) && nameless >= bounds_.usual / 4) continue;
    // A removal must also work without free descriptors. The next Use of the
    // entry then reports the error.
    absl::StatusOr<Lease> lease = Use(*each.entry);
    if (lease.ok()) each.lease.emplace(*std::move(lease));
  }
  return held;
}

absl::Status DescriptorCache::Remove(const std::string& path) {
  const std::vector<Held> removed = Hold(path);
  absl::ReaderMutexLock renaming(&renaming_);
  if (unlink(path.c_str()) != 0) return PosixError(errno, "remove", path);
  absl::MutexLock lock(&mutex_);
  for (const Held& each : removed) DropName(*each.entry);
  return absl::OkStatus();
}

absl::Status DescriptorCache::Rename(const std::string& from,
                                     const std::string& to) {
  const std::vector<Held> replaced = Hold(to);
  absl::ReaderMutexLock renaming(&renaming_);
  if (rename(from.c_str(), to.c_str()) != 0) {
    const int error = errno;
    return PosixError(error, "rename to " + to, from);
  }
  if (from == to) return absl::OkStatus();
  const std::string folder = from + "/";
  std::vector<Names::node_type> moved;
  absl::MutexLock lock(&mutex_);
  for (const Held& each : replaced) DropName(*each.entry);
  while (Names::node_type node = names_.extract(from)) {
    moved.push_back(std::move(node));
  }
  for (auto at = names_.lower_bound(folder);
       at != names_.end() && at->first.starts_with(folder);) {
    moved.push_back(names_.extract(at++));
  }
  for (Names::node_type& node : moved) {
    Entry& entry = *node.mapped();
    node.key().replace(0, from.size(), to);
    entry.name = names_.insert(std::move(node));
  }
  return absl::OkStatus();
}

void DescriptorCache::DropName(Entry& entry) {
  Dequeue(entry);
  if (entry.name.has_value()) names_.erase(*entry.name);
  entry.name.reset();
}

void DescriptorCache::Dequeue(Entry& entry) {
  if (entry.place.has_value()) queue_.erase(*entry.place);
  entry.place.reset();
}

}  // namespace barnabas::env
