// ByteStream: the client side of a bidirectional gRPC stream of raw messages.
//
// It transmits grpc::ByteBuffers, queues writes, and delivers events on the
// owner's loop. All methods are called on the loop, and events are never
// delivered from within a method. If the loop has stopped, events are dropped.
// OnClosed reports the final status once, after every OnMessage and every call
// of the tap. There is no deadline, because it would end a long stream: the
// owner checks heartbeats and cancels.
#ifndef BARNABAS_CLIENT_RPC_BYTE_STREAM_H_
#define BARNABAS_CLIENT_RPC_BYTE_STREAM_H_

#include <grpcpp/channel.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "storage/env/event_loop.h"

namespace barnabas::rpc {

class ChannelPool;

class ByteStreamEvents {
 public:
  virtual ~ByteStreamEvents() = default;

  virtual void OnMessage(grpc::ByteBuffer message) = 0;
  // A queued write was sent, or lost with the stream.
  virtual void OnWritten() = 0;
  virtual void OnClosed(const absl::Status& status) = 0;
};

// Gets messages on gRPC's thread before they are posted to the loop, for
// frequent frames that need no state of the loop.
class ByteStreamTap {
 public:
  virtual ~ByteStreamTap() = default;

  // Returns true if it has processed the message; otherwise it goes to
  // OnMessage. Called one at a time, in order. May be called shortly after the
  // ByteStream was destroyed.
  virtual bool Take(grpc::ByteBuffer* message) = 0;
  // A part of the next message has arrived, so the peer is not silent. gRPC
  // cannot report this; other transports may call it on any thread.
  virtual void OnProgress() {}
};

class ByteStream {
 public:
  // `method` is for example "/barnabas.v1.Producer/ProduceStream". Connects if
  // necessary. An unreachable server closes the stream at once.
  static std::unique_ptr<ByteStream> Open(
      std::shared_ptr<grpc::Channel> channel, const std::string& method,
      std::shared_ptr<env::EventLoop> loop, ByteStreamEvents* events,
      std::shared_ptr<ByteStreamTap> tap = nullptr);
  // Opens a stream with the header of the pool. If there is an error instead,
  // the stream sends nothing and closes with that error.
  static std::unique_ptr<ByteStream> Open(
      ChannelPool& channels, const std::string& endpoint,
      const std::string& method, std::shared_ptr<env::EventLoop> loop,
      ByteStreamEvents* events, std::shared_ptr<ByteStreamTap> tap = nullptr);

  // Cancels the stream unless it has ended. There are no events after this.
  virtual ~ByteStream() = default;

  virtual void Write(grpc::ByteBuffer message) = 0;
  // Half-closes the stream after the queued writes.
  virtual void CloseWrites() = 0;
  // Ends the stream. OnClosed follows.
  virtual void Cancel() = 0;

  // While true, OnMessage and OnWritten may run on gRPC's thread if the loop
  // sleeps (EventLoop::RunNow). They must then be short.
  virtual void AllowDirectEvents(bool /*allowed*/) {}

  // Number of writes that OnWritten has not reported yet.
  virtual size_t pending_writes() const = 0;
  // The server's address in gRPC's format, once a message has arrived.
  virtual std::string peer() const { return ""; }
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_BYTE_STREAM_H_
