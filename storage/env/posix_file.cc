#include "storage/env/posix_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/env/descriptor_cache.h"
#include "storage/env/write_back_turns.h"

namespace barnabas::env {
namespace {

constexpr size_t kPartsPerCall = IOV_MAX < 1024 ? IOV_MAX : 1024;
constexpr int64_t kWriteBackPiece = 4 * kMiB;
// WriteBack also writes what is appended meanwhile, up to this amount, so that
// it ends if the disk is slower than the writer.
constexpr int64_t kWriteBackExtraMax = 64 * kMiB;
constexpr mode_t kDirectoryMode = 0750;
constexpr char kMoreDescriptors[] =
    "raise the limit of open files (ulimit -n, LimitNOFILE) or reduce the "
    "number of connections to this node";

// Repeats `call` if a signal interrupted it.
template <typename Call>
auto Uninterrupted(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

// Owns a file descriptor. Errors of close are ignored, because important data
// was synced before, and Linux closes the descriptor in any case.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

absl::StatusOr<Descriptor> OpenDescriptor(const std::string& path, int flags) {
  const int fd = Uninterrupted(
      [&] { return open(path.c_str(), flags | O_CLOEXEC, kFileMode); });
  if (fd < 0) return PosixError(errno, "open", path);
  return Descriptor(fd);
}

using OpenedDirectory = std::unique_ptr<DIR, int (*)(DIR*)>;

// If the process has no free descriptor, this takes one from `files`.
absl::StatusOr<OpenedDirectory> OpenDirectory(const std::string& path,
                                              std::string_view operation,
                                              DescriptorCache& files) {
  // Another thread may take the descriptor first.
  constexpr int kAttemptsMax = 100;
  for (int attempts = 0;;) {
    DIR* const directory = opendir(path.c_str());
    if (directory != nullptr) return OpenedDirectory(directory, &closedir);
    const int error = errno;
    if (error == EINTR) continue;
    if ((error != EMFILE && error != ENFILE) || ++attempts > kAttemptsMax) {
      return PosixError(error, operation, path);
    }
    // The cache closes a file for this entry, or waits for a free descriptor.
    ASSIGN_OR_RETURN(const auto entry,
                     files.Open(path, O_RDONLY | O_DIRECTORY));
    files.Release(*entry);
  }
}

class PosixFile final : public File {
 public:
  using Lease = DescriptorCache::Lease;

  PosixFile(std::shared_ptr<DescriptorCache> descriptors,
            std::shared_ptr<DescriptorCache::Entry> entry, std::string path,
            std::shared_ptr<WriteBackTurns> turns, bool preferred,
            std::shared_ptr<PendingWrites> pending)
      : descriptors_(std::move(descriptors)),
        entry_(std::move(entry)),
        path_(std::move(path)),
        turns_(std::move(turns)),
        preferred_(preferred),
        pending_(std::move(pending)) {}
  ~PosixFile() override { descriptors_->Release(*entry_); }

  absl::StatusOr<size_t> ReadAt(int64_t position, size_t size,
                                char* buffer) const override {
    CachedReadsOnly* const cached_only = CachedReadsOnly::Current();
    if (MustNotReopen()) return Miss();
    ASSIGN_OR_RETURN(const Lease fd, Use());
    size_t done = 0;
    while (done < size) {
      const int64_t at = position + static_cast<int64_t>(done);
      const bool skips = cached_only != nullptr && cached_only->missed();
      ssize_t got = skips ? -1 : ReadCached(fd, at, size - done, buffer + done);
      // A read that has ended early has started the disk for the rest.
      if (!skips && (got < 0 || (got > 0 && done > 0))) ++cache_misses_;
      if (got < 0 && cached_only != nullptr) return Miss();
      // Linux 5.9 and 5.10 may report the end of the file too early.
      if (got <= 0) {
        got = Uninterrupted(
            [&] { return pread(fd.get(), buffer + done, size - done, at); });
      }
      if (got < 0) return PosixError(errno, "read", path_);
      if (got == 0) break;
      done += static_cast<size_t>(got);
    }
    return done;
  }

  bool IsCached(int64_t position, int64_t size) const override {
    if (MustNotReopen()) return false;
    const absl::StatusOr<Lease> fd = Use();
    if (!fd.ok()) return false;
    // Unlike a read, this does not bring the bytes into the page cache.
    const int64_t page = sysconf(_SC_PAGESIZE);
    const int64_t length = size + position % page;
    void* const mapped = mmap(nullptr, length, PROT_READ, MAP_SHARED, fd->get(),
                              position - position % page);
    if (mapped == MAP_FAILED) return false;
    std::vector<unsigned char> pages((length + page - 1) / page);
    const bool cached =
        mincore(mapped, length, pages.data()) == 0 &&
        std::all_of(pages.begin(), pages.end(),
                    [](unsigned char each) { return (each & 1) != 0; });
    munmap(mapped, length);
    if (!cached) ++cache_misses_;
    return cached;
  }

  int64_t cache_misses() const override { return cache_misses_; }

  absl::Status WithDescriptor(
      absl::FunctionRef<absl::Status(int)> use) const override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    return use(fd.get());
  }

  absl::StatusOr<size_t> ReadUncachedAt(int64_t position, size_t size,
                                        char* buffer) const override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    const absl::StatusOr<Descriptor> direct = OpenDirect(fd, O_RDONLY);
    if (!direct.ok() || size == 0) return ReadAt(position, size, buffer);
    const size_t skip = static_cast<size_t>(position) % kDirectAlignment;
    const size_t wanted = (skip + size + kDirectAlignment - 1) /
                          kDirectAlignment * kDirectAlignment;
    const std::unique_ptr<char, decltype(&std::free)> blocks(
        static_cast<char*>(std::aligned_alloc(kDirectAlignment, wanted)),
        &std::free);
    if (blocks == nullptr) return PosixError(ENOMEM, "read", path_);
    const int64_t begin = position - static_cast<int64_t>(skip);
    size_t done = 0;
    // An incomplete block is the end of the file.
    while (done < wanted && done % kDirectAlignment == 0) {
      const ssize_t got = Uninterrupted([&] {
        return pread(direct->get(), blocks.get() + done, wanted - done,
                     begin + static_cast<int64_t>(done));
      });
      if (got < 0 && errno == EINVAL) return ReadAt(position, size, buffer);
      if (got < 0) return PosixError(errno, "read", path_);
      if (got == 0) break;
      done += static_cast<size_t>(got);
    }
    const size_t result = std::min(size, done - std::min(done, skip));
    std::memcpy(buffer, blocks.get() + skip, result);
    return result;
  }

