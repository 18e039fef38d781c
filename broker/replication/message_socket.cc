#include "broker/replication/message_socket.h"

#include <arpa/inet.h>
#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {
namespace {

constexpr size_t kLengthBytes = sizeof(uint32_t);
// One read takes several small messages, which are then copied. The rest of a
// large one is read into its place.
constexpr size_t kSharedReadBytes = 32 * kKiB;
constexpr size_t kSlicesPerSendMax = 64;
// After so many reads, the other sockets and the tasks of the loop get a turn.
constexpr int kReadsPerTurnMax = 16;
// After so many bytes, a write is pending even if the socket has room. An owner
// that writes until then would otherwise keep its loop for a whole backlog.
constexpr size_t kDirectBytesMax = kMiB;
// The memory of a message that waits for a loop, besides its bytes.
constexpr int64_t kWaitingMessageBytes = 512;

}  // namespace

class MessageSocket::Connection final
    : public env::SocketEvents,
      public std::enable_shared_from_this<Connection> {
 public:
  explicit Connection(Deps deps) : deps_(std::move(deps)) {}

  env::EventLoop& network() const { return *deps_.network; }

  // These run on the owner's loop.
  void SetEvents(rpc::ByteStreamEvents* events) { deps_.events = events; }
  size_t pending_writes() const { return pending_writes_; }
  void Write(const grpc::ByteBuffer& message);
  bool WasBlocked();
  bool TakeProgress() { return progress_.exchange(false); }

  // These and all private methods run on the network loop.
  void Start();
  void Close() { deps_.socket = nullptr; }
  void OnReady(env::Readiness readiness) override;

 private:
  struct Outgoing {
    std::vector<grpc::Slice> slices;
    // The first byte that was not sent.
    size_t slice = 0;
    size_t byte = 0;
  };

  // Returns whether the message was sent at once.
  bool Enqueue(Outgoing message);
  absl::Status Serve(env::Readiness readiness);
  // Returns false if the socket takes no more.
  absl::StatusOr<bool> Send(Outgoing& message);
  absl::Status Receive();
  void ReceiveLater();
  // The place for the bytes that the next length or message lacks.
  absl::Span<char> Missing();
  absl::Status OnFilled(size_t bytes);
  absl::Status Deliver(grpc::ByteBuffer message);
  void ReportWritten();
  void UpdateInterest();
  void Fail(const absl::Status& why);

  // The owner's loop has `events`, and the network loop has all others.
  Deps deps_;
  // Accessed on the owner's loop.
  size_t pending_writes_ = 0;
  size_t direct_bytes_ = 0;
  bool was_blocked_ = false;
  std::atomic<bool> probe_waits_ = false;
  std::atomic<bool> progress_ = false;
  std::atomic<int64_t> undelivered_bytes_ = 0;

  std::deque<Outgoing> outgoing_;
  std::array<char, kLengthBytes> length_{};
  // Absent while the length is incomplete.
  std::optional<grpc::Slice> incoming_;
  size_t filled_ = 0;
  bool first_ = true;
  bool receive_posted_ = false;
};

void MessageSocket::Connection::Write(const grpc::ByteBuffer& message) {
  Outgoing outgoing;
  CHECK(message.Dump(&outgoing.slices).ok()) << "a message has bytes";
  std::erase_if(outgoing.slices,
                [](const grpc::Slice& slice) { return slice.size() == 0; });
  const uint32_t length = htonl(static_cast<uint32_t>(message.Length()));
  outgoing.slices.emplace(outgoing.slices.begin(), &length, sizeof(length));
  ++pending_writes_;
  env::Task now = [this, &outgoing] {
    if (Enqueue(std::exchange(outgoing, {}))) --pending_writes_;
  };
  direct_bytes_ += message.Length();
  if (direct_bytes_ <= kDirectBytesMax && network().RunNow(now)) return;
  direct_bytes_ = 0;
  network().PostAlways(
      [self = shared_from_this(), outgoing = std::move(outgoing)]() mutable {
        if (self->Enqueue(std::move(outgoing))) self->ReportWritten();
      });
}

