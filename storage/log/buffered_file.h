// BufferedFile: the .log file of a segment, whose last batches may wait in
// memory so that one write covers many of them.
//
// Such batches are "deferred". The methods of env::File behave as if they were
// written: reads return them, and every change or sync writes them first. Only
// descriptors and other processes see the shorter file. The destructor drops
// them, as the end of the process would. So the caller may defer only batches
// that nobody relies on before the journal or this file is synced.
//
// One writer calls Wants and Defer; the other methods are as thread-safe as
// those of env::File. A read never waits for a write. After a failed write,
// the batches stay in memory, and the next attempt writes all of them again.
//
// WriteBuffers limits the memory of all such files of a broker, and writes the
// batches of logs that have become idle. It is thread-safe.
#ifndef BARNABAS_STORAGE_LOG_BUFFERED_FILE_H_
#define BARNABAS_STORAGE_LOG_BUFFERED_FILE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "proto/types/units.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"
#include "storage/log/journal_format.h"

namespace barnabas::log {

class BufferedFile;

class WriteBuffers : public std::enable_shared_from_this<WriteBuffers> {
 public:
  static constexpr int64_t kBytesMax = 32 * kMiB;
  static constexpr int64_t kFileBytesMax = 64 * kKiB;

  // A small `shape` of the journal lowers both limits.
  WriteBuffers(const env::Clock* clock,
               const std::optional<JournalShape>& shape);

  int64_t held_bytes() const ABSL_LOCKS_EXCLUDED(mutex_);
  // Writes the batches that no later append has written in time. Blocks. Call
  // it about once a second.
  void WriteOverdue() ABSL_LOCKS_EXCLUDED(mutex_);

  // The remaining methods are for BufferedFile.
  absl::Duration Now() const { return clock_->Monotonic(); }
  int64_t file_bytes_max() const { return file_bytes_max_; }
  int64_t NewId() { return ++last_id_; }
  // Counts `bytes` more for `file`, unless that exceeds the limit.
  bool TryCharge(int64_t id, std::weak_ptr<BufferedFile> file, int64_t bytes)
      ABSL_LOCKS_EXCLUDED(mutex_);
  void Release(int64_t id, int64_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Constant after construction.
  const env::Clock* const clock_;
  const int64_t bytes_max_;
  const int64_t file_bytes_max_;

  // State. The mutex is taken after those of a file.
  std::atomic<int64_t> last_id_ = 0;
  mutable absl::Mutex mutex_;
  int64_t held_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<int64_t, std::weak_ptr<BufferedFile>> files_ ABSL_GUARDED_BY(mutex_);
};

class BufferedFile final : public env::File,
                           public std::enable_shared_from_this<BufferedFile> {
 public:
  // A log is idle after a pause of this length.
  static constexpr absl::Duration kIdleAfter = absl::Milliseconds(500);

  explicit BufferedFile(std::shared_ptr<env::File> file)
      : file_(std::move(file)) {}
  ~BufferedFile() override;

  // Notes that a batch has arrived for `position`, the end of the file. Returns
  // whether deferring it is likely to save a write.
  bool Wants(WriteBuffers* buffers, int64_t position, int64_t bytes);
  // Appends that batch. Writes it at once if there is no memory for it.
  absl::Status Defer(int64_t position, absl::Span<const std::string_view> parts,
                     int64_t bytes) ABSL_LOCKS_EXCLUDED(write_mutex_, mutex_);
  // Writes the deferred batches and frees their memory. Thread-safe.
  absl::Status WriteDeferred() ABSL_LOCKS_EXCLUDED(write_mutex_, mutex_);
  // Whether no byte below `end` is deferred.
  bool IsWritten(int64_t end = kNowhere) const { return end <= begin_; }
  // Whether the deferred batches should be written by `now`.
  bool IsDue(absl::Duration now) const ABSL_LOCKS_EXCLUDED(mutex_);

  absl::StatusOr<size_t> ReadAt(int64_t position, size_t size,
                                char* buffer) const override {
    return Read(&env::File::ReadAt, position, size, buffer);
  }
  absl::StatusOr<size_t> ReadUncachedAt(int64_t position, size_t size,
                                        char* buffer) const override {
    return Read(&env::File::ReadUncachedAt, position, size, buffer);
  }
  bool IsCached(int64_t position, int64_t size) const override;
  int64_t cache_misses() const override { return file_->cache_misses(); }
  absl::Status WithDescriptor(
      absl::FunctionRef<absl::Status(int)> use) const override {
    return file_->WithDescriptor(use);
  }
  absl::Status WriteAt(int64_t position,
                       absl::Span<const std::string_view> parts) override;
  absl::Status Sync() override;
  absl::Status WriteBack() override { return file_->WriteBack(); }
  absl::Status Truncate(int64_t size) override;
  absl::Status Allocate(int64_t size) override { return file_->Allocate(size); }
  absl::StatusOr<int64_t> Size() const override;
  absl::StatusOr<int64_t> ModifiedMs() const override {
    return file_->ModifiedMs();
  }
  absl::Status SetModifiedMs(int64_t time_ms) override;
  const std::string& path() const override { return file_->path(); }
  absl::Status MakePrivate() override { return file_->MakePrivate(); }

 private:
  static constexpr int64_t kNowhere = std::numeric_limits<int64_t>::max();

  absl::StatusOr<size_t> Read(decltype(&env::File::ReadAt) read,
                              int64_t position, size_t size, char* buffer) const
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Adds a batch if it fits into the buffer and no write is due.
  bool TryAdd(int64_t position, absl::Span<const std::string_view> parts,
              int64_t bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  // Makes room for `bytes` more, if the limits allow it.
  bool TryGrow(int64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  absl::Status WriteBuffer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);
  void FreeIfEmpty() ABSL_EXCLUSIVE_LOCKS_REQUIRED(write_mutex_);

  const std::shared_ptr<env::File> file_;

  // Set before the first batch is deferred.
  std::shared_ptr<WriteBuffers> buffers_;
  int64_t id_ = 0;

  // State of the writer: the time at which the last batch arrived.
  absl::Duration arrived_ = -absl::InfiniteDuration();

  // Held while deferred bytes are written or moved. Taken before `mutex_`.
  absl::Mutex write_mutex_;
  mutable absl::Mutex mutex_;
  std::vector<char> deferred_ ABSL_GUARDED_BY(mutex_);
  int64_t capacity_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration due_ ABSL_GUARDED_BY(mutex_) = absl::InfiniteDuration();
  // The position of `deferred_`, if it has bytes. Changes with `mutex_` held.
  std::atomic<int64_t> begin_ = kNowhere;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_BUFFERED_FILE_H_
