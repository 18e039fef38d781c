#include "broker/requests/buffer_pool.h"

#include <utility>

#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

constexpr std::array<size_t, 4> kSizes = {16 * kKiB, 128 * kKiB, 512 * kKiB,
                                          1 * kMiB + 64 * kKiB};

// Returns the index of the smallest size of at least `size`, or kSizes.size().
size_t SizeClass(size_t size) {
  size_t index = 0;
  while (index < kSizes.size() && kSizes[index] < size) ++index;
  return index;
}

size_t CapacityFor(size_t size) {
  const size_t index = SizeClass(size);
  return index < kSizes.size() ? kSizes[index] : size;
}

}  // namespace

// The free buffers, shared by the pool and its buffers.
class BufferPool::Storage {
 public:
  explicit Storage(int64_t bytes_max) : bytes_max_(bytes_max) {}

  std::unique_ptr<char[]> Take(size_t capacity) {
    const size_t index = SizeClass(capacity);
    if (index < kSizes.size()) {
      absl::MutexLock lock(&mutex_);
      std::vector<std::unique_ptr<char[]>>& free = free_[index];
      if (!free.empty()) {
        std::unique_ptr<char[]> memory = std::move(free.back());
        free.pop_back();
        bytes_ -= static_cast<int64_t>(capacity);
        return memory;
      }
    }
    // Not value-initialised, because every byte is written before it is sent.
    return std::unique_ptr<char[]>(new char[capacity]);
  }

  void GiveBack(std::unique_ptr<char[]> memory, size_t capacity) {
    const size_t index = SizeClass(capacity);
    if (index == kSizes.size()) return;
    absl::MutexLock lock(&mutex_);
    if (bytes_ + static_cast<int64_t>(capacity) > bytes_max_) return;
    bytes_ += static_cast<int64_t>(capacity);
    free_[index].push_back(std::move(memory));
  }

  int64_t bytes() const {
    absl::MutexLock lock(&mutex_);
    return bytes_;
  }

  void Empty() {
    std::array<std::vector<std::unique_ptr<char[]>>, kSizes.size()> dropped;
    absl::MutexLock lock(&mutex_);
    // The buffers are freed after the lock is released.
    std::swap(dropped, free_);
    bytes_ = 0;
  }

 private:
  const int64_t bytes_max_;
  mutable absl::Mutex mutex_;
  int64_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::array<std::vector<std::unique_ptr<char[]>>, kSizes.size()> free_
      ABSL_GUARDED_BY(mutex_);
};

BufferPool::Buffer::Buffer(std::shared_ptr<Storage> storage, size_t size)
    : storage_(std::move(storage)),
      capacity_(CapacityFor(size)),
      memory_(storage_->Take(capacity_)) {}

BufferPool::Buffer::~Buffer() {
  storage_->GiveBack(std::move(memory_), capacity_);
}

BufferPool::BufferPool(int64_t pooled_bytes_max)
    : storage_(std::make_shared<Storage>(pooled_bytes_max)) {}

std::unique_ptr<BufferPool::Buffer> BufferPool::Take(size_t size) {
  return std::make_unique<Buffer>(storage_, size);
}

int64_t BufferPool::pooled_bytes() const { return storage_->bytes(); }

void BufferPool::Empty() { storage_->Empty(); }

}  // namespace barnabas::broker