bool MessageSocket::Connection::WasBlocked() {
  const bool blocked = probe_waits_.exchange(true);
  if (!blocked) {
    network().RunOrPost(
        [self = shared_from_this()] { self->probe_waits_ = false; });
  }
  // The probe may run before the loop reads what has arrived meanwhile.
  return std::exchange(was_blocked_, blocked) || blocked;
}

void MessageSocket::Connection::Start() {
  const absl::Status started = deps_.socket->Start(this);
  if (!started.ok()) return Fail(started);
  UpdateInterest();
}

bool MessageSocket::Connection::Enqueue(Outgoing message) {
  if (deps_.socket == nullptr) return false;
  if (outgoing_.empty() && deps_.on_connected == nullptr &&
      !deps_.socket->InHandshake()) {
    const absl::StatusOr<bool> sent = Send(message);
    if (!sent.ok()) Fail(sent.status());
    if (!sent.ok() || *sent) return sent.ok();
  }
  outgoing_.push_back(std::move(message));
  UpdateInterest();
  return false;
}

void MessageSocket::Connection::OnReady(env::Readiness readiness) {
  // If the network loop is stopping, an event may drop the last other
  // reference.
  const std::shared_ptr<Connection> self = shared_from_this();
  // The messages of one read share their round of the journal and their
  // answers.
  const env::TaskGroup group;
  const absl::Status status = Serve(readiness);
  if (!status.ok()) return Fail(status);
  UpdateInterest();
}

