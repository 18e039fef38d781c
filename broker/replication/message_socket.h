// MessageSocket: messages on a TCP connection that an event loop polls.
//
// A small message costs one system call on each side, and wakes only the thread
// that receives it. Each message has this form, inside TLS if that is used:
//
//   ┌───────────────────────────────┬─────────────┐
//   │ length: 4 bytes, big-endian   │ the message │
//   └───────────────────────────────┴─────────────┘
//
// The socket belongs to a network loop. Methods and events run on the owner's
// loop, and the tap runs on the network loop. A write that is complete when
// Write returns is never pending, and OnWritten does not report it.
#ifndef BARNABAS_BROKER_REPLICATION_MESSAGE_SOCKET_H_
#define BARNABAS_BROKER_REPLICATION_MESSAGE_SOCKET_H_

#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/rpc/byte_stream.h"
#include "proto/types/limits.h"
#include "storage/env/event_loop.h"
#include "storage/env/net/socket.h"

namespace barnabas::broker {

class MessageSocket {
 public:
  // The first message identifies the peer, which gets little memory until then.
  static constexpr int64_t kFirstMessageBytesMax = 64;
  // The connection fails if more than this waits for the owner's loop.
  static constexpr int64_t kUndeliveredBytesMax = 4 * kMessageBytesMax;

  struct Deps {
    std::shared_ptr<env::EventLoop> network;
    std::shared_ptr<env::EventLoop> owner;
    // It has not been started.
    std::unique_ptr<env::Socket> socket;
    // If set, the socket is still connecting. This runs before it is used.
    absl::AnyInvocable<absl::Status()> on_connected = nullptr;
    rpc::ByteStreamEvents* events = nullptr;
    // May be null. It does not get the first message.
    std::shared_ptr<rpc::ByteStreamTap> tap = nullptr;
  };

  explicit MessageSocket(Deps deps);
  MessageSocket(const MessageSocket&) = delete;
  MessageSocket& operator=(const MessageSocket&) = delete;
  // Closes the connection. There are no events after this.
  ~MessageSocket();

  // Later events go to `events`.
  void SetEvents(rpc::ByteStreamEvents* events);
  void Write(const grpc::ByteBuffer& message);
  // The number of writes that OnWritten has yet to report.
  size_t pending_writes() const;
  // Whether the network loop was blocked from one of the last two calls until
  // the next. That loop appends what it receives, so a disk can block it. The
  // socket then carries nothing, although the peer and the network work.
  bool WasBlocked();
  // Whether bytes have arrived since the last call that belong to a message
  // which is still incomplete.
  bool TakeProgress();

 private:
  class Connection;

  std::shared_ptr<Connection> connection_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_MESSAGE_SOCKET_H_
