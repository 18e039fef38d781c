// FetchStream: a client's stream of records from many partitions.
//
// It reads for the sessions that have records and credit, in turn, and writes
// frames without copying payloads. consumer.proto describes the protocol.
// Everything except the outgoing queue runs on one reading loop, to which
// gRPC's threads post one message at a time.
//
// Errors: PROTOCOL_ERROR, and SESSION_EXPIRED for a client that does not send
// heartbeats either, end the stream. An error of a session pauses it and is
// reported with SessionFailure.
//
// The credit is exceeded by at most one frame or batch. The frames of a session
// are in offset order. At most kFramesAhead frames are prepared, or more if
// they are small, and at most kSessionsPerStreamMax sessions are open. If a
// client does not read responses, its messages are not read either.
#ifndef BARNABAS_BROKER_SERVICE_FETCH_STREAM_H_
#define BARNABAS_BROKER_SERVICE_FETCH_STREAM_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/service/fetch_session.h"
#include "broker/service/raw_stream.h"
#include "broker/service/service_context.h"
#include "metadata/access/caller.h"
#include "proto/types/limits.h"

namespace barnabas::broker {

class FetchStream final : public RawStream {
 public:
  // Frames prepared while another one is being written.
  static constexpr int kFramesAhead = 3;
  // Other waiting messages. A client may add all sessions at once.
  static constexpr size_t kAnswersMax = kSessionsPerStreamMax;

  FetchStream(const ServiceContext* context, grpc::CallbackServerContext* call);

  void GoAway() override;
  void OnRulesChanged() override;
  void OnExpired(const absl::Status& why) override;

 private:
  void OnMessage(const grpc::ByteBuffer& message) override;
  void OnRefused(const absl::Status& why) override;
  void OnHalfClose() override;
  void OnStreamClosed() override;
  void OnDequeued(const Backlog& before) override;
  bool HasNextMessage() const override;

  // Everything below runs on the loop.
  absl::Status Take(const v1::FetchStreamRequest& message);
  // Returns the download that a time in the message needs, or null.
  SharedDownload DownloadFor(const v1::FetchStreamRequest& message) const;
  absl::Status TakeOpen(const v1::FetchOpen& open);
  absl::Status TakeAdd(const v1::AddSession& add);
  absl::Status TakeChange(const v1::ChangeSession& change);
  absl::Status TakeCredit(int64_t bytes);
  absl::Status Seek(const v1::Position& position, FetchSession* session);

  void Queue(FetchSession* session);
  void RemoveFromQueue(FetchSession* session);
  // Reads for queued sessions while there is credit and space.
  void Pump();
  // Reads one frame, or makes the session wait for records.
  void ReadOne(FetchSession* session, int64_t room);
  // Pumps again after a wait for the quota.
  void Throttle(absl::Duration wait);
  // Holds a small frame back until there are more records or the linger time is
  // over. Returns false if it must be sent now.
  bool HoldBack(FetchSession* session);
  void EndHold(FetchSession* session);
  // Sets the timer for the frame that is due next.
  void ArmLinger(absl::Duration now);
  void OnLinger();
  void Await(FetchSession* session);
  void FailSession(uint32_t id, const absl::Status& why);
  void FailCutOffSessions();
  void EndSession(FetchSession* session);

  void Fail(const absl::Status& why);
  void Send(v1::FetchStreamResponse response);
  void SendFrame(grpc::ByteBuffer message);
  bool HasRoom() const;
  // Reads the next message, unless too many responses wait.
  void ReadOn();
  void ArmHeartbeat(absl::Duration interval);
  // Runs `work` on the loop after `delay`, unless the call has ended. A timer
  // is set again only after it has run.
  enum class Timer { kHeartbeat, kLinger, kQuota };
  static constexpr size_t kTimers = 3;
  void SetTimer(Timer timer, absl::Duration delay,
                absl::AnyInvocable<void(FetchStream*)> work);
  // Called after each heartbeat interval. Sends a heartbeat and checks the
  // client's.
  void WriteHeartbeat(absl::Duration interval);
  // Runs `work` on the loop if the stream still exists.
  void OnLoop(absl::AnyInvocable<void(FetchStream*)> work);

  const ServiceContext* const context_;
  // Only Open changes it.
  access::Caller caller_;
  const uint64_t id_;
  env::EventLoop* const loop_;

  // Accessed on the loop only.
  v1::FetchOpen open_;
  bool opened_ = false;
  bool over_ = false;
  bool failed_ = false;
  // Intervals without a message from the client.
  int silences_ = 0;
  // While a message waits for a download, the client's heartbeats are not read.
  bool awaits_download_ = false;
  int64_t credit_ = 0;
  bool reading_paused_ = false;
  absl::flat_hash_map<uint32_t, std::unique_ptr<FetchSession>> sessions_;
  std::deque<uint32_t> queue_;
  // Sessions with a frame that is held back, by the time when it must be sent.
  std::set<std::pair<absl::Duration, uint32_t>> held_;
  int64_t held_bytes_ = 0;
  bool linger_armed_ = false;
  bool throttled_ = false;

  mutable absl::Mutex mutex_;
  bool full_ ABSL_GUARDED_BY(mutex_) = false;
  bool wrote_ ABSL_GUARDED_BY(mutex_) = false;
  bool gone_ ABSL_GUARDED_BY(mutex_) = false;
  std::array<env::TimerId, kTimers> timers_ ABSL_GUARDED_BY(mutex_) = {};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_FETCH_STREAM_H_