absl::Status MessageSocket::Connection::Serve(env::Readiness readiness) {
  if (deps_.on_connected != nullptr) {
    RETURN_IF_ERROR(std::exchange(deps_.on_connected, nullptr)());
  }
  // The first read of a client begins its handshake.
  if (readiness.read || readiness.broken || deps_.socket->InHandshake()) {
    RETURN_IF_ERROR(Receive());
  }
  while (!outgoing_.empty() && !deps_.socket->InHandshake()) {
    ASSIGN_OR_RETURN(const bool sent, Send(outgoing_.front()));
    if (!sent) break;
    outgoing_.pop_front();
    ReportWritten();
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> MessageSocket::Connection::Send(Outgoing& message) {
  const std::vector<grpc::Slice>& slices = message.slices;
  while (message.slice < slices.size()) {
    absl::InlinedVector<std::string_view, kSlicesPerSendMax> parts;
    for (const grpc::Slice& slice :
         absl::MakeSpan(slices).subspan(message.slice, kSlicesPerSendMax)) {
      parts.emplace_back(reinterpret_cast<const char*>(slice.begin()),
                         slice.size());
    }
    parts.front().remove_prefix(message.byte);
    ASSIGN_OR_RETURN(const size_t sent, deps_.socket->Send(parts));
    if (sent == 0) return false;
    message.byte += sent;
    while (message.slice < slices.size() &&
           message.byte >= slices[message.slice].size()) {
      message.byte -= slices[message.slice++].size();
    }
  }
  return true;
}

absl::Span<char> MessageSocket::Connection::Missing() {
  if (!incoming_.has_value()) return absl::MakeSpan(length_).subspan(filled_);
  return {reinterpret_cast<char*>(const_cast<uint8_t*>(incoming_->begin())) +
              filled_,
          incoming_->size() - filled_};
}

absl::Status MessageSocket::Connection::Receive() {
  std::array<char, kSharedReadBytes> shared;
  int reads = 0;
  // What stays in the kernel causes another event, after the other sockets.
  do {
    if (const absl::Span<char> rest = Missing(); rest.size() >= shared.size()) {
      ASSIGN_OR_RETURN(const size_t got,
                       deps_.socket->Receive(rest.data(), rest.size()));
      RETURN_IF_ERROR(OnFilled(got));
      continue;
    }
    ASSIGN_OR_RETURN(const size_t got,
                     deps_.socket->Receive(shared.data(), shared.size()));
    for (std::string_view bytes(shared.data(), got); !bytes.empty();) {
      const absl::Span<char> rest = Missing();
      const size_t copied = bytes.copy(rest.data(), rest.size());
      bytes.remove_prefix(copied);
      RETURN_IF_ERROR(OnFilled(copied));
    }
  } while (deps_.socket->HasBuffered() && ++reads < kReadsPerTurnMax);
  if (deps_.socket->HasBuffered()) ReceiveLater();
  return absl::OkStatus();
}

void MessageSocket::Connection::ReceiveLater() {
  if (std::exchange(receive_posted_, true)) return;
  network().PostAlways([self = shared_from_this()] {
    self->receive_posted_ = false;
    if (self->deps_.socket != nullptr) self->OnReady({.read = true});
  });
}

absl::Status MessageSocket::Connection::OnFilled(size_t bytes) {
  filled_ += bytes;
  const bool partial = !Missing().empty();
  if (bytes > 0) progress_.store(partial, std::memory_order_relaxed);
  if (partial) return absl::OkStatus();
  filled_ = 0;
  if (!incoming_.has_value()) {
    uint32_t length = 0;
    std::memcpy(&length, length_.data(), sizeof(length));
    length = ntohl(length);
    const int64_t limit = first_ ? kFirstMessageBytesMax : kMessageBytesMax;
    if (length > limit) {
      return MakeError(ErrorCode::kProtocolError,
                       absl::StrCat("the peer announced a message of ", length,
                                    " bytes, and the limit is ", limit),
                       "check that it is a broker of this cluster");
    }
    incoming_.emplace(size_t{length});
    if (length > 0) return absl::OkStatus();
  }
  const grpc::Slice complete = *std::exchange(incoming_, std::nullopt);
  return Deliver(grpc::ByteBuffer(&complete, 1));
}

absl::Status MessageSocket::Connection::Deliver(grpc::ByteBuffer message) {
  const bool tapped = !std::exchange(first_, false) && deps_.tap != nullptr;
  if (tapped && deps_.tap->Take(&message)) return absl::OkStatus();
  const int64_t bytes =
      static_cast<int64_t>(message.Length()) + kWaitingMessageBytes;
  if ((undelivered_bytes_ += bytes) > kUndeliveredBytesMax) {
    return MakeError(ErrorCode::kOverloaded,
                     absl::StrCat("more than ", kUndeliveredBytesMax,
                                  " bytes of the peer wait to be processed"),
                     "check the disk and the load of this broker");
  }
  deps_.owner->RunOrPost([self = shared_from_this(), message, bytes] {
    self->undelivered_bytes_ -= bytes;
    if (self->deps_.events != nullptr) self->deps_.events->OnMessage(message);
  });
  return absl::OkStatus();
}

void MessageSocket::Connection::ReportWritten() {
  deps_.owner->RunOrPost([self = shared_from_this()] {
    --self->pending_writes_;
    if (self->deps_.events != nullptr) self->deps_.events->OnWritten();
  });
}

void MessageSocket::Connection::UpdateInterest() {
  deps_.socket->SetInterest(
      {.write = deps_.on_connected != nullptr ||
                (!outgoing_.empty() && !deps_.socket->InHandshake())});
}

void MessageSocket::Connection::Fail(const absl::Status& why) {
  Close();
  outgoing_.clear();
  deps_.owner->PostAlways([self = shared_from_this(), why] {
    if (self->deps_.events != nullptr) self->deps_.events->OnClosed(why);
  });
}

MessageSocket::MessageSocket(Deps deps)
    : connection_(std::make_shared<Connection>(std::move(deps))) {
  connection_->network().PostAlways(
      [connection = connection_] { connection->Start(); });
}

MessageSocket::~MessageSocket() {
  connection_->SetEvents(nullptr);
  connection_->network().PostAlways(
      [connection = connection_] { connection->Close(); });
}

void MessageSocket::SetEvents(rpc::ByteStreamEvents* events) {
  connection_->SetEvents(events);
}

void MessageSocket::Write(const grpc::ByteBuffer& message) {
  connection_->Write(message);
}

bool MessageSocket::WasBlocked() { return connection_->WasBlocked(); }

bool MessageSocket::TakeProgress() { return connection_->TakeProgress(); }

size_t MessageSocket::pending_writes() const {
  return connection_->pending_writes();
}

}  // namespace barnabas::broker
