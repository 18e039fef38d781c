// RequestReader: splits the bytes of a connection into Kafka's requests.
//
// A request is its size, as 32 bits, and that many bytes. One buffer may hold
// many requests, and a larger request gets a buffer of its size. Batches are
// appended from these buffers. Between requests there is no buffer. Use the
// object on the loop of its connection.
#ifndef BARNABAS_BROKER_KAFKA_REQUEST_READER_H_
#define BARNABAS_BROKER_KAFKA_REQUEST_READER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/kafka/buffer_budget.h"
#include "broker/requests/buffer_pool.h"
#include "proto/types/units.h"
#include "storage/env/net/socket.h"

namespace barnabas::broker {

class RequestReader {
 public:
  static constexpr size_t kBufferBytes = 64 * kKiB;

  static constexpr int64_t kLoginBytesMax = 64 * kKiB;

  // What the client may send next. The last two have at most kLoginBytesMax.
  enum class Input { kRequest, kLoginRequest, kBareSaslMessage };

  explicit RequestReader(BufferPool* pool) : pool_(pool) {}

  void Expect(Input input) { input_ = input; }

  // Returns the next request without its size, if it is complete.
  std::optional<std::string_view> Peek() const;
  // Owns the memory of that request.
  std::shared_ptr<const void> keeper() const { return buffer_; }
  // The size of that memory. It is 0 if other requests may wait for the memory,
  // which therefore must not be cached.
  int64_t keeper_bytes() const {
    if (buffer_->reservation != nullptr) return 0;
    return static_cast<int64_t>(buffer_->memory->capacity());
  }
  void Pop();

  // PROTOCOL_ERROR if the next request has an invalid size. The message names
  // other protocols that begin with these bytes.
  absl::Status CheckSize() const;
  // The bytes that the next request must reserve before Receive, or 0.
  int64_t NeededReservation() const;
  // Returns what has arrived of such a request, without its size.
  std::string_view PeekLarge() const;
  void SetReservation(BufferBudget::Reservation reservation);
  // Whether a request that has a reservation is arriving.
  bool IsReadingLarge() const {
    return buffer_ != nullptr && buffer_->reservation != nullptr &&
           !Peek().has_value();
  }

  // The number of bytes for which Receive is worth calling.
  int32_t AwaitedBytes() const;
  // Receives once. Call it only while the next request is incomplete, has a
  // valid size and needs no reservation. Returns whether the buffer became
  // full.
  absl::StatusOr<bool> Receive(env::Socket& socket);
  // Releases a buffer that has no unread bytes. While other owners keep it
  // anyway, it is used for further requests if `more_expected`.
  void Trim(bool more_expected);
  void Clear();

  int64_t held_bytes() const {
    return buffer_ == nullptr ? 0 : static_cast<int64_t>(capacity_);
  }

 private:
  struct Buffer {
    BufferBudget::Reservation reservation;
    std::unique_ptr<BufferPool::Buffer> memory;
  };

  std::string_view Unread() const;
  // With the four bytes of the size; 0 before these have arrived.
  int64_t NextSize() const;
  bool IsValidSize(int64_t size) const;
  void MoveToNewBuffer(size_t capacity);

  BufferPool* const pool_;

  Input input_ = Input::kRequest;
  std::shared_ptr<Buffer> buffer_;
  size_t capacity_ = 0;
  // The unread bytes are [begin_, end_).
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_REQUEST_READER_H_
