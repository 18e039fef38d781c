// RawStream: the common part of all bidirectional streams of a broker.
//
// It reads one message at a time, writes the next message as soon as the last
// one was written, so that later data accumulates, and ends the call exactly
// once. Derived classes enqueue the messages, or make them in NextMessage.
//
// It runs on gRPC's threads and on loops. A mutex protects the state of
// writing; derived classes protect their own state. NextMessage is never called
// concurrently, nor with a lock of this class held. At most one read and one
// write are in progress. Finish is called once, without a write in progress,
// and nothing starts after it. The object exists until OnDone, and longer if
// others refer to it.
#ifndef BARNABAS_BROKER_SERVICE_RAW_STREAM_H_
#define BARNABAS_BROKER_SERVICE_RAW_STREAM_H_

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/service/cancellable_call.h"
#include "broker/service/open_streams.h"
#include "client/serving/access/guarded_services.h"
#include "client/serving/call_metrics.h"
#include "client/serving/peer_memory_usage.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class RawStream
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
      public DrainableStream,
      public std::enable_shared_from_this<RawStream> {
 public:
  // `calls` counts this call. With `retries`, a message may wait on that loop
  // for free memory, and OnMessage may run there.
  RawStream(OpenStreams* streams, rpc::PeerMemoryUsage* held,
            rpc::CallSeries* calls, grpc::CallbackServerContext* call,
            env::EventLoop* retries = nullptr)
      : streams_(streams),
        retries_(retries),
        held_(held->Open(call->peer())),
        grpc_call_(call),
        record_(calls),
        call_(call) {
    SetCaller(rpc::CallerOf(*call));
  }
  ~RawStream() override = default;

  // Registers the stream and reads the first message. Call once.
  void Begin();

  void OnReadDone(bool ok) final;
  void OnWriteDone(bool ok) final;
  void OnCancel() final;
  void OnDone() final;

 protected:
  // The messages of Enqueue that wait to be written.
  struct Backlog {
    size_t messages = 0;
    int64_t bytes = 0;
  };

  // A message arrived. Call ReadNext() for the next one.
  virtual void OnMessage(const grpc::ByteBuffer& message) = 0;
  // A message was too large for the free memory. The stream must end.
  virtual void OnRefused(const absl::Status& why) { End(why); }
  // The client sends no more messages.
  virtual void OnHalfClose() = 0;
  // The call has ended or the connection broke. Nothing can be written any
  // more.
  virtual void OnStreamClosed() = 0;
  // Returns the next message to write, or false if there is none. By default
  // it takes the oldest one of Enqueue and calls OnDequeued.
  virtual bool NextMessage(grpc::ByteBuffer* message);
  virtual void OnDequeued(const Backlog& before) {}
  // Whether the next call of NextMessage is certain to return a message. gRPC
  // then sends small messages together.
  virtual bool HasNextMessage() const { return false; }

  // Adds to the memory that this stream uses; may be negative.
  void Hold(int64_t bytes) { held_->Add(bytes); }

  // The memory for the last message; may be null. ReadNext releases it, so a
  // stream that keeps the message for longer also keeps a copy of this.
  const rpc::Reservation& reservation() const { return reservation_; }
  // Whether a message waits for memory. The client is then not silent.
  bool awaits_memory() const { return awaits_memory_; }

  void ReadNext();
  // Adds a message, and counts it as held memory. Call WriteNext afterwards.
  // Both may be called with a lock of the derived class held.
  void Enqueue(grpc::ByteBuffer message);
  Backlog backlog() const;
  // NextMessage may have a message now.
  void WriteNext();
  // Ends the call after all messages of NextMessage were written.
  void End(const absl::Status& status);
  // Ends the call immediately and drops queued messages, for a client that does
  // not read them.
  void Abort() { call_.Cancel(); }

 private:
  // Passes on the message that was read, or the reason for its refusal.
  void Deliver(absl::StatusOr<rpc::Reservation> reserved);
  // Returns false if the message may not wait.
  bool TryBeginWait();
  void EndWait();
  void ReserveLater(int64_t bytes);
  // Writes until there are no messages. The caller has set writing_.
  void WriteOn();

  OpenStreams* const streams_;
  env::EventLoop* const retries_;
  const std::unique_ptr<rpc::PeerMemoryUsage::Share> held_;
  // Valid until OnDone.
  const grpc::CallbackServerContext* const grpc_call_;
  rpc::CallRecord record_;
  // Keeps the object alive until OnDone.
  std::shared_ptr<RawStream> self_;

  grpc::ByteBuffer incoming_;
  rpc::Reservation reservation_;
  std::atomic<bool> awaits_memory_ = false;
  grpc::ByteBuffer outgoing_;

  CancellableCall call_;

  // No other lock is taken while this one is held.
  mutable absl::Mutex queue_mutex_;
  std::deque<grpc::ByteBuffer> queued_ ABSL_GUARDED_BY(queue_mutex_);
  int64_t queued_bytes_ ABSL_GUARDED_BY(queue_mutex_) = 0;

  absl::Mutex mutex_;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  // A message was added while WriteOn was checking.
  bool write_again_ ABSL_GUARDED_BY(mutex_) = false;
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;
  bool ending_ ABSL_GUARDED_BY(mutex_) = false;
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_RAW_STREAM_H_
