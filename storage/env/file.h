// File and FileSystem: access to files and directories.
//
// This is a thin interface over POSIX, so that tests can use simulated disks
// that lose unsynced data, corrupt it, or are full. One thread writes a file;
// ReadAt and Sync may run at the same time on others.
//
// Durability: written data is in the page cache after WriteAt and durable after
// Sync. A created, renamed or removed name is durable after SyncDirectory of
// its parent directory. After a failed Sync, data written since the last
// successful one must never count as durable (S6).
//
// Errors: DISK_FULL (ENOSPC, EDQUOT), DIRECTORY_UNUSABLE (EACCES, EROFS, not a
// directory), absl NotFound (ENOENT), otherwise STORAGE_ERROR. The message
// contains path, operation and errno. Implementations repeat interrupted calls
// and complete partial transfers.
#ifndef BARNABAS_STORAGE_ENV_FILE_H_
#define BARNABAS_STORAGE_ENV_FILE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"

namespace barnabas::env {

// Transfers that bypass the page cache need positions, sizes and addresses that
// are multiples of this.
inline constexpr size_t kDirectAlignment = 4096;

// An open file.
class File {
 public:
  virtual ~File() = default;

  // Reads `size` bytes at `position` into `buffer`, fewer only at the end of
  // the file. Returns the number of bytes.
  virtual absl::StatusOr<size_t> ReadAt(int64_t position, size_t size,
                                        char* buffer) const = 0;

  // Like ReadAt, but reads from the disk and neither adds pages to the page
  // cache nor removes any. It equals ReadAt on file systems that cannot do so.
  virtual absl::StatusOr<size_t> ReadUncachedAt(int64_t position, size_t size,
                                                char* buffer) const {
    return ReadAt(position, size, buffer);
  }

  // Whether all bytes of a range are in the page cache.
  virtual bool IsCached(int64_t /*position*/, int64_t /*size*/) const {
    return false;
  }
  // How often ReadAt and IsCached have missed bytes in the page cache.
  virtual int64_t cache_misses() const { return 0; }
  // Calls `use` with a descriptor that is valid only during the call, for
  // example for sendfile. `use` must not change the file.
  virtual absl::Status WithDescriptor(
      absl::FunctionRef<absl::Status(int)> /*use*/) const {
    return absl::UnimplementedError("this file has no descriptor");
  }

  // Writes all `parts` in order, starting at `position`. After an error, any
  // prefix may have been written.
  virtual absl::Status WriteAt(int64_t position,
                               absl::Span<const std::string_view> parts) = 0;

  // Like WriteAt, but bypasses the page cache if the file system can do so and
  // the write has kDirectAlignment. The data still needs a Sync. From then on
  // the file keeps two descriptors open, so only few files may use this.
  virtual absl::Status WriteUncachedAt(int64_t position,
                                       std::string_view bytes) {
    return WriteAt(position, {&bytes, 1});
  }

  // Makes the written data and the file size durable (fdatasync).
  virtual absl::Status Sync() = 0;

  // Passes appended data to the disk in pieces, one at a time for the whole
  // file system. Sync would queue all of it at once, and other requests to the
  // disk would wait behind it. This makes nothing durable. An error counts as
  // that of a Sync, because the next Sync may not report it again.
  virtual absl::Status WriteBack() = 0;

  // Shortens the file to `size`, or extends it with zeros.
  virtual absl::Status Truncate(int64_t size) = 0;

  // Reserves disk blocks for [0, size) without changing the file size. It fails
  // on file systems that cannot reserve blocks.
  virtual absl::Status Allocate(int64_t size) = 0;

  virtual absl::StatusOr<int64_t> Size() const = 0;

  // Time of the last write, in milliseconds of wall-clock time. A new value is
  // durable after the next Sync.
  virtual absl::StatusOr<int64_t> ModifiedMs() const = 0;
  virtual absl::Status SetModifiedMs(int64_t time_ms) = 0;

  // For messages.
  virtual const std::string& path() const = 0;
  // Lets only the owner read and write the file.
  virtual absl::Status MakePrivate() { return absl::OkStatus(); }
};

// While this object exists, reads of its thread do not wait for a disk. ReadAt
// fails with OVERLOADED instead, and so do all later reads. The owner then
// discards its results, and repeats the work on a thread that may wait.
class CachedReadsOnly {
 public:
  CachedReadsOnly() : outer_(std::exchange(Current(), this)) {}
  ~CachedReadsOnly() { Current() = outer_; }
  CachedReadsOnly(const CachedReadsOnly&) = delete;
  CachedReadsOnly& operator=(const CachedReadsOnly&) = delete;

  bool missed() const { return missed_; }

  // For implementations of File. Current is null if reads may wait.
  static CachedReadsOnly*& Current() {
    thread_local CachedReadsOnly* current = nullptr;
    return current;
  }
  void Miss() { missed_ = true; }

 private:
  CachedReadsOnly* const outer_;
  bool missed_ = false;
};

// A lock that is held during the lifetime of this object.
class FileLock {
 public:
  virtual ~FileLock() = default;
};

enum class OpenMode {
  // The file must exist and cannot be written.
  kRead,
  // The file must exist.
  kReadWrite,
  // Creates the file if it does not exist.
  kCreate,
  // The file must not exist.
  kCreateNew,
  // Creates the file, or empties it if it exists.
  kTruncate,
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;

  virtual absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                                     OpenMode mode) = 0;

  // Creates the directory if it does not exist. The parent must exist.
  virtual absl::Status CreateDirectory(const std::string& path) = 0;
  virtual absl::Status RemoveFile(const std::string& path) = 0;
  // Removes an empty directory.
  virtual absl::Status RemoveDirectory(const std::string& path) = 0;
  // Replaces `to` atomically.
  virtual absl::Status Rename(const std::string& from,
                              const std::string& to) = 0;
  // Makes the names in the directory `path` durable.
  virtual absl::Status SyncDirectory(const std::string& path) = 0;

  // Whether SyncFileSystem works for the file system that contains `path`.
  virtual bool CanSyncFileSystem(const std::string& /*path*/) { return false; }
  // Makes all data and names of the file system that contains the directory
  // `path` durable (syncfs). It fails if any write to that file system has
  // failed since the first CanSyncFileSystem for it.
  virtual absl::Status SyncFileSystem(const std::string& /*path*/) {
    return absl::UnimplementedError("this file system syncs only single files");
  }

  // Returns the sorted names (not paths) in a directory, without "." and "..".
  virtual absl::StatusOr<std::vector<std::string>> List(
      const std::string& path) = 0;
  virtual bool Exists(const std::string& path) = 0;
  virtual bool IsDirectory(const std::string& path) = 0;

  // Takes an exclusive lock without waiting. Returns DIRECTORY_LOCKED if it is
  // held; the message contains the holder's process id if known.
  virtual absl::StatusOr<std::unique_ptr<FileLock>> Lock(
      const std::string& path) = 0;

  struct Space {
    int64_t total_bytes = 0;
    int64_t free_bytes = 0;
  };
  virtual absl::StatusOr<Space> SpaceOf(const std::string& path) = 0;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_FILE_H_
