// ProduceLink: the client side of a ProduceStream to one broker.
//
// It implements the protocol of the stream: Open, Ready, frames within the
// broker's byte credit, heartbeats, GoAway. After the stream has ended, it is
// opened again on request, but not before its backoff has passed. Sender
// handles the results of batches.
//
// Everything runs on the loop, and events are never delivered from within a
// method. OnLinkClosed reports why a stream ended: the broker's error if it
// sent one, SESSION_EXPIRED if the broker was silent or did not answer a frame,
// otherwise gRPC's status.
//
// A link is silent if the broker has sent no response for kAnswerTimeout
// although one is due. Heartbeats do not count as responses, because a broker
// that is disconnected from the others also sends them.
//
// A large frame on a slow link makes the client look silent to the broker, and
// delays the answer. If a stream expires while a frame has no result, the next
// one therefore asks for a longer heartbeat interval and waits longer for
// answers (transfer_timeout.h).
//
// Frames without an acknowledgement are within the credit, or there is only
// one. At most kWritesMax writes are queued, so that later frames become
// larger.
#ifndef BARNABAS_CLIENT_PRODUCER_PRODUCE_LINK_H_
#define BARNABAS_CLIENT_PRODUCER_PRODUCE_LINK_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/producer.pb.h"
#include "client/client_options.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_timeout.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

class ProduceLink;
struct ProducerPartition;

class ProduceLinkEvents {
 public:
  virtual ~ProduceLinkEvents() = default;

  // More frames may fit now.
  virtual void OnLinkWritable(ProduceLink* link) = 0;
  virtual void OnLinkStored(ProduceLink* link, const v1::PartitionAck& ack) = 0;
  virtual void OnLinkRefused(ProduceLink* link,
                             const v1::ProduceFailure& failure) = 0;
  // The frame was sent. Called in order; used without acknowledgements.
  virtual void OnLinkSent(ProduceLink* link, uint64_t frame) = 0;
  // The link became silent. Called again about every second while it is.
  virtual void OnLinkSilent(ProduceLink* link) = 0;
  virtual void OnLinkClosed(ProduceLink* link, const absl::Status& status) = 0;
};

struct ProduceLinkDeps {
  ClientOptions options;
  v1::Acks acks = v1::ACKS_ALL;
  std::shared_ptr<rpc::ChannelPool> channels;
  std::shared_ptr<env::EventLoop> loop;
  uint64_t seed = 0;
  ProduceLinkEvents* events = nullptr;
  // See ByteStream::AllowDirectEvents.
  bool direct_events = false;
  std::string transactional_id = {};
};

class ProduceLink final : public rpc::ByteStreamEvents {
 public:
  static constexpr absl::Duration kAnswerTimeout = absl::Milliseconds(1500);

  ProduceLink(const ProduceLinkDeps* deps, std::string endpoint);
  ~ProduceLink() override;

  // Opens a stream if there is none, at once or after the backoff.
  void Open();
  // Half-closes the stream. Sent frames are still answered.
  void Close();

  const std::string& endpoint() const { return endpoint_; }
  // Largest size of the next frame; 0 if none may be sent.
  int64_t Room() const;
  // The whole credit of the stream.
  int64_t credit_bytes() const { return session_.credit_total; }
  // Whether no frame is waiting for its result.
  bool IsIdle() const { return session_.frames.empty(); }
  // Whether the stream has sent frames, is half-closed, and has not yet ended.
  bool IsEnding() const {
    return state_ == State::kLeaving && session_.next_sequence > 1;
  }
  // How long the last frame with a result has waited for it.
  absl::Duration answer_time() const { return answer_time_; }
  // The shortest such time of this stream.
  absl::Duration fastest_answer() const { return session_.fastest_answer; }
  bool IsSilent() const { return Now() >= SilentAt(); }
  // Consecutive streams that ended without any useful message.
  int failures() const { return failures_; }

  // Sends a frame and returns its sequence.
  uint64_t Write(const std::vector<rpc::OutgoingBatch>& batches);
  // A batch of `frame` has a result.
  void Resolve(uint64_t frame);

  // Partitions to serve next, each once. Used by the sender.
  std::deque<ProducerPartition*> ready_partitions;
  // Partitions that wait until the link is idle, each once. Used by the sender.
  std::vector<ProducerPartition*> gathering_partitions;
  // Since when they wait, and whether a timer limits this. Used by the sender.
  absl::Duration gathering_since;
  bool gathering_timer_armed = false;
  // Batches that were opened before this time need not wait. Used by the
  // sender.
  absl::Duration released_at;

 private:
  enum class State { kClosed, kOpening, kReady, kLeaving };
  struct Frame {
    uint64_t sequence = 0;
    size_t unresolved = 0;
    absl::Duration sent;
  };
  // State of one stream.
  struct Session {
    absl::Duration fastest_answer = absl::InfiniteDuration();
    uint64_t next_sequence = 1;
    int64_t credit_total = 0;
    int64_t credit_left = 0;
    absl::Duration heartbeat = absl::InfiniteDuration();
    absl::Duration last_heard;
    // Time of the last message except heartbeats.
    absl::Duration last_answer;
    absl::Duration last_written;
    // After a frame has waited for a quota, the next ones may wait as long.
    absl::Duration throttled_until = -absl::InfiniteDuration();
    // After GoAway: the time at which to end the stream.
    absl::Duration leave_by = absl::InfiniteDuration();
    // Frames without a result, oldest first.
    std::deque<Frame> frames;
    // Sequences of queued frames; 0 for other messages.
    std::deque<uint64_t> writing;
    absl::Status failure;
  };

  void OnMessage(grpc::ByteBuffer message) override;
  void OnWritten() override;
  void OnClosed(const absl::Status& status) override;

  void Start();
  void OnReady(const v1::ProduceReady& ready);
  void OnAck(const v1::ProduceAck& ack);
  void ReturnCredit(int64_t bytes);
  void Send(grpc::ByteBuffer message, uint64_t sequence);
  // Time at which the link becomes silent without another answer. Infinite if
  // the broker owes none.
  absl::Duration SilentAt() const;
  // Ends the stream because of an error on this side.
  void GiveUp(const absl::Status& why);
  void ArmWatch();
  void Watch();
  absl::Duration Now() const { return deps_->loop->clock().Monotonic(); }

  const ProduceLinkDeps* const deps_;
  const std::string endpoint_;

  State state_ = State::kClosed;
  Session session_;
  std::unique_ptr<rpc::ByteStream> stream_;
  absl::Duration answer_time_;
  rpc::TransferTimeout frame_timeout_;
  int failures_ = 0;
  absl::Duration closed_at_ = -absl::InfiniteDuration();
  env::TimerId open_timer_ = 0;
  env::TimerId watch_timer_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_PRODUCE_LINK_H_
