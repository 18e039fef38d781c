// BufferPool: buffers for data that is sent without a copy.
//
// It provides buffers of some fixed sizes. The sender destroys a buffer after
// the network has taken the data, which returns it to the pool. Buffers up to 1
// MiB are pooled; larger ones are allocated for a single use. At most
// `pooled_bytes_max` are kept for reuse. Thread-safe, because buffers are
// destroyed on the network's threads. A buffer may outlive the pool.
#ifndef BARNABAS_BROKER_REQUESTS_BUFFER_POOL_H_
#define BARNABAS_BROKER_REQUESTS_BUFFER_POOL_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::broker {

class BufferPool {
 public:
  class Storage;

  // A buffer, which returns to its pool when it is destroyed.
  class Buffer {
   public:
    Buffer(std::shared_ptr<Storage> storage, size_t size);
    ~Buffer();
    Buffer(const Buffer&) = delete;
    Buffer& operator=(const Buffer&) = delete;

    char* bytes() { return memory_.get(); }
    size_t capacity() const { return capacity_; }

   private:
    const std::shared_ptr<Storage> storage_;
    const size_t capacity_;
    std::unique_ptr<char[]> memory_;
  };

  explicit BufferPool(int64_t pooled_bytes_max);

  std::unique_ptr<Buffer> Take(size_t size);
  int64_t pooled_bytes() const;
  // Releases all unused buffers.
  void Empty();

 private:
  const std::shared_ptr<Storage> storage_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_BUFFER_POOL_H_
