#include "broker/kafka/request_reader.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/net/refusal_log.h"
#include "storage/record/byte_order.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kSizeBytes = 4;
// Key, version, correlation id and the length of the client id.
constexpr int64_t kRequestBytesMin = 10;
// A buffer with less room is not worth another system call.
constexpr size_t kRoomMin = 4 * kKiB;
// A large request arrives in many packets, and waking for each costs more than
// reading it.
constexpr int64_t kAwaitedBytesMin = 32 * kKiB;
constexpr int64_t kAwaitedBytesMax = 256 * kKiB;

}  // namespace

std::string_view RequestReader::Unread() const {
  if (buffer_ == nullptr) return {};
  return {buffer_->memory->bytes() + begin_, end_ - begin_};
}

int64_t RequestReader::NextSize() const {
  const std::string_view unread = Unread();
  if (std::ssize(unread) < kSizeBytes) return 0;
  return kSizeBytes + record::LoadBigEndian<uint32_t>(unread.data());
}

bool RequestReader::IsValidSize(int64_t size) const {
  return size >= (input_ == Input::kBareSaslMessage ? 0 : kRequestBytesMin) &&
         size <= (input_ == Input::kRequest ? kKafkaRequestBytesMax
                                            : kLoginBytesMax);
}

std::string_view RequestReader::PeekLarge() const {
  return Unread().substr(kSizeBytes);
}

std::optional<std::string_view> RequestReader::Peek() const {
  const int64_t size = NextSize();
  if (!IsValidSize(size - kSizeBytes) || std::ssize(Unread()) < size)
    return std::nullopt;
  return Unread().substr(kSizeBytes, size - kSizeBytes);
}

void RequestReader::Pop() {
  begin_ += NextSize();
  if (buffer_->reservation != nullptr) Clear();
}

absl::Status RequestReader::CheckSize() const {
  const int64_t size = NextSize() - kSizeBytes;
  if (size < 0 || IsValidSize(size)) return absl::OkStatus();
  const std::string_view bytes = Unread();
  const auto refuse = [](std::string_view cause) {
    return MakeError(ErrorCode::kProtocolError, cause);
  };
  if (bytes.starts_with("PRI "))
    return refuse(
        "it uses gRPC, and this port is for Kafka's protocol; use the port of "
        "listeners.client");
  if (bytes.starts_with("\x16\x03")) return refuse(env::kTlsRefused);
  for (const std::string_view method : {"GET ", "POST", "HEAD", "PUT "}) {
    if (bytes.starts_with(method))
      return refuse(
          "it uses HTTP, and this port is for Kafka's protocol; probes and "
          "metrics are on listeners.http");
  }
  if (input_ != Input::kRequest && size > kLoginBytesMax)
    return refuse(absl::StrCat("it announced a request of ", size,
                               " bytes before it has logged in; the limit is ",
                               kLoginBytesMax));
  return refuse(absl::StrCat("it announced a request of ", size,
                             " bytes; a request has ", kRequestBytesMin, " to ",
                             kKafkaRequestBytesMax));
}

int64_t RequestReader::NeededReservation() const {
  const int64_t size = NextSize() - kSizeBytes;
  return size > BufferBudget::kLargeRequestBytes &&
                 buffer_->reservation == nullptr
             ? size
             : 0;
}

void RequestReader::SetReservation(BufferBudget::Reservation reservation) {
  MoveToNewBuffer(NextSize());
  buffer_->reservation = std::move(reservation);
}

void RequestReader::MoveToNewBuffer(size_t capacity) {
  auto buffer = std::make_shared<Buffer>();
  buffer->memory = pool_->Take(capacity);
  end_ = Unread().copy(buffer->memory->bytes(), capacity);
  begin_ = 0;
  capacity_ = capacity;
  buffer_ = std::move(buffer);
}

int32_t RequestReader::AwaitedBytes() const {
  const int64_t missing = NextSize() - std::ssize(Unread());
  return missing < kAwaitedBytesMin
             ? 1
             : static_cast<int32_t>(std::min(missing, kAwaitedBytesMax));
}

absl::StatusOr<bool> RequestReader::Receive(env::Socket& socket) {
  const auto size = static_cast<size_t>(NextSize());
  if (buffer_ == nullptr ||
      begin_ + (size == 0 ? kRoomMin : size) > capacity_) {
    MoveToNewBuffer(std::max(size, kBufferBytes));
  }
  ASSIGN_OR_RETURN(
      const size_t got,
      socket.Receive(buffer_->memory->bytes() + end_, capacity_ - end_));
  end_ += got;
  return end_ == capacity_;
}

void RequestReader::Trim(bool more_expected) {
  if (begin_ == end_ && !(more_expected && buffer_.use_count() > 1)) Clear();
}

void RequestReader::Clear() {
  buffer_ = nullptr;
  capacity_ = begin_ = end_ = 0;
}

}  // namespace barnabas::broker