  absl::Status WriteAt(int64_t position,
                       absl::Span<const std::string_view> parts) override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    const PendingWrites::Guard pending(pending_.get());
    size_t next = 0;
    // Number of bytes of parts[next] that are already written.
    size_t skip = 0;
    std::array<iovec, kPartsPerCall> vectors;
    while (true) {
      size_t count = 0;
      for (size_t i = next; i < parts.size() && count < kPartsPerCall; ++i) {
        const std::string_view part = parts[i].substr(i == next ? skip : 0);
        vectors[count++] = {const_cast<char*>(part.data()), part.size()};
      }
      while (count > 0 && vectors[count - 1].iov_len == 0) --count;
      if (count == 0) {
        // The remaining parts of this call were empty.
        next += kPartsPerCall;
        skip = 0;
        if (next >= parts.size()) return absl::OkStatus();
        continue;
      }
      const ssize_t wrote = Uninterrupted([&] {
        return pwritev(fd.get(), vectors.data(), static_cast<int>(count),
                       position);
      });
      fd.NoteWritten();
      if (wrote < 0) return PosixError(errno, "write", path_);
      if (wrote == 0) return PosixError(EIO, "write (0 bytes written)", path_);
      position += wrote;
      skip += static_cast<size_t>(wrote);
      while (next < parts.size() && skip >= parts[next].size()) {
        skip -= parts[next++].size();
      }
    }
  }

