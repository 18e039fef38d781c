// ProduceStream: a client's stream of produce frames.
//
// It reads frames, posts their batches to the loops of the partitions, and
// writes range acknowledgements, failures, credit and heartbeats.
// producer.proto describes the protocol. gRPC's threads deliver one message at
// a time, results arrive on partition loops, and a mutex protects the
// AckTracker.
//
// Errors: PROTOCOL_ERROR, also for a stream without Open, and CREDIT_EXCEEDED
// end the stream. An error of a batch is a ProduceFailure.
//
// Every batch of every frame is acknowledged or failed once, unless the
// connection breaks. At most kFramesOpenMax frames wait. If the client does not
// read responses, its frames are not read either. A stopping broker answers all
// frames that it has read before it ends the stream.
#ifndef BARNABAS_BROKER_SERVICE_PRODUCE_STREAM_H_
#define BARNABAS_BROKER_SERVICE_PRODUCE_STREAM_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/producer.pb.h"
#include "broker/partition/produced_batch.h"
#include "broker/service/ack_tracker.h"
#include "broker/service/raw_stream.h"
#include "broker/service/service_context.h"
#include "client/rpc/frame_codec.h"
#include "metadata/access/caller.h"
#include "proto/types/limits.h"

namespace barnabas::broker {

class ProduceStream final : public RawStream, public ProduceSink {
 public:
  // Frames without a complete response. At this limit, no more are read.
  static constexpr size_t kFramesOpenMax = 4096;
  // Responses waiting to be written. At this limit, no more frames are read;
  // one more frame may add as many again.
  static constexpr size_t kAnswersMax = kBatchesPerFrameMax;

  ProduceStream(const ServiceContext* context,
                grpc::CallbackServerContext* call);

  void Answer(uint64_t ticket,
              const absl::StatusOr<ProduceReceipt>& receipt) override;
  void OnResponsesEnd() override;
  void GoAway() override;
  void OnRulesChanged() override;
  void OnExpired(const absl::Status& why) override { Drain(why); }

 private:
  // Activity since the last heartbeat.
  struct IdleState {
    bool wrote = false;
    // Heartbeat intervals without an expected message.
    int silences = 0;
  };
  using Received = rpc::Received<rpc::ProduceRequestView>;

  // A frame that waits for a quota. No further message is read meanwhile.
  struct ThrottledFrame {
    std::shared_ptr<Received> received;
    int64_t bytes = 0;
    absl::Duration since;
    env::TimerId timer = 0;
  };

  void OnMessage(const grpc::ByteBuffer& message) override;
  void OnRefused(const absl::Status& why) override;
  void OnHalfClose() override;
  void OnStreamClosed() override;
  bool NextMessage(grpc::ByteBuffer* message) override;

  // Charges a frame, and returns whether it must wait.
  bool Throttle(const std::shared_ptr<Received>& received, int64_t bytes);
  // Runs on the loop of the timers.
  void EndThrottle();
  void TakeAndRead(std::shared_ptr<Received> received, int64_t bytes);
  // Answers the frames that were read, and ends the stream.
  void Drain(const absl::Status& why);
  absl::Status Take(std::shared_ptr<Received> received, int64_t bytes);
  absl::Status TakeOpen(const v1::ProduceOpen& open);
  absl::Status TakeFrame(std::shared_ptr<Received> received, int64_t bytes);
  // Continues with a frame that has needed a worker.
  void OnValidated(std::vector<RoutedBatch> batches);
  void PostFrame(std::vector<RoutedBatch> batches);
  // Processes batch `index` of a frame. Reports a refused one at once.
  void TakeBatch(const std::shared_ptr<Received>& received, int32_t index,
                 const absl::Status& allowed, std::vector<RoutedBatch>* routed);
  void FailBatch(uint64_t ticket, const Destination& destination,
                 const absl::Status& why);
  void Fail(const absl::Status& why);
  void ArmHeartbeat();
  // All batches of a frame were posted.
  void OnPosted();
  // Called after each heartbeat interval. Sends a heartbeat and checks the
  // client's.
  void WriteHeartbeat();
  // Reads the next message unless too much is waiting. Ends a stream that is
  // complete.
  void ContinueReading();
  // Returns true if the caller must read the next message.
  bool ClaimNextRead() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const ServiceContext* const context_;
  // Only Open changes it.
  access::Caller caller_;
  const uint64_t id_;
  env::EventLoop* const timers_;

  // Accessed on the reading thread only.
  v1::ProduceOpen open_;
  std::shared_ptr<const BatchTransaction> transaction_;
  bool opened_ = false;

  absl::Mutex mutex_;
  AckTracker ledger_ ABSL_GUARDED_BY(mutex_);
  // Control messages, written before all others: Ready, unsupported,
  // heartbeats, GoAway, Failed.
  std::deque<v1::ProduceStreamResponse> control_ ABSL_GUARDED_BY(mutex_);
  // Frames whose batches are being posted. Their responses are written together
  // afterwards.
  int32_t posting_ ABSL_GUARDED_BY(mutex_) = 0;
  // A worker checks a frame. No further message is read meanwhile.
  bool validating_ ABSL_GUARDED_BY(mutex_) = false;
  // No message is being read or processed.
  bool reading_paused_ ABSL_GUARDED_BY(mutex_) = false;
  // Memory was scarce when the last frame arrived.
  bool scarce_ ABSL_GUARDED_BY(mutex_) = false;
  // No more messages are read: half-closed, failed, or the broker is stopping.
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
  bool going_away_ ABSL_GUARDED_BY(mutex_) = false;
  bool failed_ ABSL_GUARDED_BY(mutex_) = false;
  // The call has ended or is broken, so no more timers are set.
  bool gone_ ABSL_GUARDED_BY(mutex_) = false;
  env::TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration heartbeat_ ABSL_GUARDED_BY(mutex_) = kHeartbeat;
  IdleState idle_ ABSL_GUARDED_BY(mutex_);
  absl::Status end_ ABSL_GUARDED_BY(mutex_);
  std::optional<ThrottledFrame> throttled_ ABSL_GUARDED_BY(mutex_);
  // For the next acknowledgement.
  absl::Duration throttled_time_ ABSL_GUARDED_BY(mutex_);
  // When the oldest receipt that waits for a message arrived.
  std::optional<absl::Duration> unsent_since_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_PRODUCE_STREAM_H_
