#include "storage/log/buffered_file.h"

#include <algorithm>

#include "glog/logging.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"
#include "storage/env/disk_pacing.h"

namespace barnabas::log {
namespace {

// The time after which an append writes the earlier batches. It varies, because
// logs that became busy together would otherwise all write at the same moment.
absl::Duration DeferralOf(int64_t id, int64_t position) {
  return absl::Milliseconds(
      500 + SplitMix64(static_cast<uint64_t>((id << 32) + position)) % 1000);
}

// The kernel writes all dirty pages at once when they are old or memory is
// short, and the journal then waits behind them. So each complete piece of this
// size goes to the disk early.
constexpr int64_t kEarlyWriteBytes = 256 * kKiB;

void WriteCompletePieces(const env::File& file, int64_t begin, int64_t end) {
  begin -= begin % kEarlyWriteBytes;
  end -= end % kEarlyWriteBytes;
  // The checkpoint writes what remains, and gets the errors of the disk.
  if (begin < end) env::BeginWriteBack(file, begin, end).IgnoreError();
}

}  // namespace

WriteBuffers::WriteBuffers(const env::Clock* clock,
                           const std::optional<JournalShape>& shape)
    : clock_(clock),
      bytes_max_(shape ? std::min(shape->ring_bytes / 2, kBytesMax)
                       : kBytesMax),
      file_bytes_max_(shape ? std::min(shape->round_bytes_max, kFileBytesMax)
                            : kFileBytesMax) {}

int64_t WriteBuffers::held_bytes() const {
  absl::MutexLock lock(&mutex_);
  return held_bytes_;
}

bool WriteBuffers::TryCharge(int64_t id, std::weak_ptr<BufferedFile> file,
                             int64_t bytes) {
  absl::MutexLock lock(&mutex_);
  if (held_bytes_ + bytes > bytes_max_) return false;
  held_bytes_ += bytes;
  files_[id] = std::move(file);
  return true;
}

void WriteBuffers::Release(int64_t id, int64_t bytes) {
  absl::MutexLock lock(&mutex_);
  held_bytes_ -= bytes;
  files_.erase(id);
}

void WriteBuffers::WriteOverdue() {
  std::vector<std::weak_ptr<BufferedFile>> files;
  {
    absl::MutexLock lock(&mutex_);
    files.reserve(files_.size());
    for (const auto& [id, file] : files_) files.push_back(file);
  }
  const absl::Duration due = Now() - BufferedFile::kIdleAfter;
  absl::Status status;
  for (const std::weak_ptr<BufferedFile>& weak : files) {
    const std::shared_ptr<BufferedFile> file = weak.lock();
    if (file != nullptr && file->IsDue(due))
      status.Update(file->WriteDeferred());
  }
  // The log gets the error from its next append or checkpoint.
  if (status.ok()) return;
  LOG_EVERY_N(WARNING, 60)
      << "Batches stay in memory and in the journal until their segment can "
      << "be written: " << status.message();
}

BufferedFile::~BufferedFile() {
  if (capacity_ > 0) buffers_->Release(id_, capacity_);
}

bool BufferedFile::Wants(WriteBuffers* buffers, int64_t position,
                         int64_t bytes) {
  // A nearly empty log is not worth reserved blocks, and a large batch is not
  // worth a copy.
  if (position < buffers->file_bytes_max() / 4 ||
      bytes > buffers->file_bytes_max() / 2)
    return false;
  if (buffers_ == nullptr) {
    buffers_ = buffers->shared_from_this();
    id_ = buffers->NewId();
  }
  const absl::Duration previous = std::exchange(arrived_, buffers->Now());
  return !IsWritten() || arrived_ - previous < kIdleAfter;
}

absl::Status BufferedFile::Defer(int64_t position,
                                 absl::Span<const std::string_view> parts,
                                 int64_t bytes) {
  if (TryAdd(position, parts, bytes)) return absl::OkStatus();
  absl::MutexLock write_lock(&write_mutex_);
  // The new batch stays in memory, because its readers are about to come.
  if (IsDue(arrived_) || !TryGrow(bytes)) RETURN_IF_ERROR(WriteBuffer());
  if (TryGrow(bytes) && TryAdd(position, parts, bytes)) return absl::OkStatus();
  FreeIfEmpty();
  return file_->WriteAt(position, parts);
}

bool BufferedFile::IsDue(absl::Duration now) const {
  absl::MutexLock lock(&mutex_);
  return now >= due_;
}

bool BufferedFile::TryAdd(int64_t position,
                          absl::Span<const std::string_view> parts,
                          int64_t bytes) {
  absl::MutexLock lock(&mutex_);
  if (std::ssize(deferred_) + bytes > capacity_ || arrived_ >= due_)
    return false;
  if (deferred_.empty()) {
    begin_ = position;
    due_ = arrived_ + DeferralOf(id_, position);
  }
  CHECK_EQ(position, begin_ + std::ssize(deferred_))
      << "deferred batches are consecutive";
  for (const std::string_view part : parts)
    deferred_.insert(deferred_.end(), part.begin(), part.end());
  return true;
}

bool BufferedFile::TryGrow(int64_t bytes) {
  absl::MutexLock lock(&mutex_);
  const int64_t needed = std::ssize(deferred_) + bytes;
  if (needed <= capacity_) return true;
  const int64_t capacity = std::min(2 * needed, buffers_->file_bytes_max());
  if (needed > capacity ||
      !buffers_->TryCharge(id_, weak_from_this(), capacity - capacity_))
    return false;
  capacity_ = capacity;
  deferred_.reserve(static_cast<size_t>(capacity));
  return true;
}

absl::Status BufferedFile::WriteBuffer() {
  // TryAdd may append during the write, but it does not move these bytes.
  std::string_view bytes;
  {
    absl::MutexLock lock(&mutex_);
    bytes = {deferred_.data(), deferred_.size()};
  }
  if (bytes.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(file_->WriteAt(begin_, {&bytes, 1}));
  WriteCompletePieces(*file_, begin_, begin_ + std::ssize(bytes));
  absl::MutexLock lock(&mutex_);
  deferred_.erase(deferred_.begin(), deferred_.begin() + std::ssize(bytes));
  begin_ = deferred_.empty() ? kNowhere : begin_ + std::ssize(bytes);
  if (deferred_.empty()) due_ = absl::InfiniteDuration();
  return absl::OkStatus();
}

void BufferedFile::FreeIfEmpty() {
  absl::MutexLock lock(&mutex_);
  if (!deferred_.empty() || capacity_ == 0) return;
  deferred_ = std::vector<char>();
  buffers_->Release(id_, std::exchange(capacity_, 0));
}

absl::Status BufferedFile::WriteDeferred() {
  if (IsWritten()) return absl::OkStatus();
  absl::MutexLock write_lock(&write_mutex_);
  RETURN_IF_ERROR(WriteBuffer());
  FreeIfEmpty();
  return absl::OkStatus();
}

absl::StatusOr<size_t> BufferedFile::Read(decltype(&env::File::ReadAt) read,
                                          int64_t position, size_t size,
                                          char* buffer) const {
  const int64_t end = position + static_cast<int64_t>(size);
  size_t from_file = size;
  size_t copied = 0;
  if (!IsWritten(end)) {
    absl::MutexLock lock(&mutex_);
    const int64_t first = std::clamp<int64_t>(begin_, position, end);
    from_file = static_cast<size_t>(first - position);
    if (first < end && first - begin_ < std::ssize(deferred_)) {
      copied = std::string_view(deferred_.data(), deferred_.size())
                   .copy(buffer + from_file, size - from_file,
                         static_cast<size_t>(first - begin_));
    }
  }
  if (from_file == 0) return copied;
  ASSIGN_OR_RETURN(const size_t got,
                   (*file_.*read)(position, from_file, buffer));
  return got < from_file ? got : got + copied;
}

bool BufferedFile::IsCached(int64_t position, int64_t size) const {
  const int64_t written = begin_ - position;
  return written <= 0 || file_->IsCached(position, std::min(size, written));
}

absl::StatusOr<int64_t> BufferedFile::Size() const {
  {
    absl::MutexLock lock(&mutex_);
    if (!deferred_.empty()) return begin_ + std::ssize(deferred_);
  }
  return file_->Size();
}

absl::Status BufferedFile::WriteAt(int64_t position,
                                   absl::Span<const std::string_view> parts) {
  RETURN_IF_ERROR(WriteDeferred());
  return file_->WriteAt(position, parts);
}

absl::Status BufferedFile::Sync() {
  RETURN_IF_ERROR(WriteDeferred());
  return file_->Sync();
}

absl::Status BufferedFile::Truncate(int64_t size) {
  RETURN_IF_ERROR(WriteDeferred());
  return file_->Truncate(size);
}

absl::Status BufferedFile::SetModifiedMs(int64_t time_ms) {
  RETURN_IF_ERROR(WriteDeferred());
  return file_->SetModifiedMs(time_ms);
}

}  // namespace barnabas::log