  absl::Status WriteUncachedAt(int64_t position,
                               std::string_view bytes) override {
    if (!kept_open_.has_value()) {
      ASSIGN_OR_RETURN(Lease fd, Use());
      // Without this descriptor, all writes use the page cache.
      absl::StatusOr<Descriptor> direct = OpenDirect(fd, O_WRONLY);
      if (direct.ok()) direct_.emplace(*std::move(direct));
      kept_open_.emplace(std::move(fd));
    }
    const size_t bits = static_cast<size_t>(position) | bytes.size() |
                        reinterpret_cast<uintptr_t>(bytes.data());
    if (direct_.has_value() && bits % kDirectAlignment == 0) {
      const PendingWrites::Guard pending(pending_.get());
      const ssize_t wrote = Uninterrupted([&] {
        return pwrite(direct_->get(), bytes.data(), bytes.size(), position);
      });
      if (wrote >= 0) {
        position += wrote;
        bytes.remove_prefix(static_cast<size_t>(wrote));
      } else if (errno == EINVAL) {
        direct_.reset();
      } else {
        return PosixError(errno, "write", path_);
      }
    }
    return bytes.empty() ? absl::OkStatus() : WriteAt(position, {&bytes, 1});
  }

  absl::Status Sync() override { return descriptors_->Sync(*entry_); }

  absl::Status WriteBack() override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    struct stat facts = {};
    if (fstat(fd.get(), &facts) != 0) return PosixError(errno, "stat", path_);
    WriteBackTurns::Writer writer(turns_.get(), facts.st_dev, preferred_);
    int64_t size = facts.st_size;
    const int64_t end = size + kWriteBackExtraMax;
    while (written_back_ + kWriteBackPiece <= std::min(size, end)) {
      writer.BeginPiece();
      const PendingWrites::Guard pending(pending_.get());
      const int result = Uninterrupted([&] {
        return sync_file_range(fd.get(), written_back_, kWriteBackPiece,
                               SYNC_FILE_RANGE_WAIT_BEFORE |
                                   SYNC_FILE_RANGE_WRITE |
                                   SYNC_FILE_RANGE_WAIT_AFTER);
      });
      const int error = result == 0 ? 0 : errno;
      writer.EndPiece();
      if (error == ENOSYS) break;
      if (error != 0) return PosixError(error, "sync", path_);
      written_back_ += kWriteBackPiece;
      ASSIGN_OR_RETURN(size, Size());
    }
    return absl::OkStatus();
  }

  absl::Status MakePrivate() override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    if (fchmod(fd.get(), S_IRUSR | S_IWUSR) == 0) return absl::OkStatus();
    return PosixError(errno, "chmod", path_);
  }

  absl::Status Truncate(int64_t size) override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    const PendingWrites::Guard pending(pending_.get());
    if (size < written_back_) written_back_ = 0;
    const int result = Uninterrupted([&] { return ftruncate(fd.get(), size); });
    fd.NoteWritten();
    if (result != 0) return PosixError(errno, "truncate", path_);
    return absl::OkStatus();
  }

  absl::Status Allocate(int64_t size) override {
    if (size <= 0) return absl::OkStatus();
    ASSIGN_OR_RETURN(const Lease fd, Use());
    const PendingWrites::Guard pending(pending_.get());
    const int result = Uninterrupted(
        [&] { return fallocate(fd.get(), FALLOC_FL_KEEP_SIZE, 0, size); });
    if (result == 0) return absl::OkStatus();
    return PosixError(errno, "allocate", path_);
  }

  absl::StatusOr<int64_t> Size() const override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    struct stat status;
    if (fstat(fd.get(), &status) != 0) {
      return PosixError(errno, "stat", path_);
    }
    return status.st_size;
  }

  absl::StatusOr<int64_t> ModifiedMs() const override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    struct stat status;
    if (fstat(fd.get(), &status) != 0) {
      return PosixError(errno, "stat", path_);
    }
    return status.st_mtim.tv_sec * 1000 + status.st_mtim.tv_nsec / 1000000;
  }

  absl::Status SetModifiedMs(int64_t time_ms) override {
    ASSIGN_OR_RETURN(const Lease fd, Use());
    const timespec times[] = {
        {.tv_sec = 0, .tv_nsec = UTIME_OMIT},
        {.tv_sec = time_ms / 1000, .tv_nsec = time_ms % 1000 * 1000000}};
    if (futimens(fd.get(), times) != 0) {
      return PosixError(errno, "set the time of", path_);
    }
    return absl::OkStatus();
  }

  const std::string& path() const override { return path_; }

 private:
  absl::StatusOr<Lease> Use() const { return descriptors_->Use(*entry_); }

  // Opening a file may wait for the disk.
  bool MustNotReopen() const {
    return CachedReadsOnly::Current() != nullptr &&
           !DescriptorCache::IsOpen(*entry_);
  }

  absl::Status Miss() const {
    CachedReadsOnly::Current()->Miss();
    return MakeError(ErrorCode::kOverloaded,
                     absl::StrCat(path_, " is not in the page cache"));
  }

  // The file may have another name by now, or none.
  static absl::StatusOr<Descriptor> OpenDirect(const Lease& fd, int flags) {
    return OpenDescriptor(absl::StrCat("/proc/self/fd/", fd.get()),
                          flags | O_DIRECT);
  }

  // Also fails on file systems that cannot say whether they would wait.
  static ssize_t ReadCached(const Lease& fd, int64_t position, size_t size,
                            char* buffer) {
    const iovec part{buffer, size};
    return preadv2(fd.get(), &part, 1, position, RWF_NOWAIT);
  }

  const std::shared_ptr<DescriptorCache> descriptors_;
  const std::shared_ptr<DescriptorCache::Entry> entry_;
  const std::string path_;
  const std::shared_ptr<WriteBackTurns> turns_;
  const bool preferred_;
  const std::shared_ptr<PendingWrites> pending_;
  // Where WriteBack continues. Sync does not depend on it.
  std::atomic<int64_t> written_back_ = 0;
  mutable std::atomic<int64_t> cache_misses_ = 0;
  // Set by the first WriteUncachedAt.
  std::optional<Lease> kept_open_;
  std::optional<Descriptor> direct_;
};

class PosixFileLock final : public FileLock {
 public:
  explicit PosixFileLock(Descriptor fd) : fd_(std::move(fd)) {}

 private:
  const Descriptor fd_;
};

int FlagsOf(OpenMode mode) {
  switch (mode) {
    case OpenMode::kRead:
      return O_RDONLY;
    case OpenMode::kReadWrite:
      return O_RDWR;
    case OpenMode::kCreate:
      return O_RDWR | O_CREAT;
    case OpenMode::kCreateNew:
      return O_RDWR | O_CREAT | O_EXCL;
    case OpenMode::kTruncate:
      return O_RDWR | O_CREAT | O_TRUNC;
  }
  return O_RDONLY;
}

// Describes the holder of a lock: "process 123" or "another process".
std::string HolderOf(int fd) {
  char text[24];
  const ssize_t got = pread(fd, text, sizeof(text), 0);
  std::string digits;
  for (ssize_t i = 0; i < got && text[i] >= '0' && text[i] <= '9'; ++i) {
    digits.push_back(text[i]);
  }
  return digits.empty() ? "another process" : "process " + digits;
}

// Whether syncfs is as safe as fsync for the file system of `fd`. Before Linux
// 5.17 it drops some errors, and a file system such as FUSE may ignore it.
bool HasReliableSyncfs(int fd) {
  utsname system{};
  struct statfs status {};
  return uname(&system) == 0 && strverscmp(system.release, "5.17") >= 0 &&
         fstatfs(fd, &status) == 0 &&
         (status.f_type == EXT4_SUPER_MAGIC ||
          status.f_type == XFS_SUPER_MAGIC);
}

}  // namespace

// Syncs one file system as a whole. It keeps a descriptor, because syncfs
// reports the write errors since its descriptor was opened, and each only once.
class FileSystemSync {
 public:
  bool Covers(const std::string& path) {
    struct stat status {};
    if (failed_ || stat(path.c_str(), &status) != 0) return false;
    std::call_once(opened_, [&] {
      absl::StatusOr<Descriptor> fd = OpenDescriptor(path, O_RDONLY);
      if (fd.ok() && HasReliableSyncfs(fd->get())) fd_.emplace(*std::move(fd));
      device_ = status.st_dev;
    });
    return fd_.has_value() && status.st_dev == device_;
  }

  absl::Status Run(const std::string& path, PendingWrites* writes) {
    // Of two concurrent calls, only one would get an error.
    absl::MutexLock lock(&mutex_);
    constexpr std::string_view kOperation = "sync the file system of";
    if (!Covers(path)) {
      return PosixError(failed_ ? EIO : EOPNOTSUPP, kOperation, path);
    }
    // The data of other programs may take long, which is no stall of the disk.
    if (Uninterrupted([&] { return syncfs(fd_->get()); }) == 0) {
      // Without a journal, ext4 may write metadata after it has flushed the
      // cache of the disk. This call flushes the cache again.
      const PendingWrites::Guard pending(writes);
      if (Uninterrupted([&] { return fsync(fd_->get()); }) == 0) {
        return absl::OkStatus();
      }
    }
    NoteFailure();
    return PosixError(errno, kOperation, path);
  }

  // Only the syncs of single files can tell which data is lost (S6).
  void NoteFailure() { failed_ = true; }

 private:
  // The two values after this flag are constant once it is set.
  std::once_flag opened_;
  std::optional<Descriptor> fd_;
  dev_t device_ = 0;

  absl::Mutex mutex_;
  std::atomic<bool> failed_ = false;
};

absl::Status PosixError(int error, std::string_view operation,
                        const std::string& path) {
  const std::string text =
      absl::StrCat("cannot ", AsAbsl(operation), " ", path, ": ",
                   strerrordesc_np(error), " (", strerrorname_np(error), ")");
  switch (error) {
    case ENOENT:
      return absl::NotFoundError(text);
    case ENOSPC:
    case EDQUOT:
      return MakeError(ErrorCode::kDiskFull, text,
                       "free space on this file system");
    case EMFILE:
    case ENFILE:
      return MakeError(ErrorCode::kLimitExceeded, text, kMoreDescriptors);
    case EACCES:
    case EPERM:
    case EROFS:
    case ENOTDIR:
      return MakeError(ErrorCode::kDirectoryUnusable, text,
                       "give this user read and write access to the path");
    default:
      return MakeError(ErrorCode::kStorageError, text,
                       "check the kernel log for errors of this disk");
  }
}

std::string ReadBootId() {
  const absl::StatusOr<Descriptor> file =
      OpenDescriptor("/proc/sys/kernel/random/boot_id", O_RDONLY);
  if (!file.ok()) return "";
  // The text of a UUID, without the line break.
  char text[36];
  const ssize_t got = read(file->get(), text, sizeof(text));
  return got == sizeof(text) ? std::string(text, sizeof(text)) : "";
}

PosixFileSystem::PosixFileSystem() : PosixFileSystem(sysconf(_SC_OPEN_MAX)) {}

PosixFileSystem::PosixFileSystem(int64_t descriptor_limit,
                                 const PosixFileSystem* background)
    : turns_(background != nullptr ? background->turns_
                                   : std::make_shared<WriteBackTurns>()),
      preferred_(background != nullptr),
      whole_(std::make_shared<FileSystemSync>()),
      descriptors_(std::make_shared<DescriptorCache>(
          DescriptorCache::Bounds::For(descriptor_limit),
          [writes = pending_, whole = whole_](int fd, const std::string& path) {
            const PendingWrites::Guard pending(writes.get());
            if (Uninterrupted([&] { return fdatasync(fd); }) != 0) {
              whole->NoteFailure();
              return PosixError(errno, "sync", path);
            }
            return absl::OkStatus();
          })) {}

int64_t PosixFileSystem::reopened() const { return descriptors_->reopened(); }

absl::StatusOr<std::unique_ptr<File>> PosixFileSystem::Open(
    const std::string& path, OpenMode mode) {
  ASSIGN_OR_RETURN(auto entry, descriptors_->Open(path, FlagsOf(mode)));
  return std::make_unique<PosixFile>(descriptors_, std::move(entry), path,
                                     turns_, preferred_, pending_);
}

absl::Status PosixFileSystem::CreateDirectory(const std::string& path) {
  if (mkdir(path.c_str(), kDirectoryMode) == 0) return absl::OkStatus();
  const int error = errno;
  if (error != EEXIST) return PosixError(error, "create directory", path);
  if (IsDirectory(path)) return absl::OkStatus();
  return PosixError(ENOTDIR, "create directory", path);
}

absl::Status PosixFileSystem::RemoveFile(const std::string& path) {
  return descriptors_->Remove(path);
}

absl::Status PosixFileSystem::RemoveDirectory(const std::string& path) {
  if (rmdir(path.c_str()) != 0) {
    return PosixError(errno, "remove directory", path);
  }
  return absl::OkStatus();
}

absl::Status PosixFileSystem::Rename(const std::string& from,
                                     const std::string& to) {
  const PendingWrites::Guard pending(pending_.get());
  return descriptors_->Rename(from, to);
}

absl::Status PosixFileSystem::SyncDirectory(const std::string& path) {
  const PendingWrites::Guard pending(pending_.get());
  ASSIGN_OR_RETURN(const OpenedDirectory directory,
                   OpenDirectory(path, "open", *descriptors_));
  if (Uninterrupted([&] { return fsync(dirfd(directory.get())); }) != 0) {
    whole_->NoteFailure();
    return PosixError(errno, "sync directory", path);
  }
  return absl::OkStatus();
}

bool PosixFileSystem::CanSyncFileSystem(const std::string& path) {
  return whole_->Covers(path);
}

absl::Status PosixFileSystem::SyncFileSystem(const std::string& path) {
  return whole_->Run(path, pending_.get());
}

absl::StatusOr<std::vector<std::string>> PosixFileSystem::List(
    const std::string& path) {
  ASSIGN_OR_RETURN(const OpenedDirectory directory,
                   OpenDirectory(path, "list", *descriptors_));
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = readdir(directory.get())) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names.emplace_back(name);
    errno = 0;
  }
  if (errno != 0) return PosixError(errno, "list", path);
  std::sort(names.begin(), names.end());
  return names;
}

bool PosixFileSystem::Exists(const std::string& path) {
  struct stat status;
  return lstat(path.c_str(), &status) == 0;
}

bool PosixFileSystem::IsDirectory(const std::string& path) {
  struct stat status;
  return stat(path.c_str(), &status) == 0 && S_ISDIR(status.st_mode);
}

absl::StatusOr<std::unique_ptr<FileLock>> PosixFileSystem::Lock(
    const std::string& path) {
  ASSIGN_OR_RETURN(Descriptor fd, OpenDescriptor(path, O_RDWR | O_CREAT));
  if (Uninterrupted([&] { return flock(fd.get(), LOCK_EX | LOCK_NB); }) != 0) {
    if (errno != EWOULDBLOCK) return PosixError(errno, "lock", path);
    return MakeError(ErrorCode::kDirectoryLocked,
                     absl::StrCat(path, " is locked by ", HolderOf(fd.get())),
                     "stop that process, or use another directory");
  }
  // The id is only information, so the lock is valid even if it could not be
  // written.
  const std::string id = absl::StrCat(getpid(), "\n");
  if (ftruncate(fd.get(), 0) == 0) {
    static_cast<void>(Uninterrupted(
        [&] { return pwrite(fd.get(), id.data(), id.size(), 0); }));
  }
  return std::make_unique<PosixFileLock>(std::move(fd));
}

absl::StatusOr<FileSystem::Space> PosixFileSystem::SpaceOf(
    const std::string& path) {
  struct statvfs status;
  if (Uninterrupted([&] { return statvfs(path.c_str(), &status); }) != 0) {
    return PosixError(errno, "ask for the space of", path);
  }
  const int64_t block = static_cast<int64_t>(status.f_frsize);
  // As in df, the free blocks that only root may use do not count as used.
  const auto used = static_cast<int64_t>(status.f_blocks - status.f_bfree);
  const auto free = static_cast<int64_t>(status.f_bavail);
  return Space{(used + free) * block, free * block};
}

}  // namespace barnabas::env
