// RelayedConsumer: the group member behind one Consume stream.
//
// It sends the records of a GroupReader as frames, and commits those that the
// client has answered with `done`. The public methods are thread-safe and post
// to the loop, on which everything else runs. Nothing blocks.
//
// In a Process stream, offsets with outputs are committed by a transaction.
// After a failed commit or a loss of partitions, the stream ends and commits no
// more. Under a quota, it sends records only as fast as their outputs are
// committed, and the wait for the quota counts for no timeout of the stream.
//
//   phase       event                                        next phase
//   kOpening    `open`                                       kReading
//   kOpening    any other event                              kEnded
//   kReading    the broker stops                             kDraining
//   kReading    the client closes, vanishes or is too slow;  kLeaving
//               an error
//   kDraining   all frames are done, or a timeout            kLeaving
//   kLeaving    committed and left the group, or a timeout   kEnded
#ifndef BARNABAS_BROKER_RELAY_RELAYED_CONSUMER_H_
#define BARNABAS_BROKER_RELAY_RELAYED_CONSUMER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/relay/frame_window.h"
#include "broker/relay/relay.h"
#include "client/group/group_reader.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// The stream to the client. The consumer calls it on its loop.
class RelayClient {
 public:
  struct Memory {
    // The memory is reserved while this exists.
    std::shared_ptr<const void> reservation;
    bool scarce = false;
  };

  virtual ~RelayClient() = default;

  virtual void Send(const v1::ConsumeResponse& response) = 0;
  // Whether so much waits to be written that no frames should be added. The
  // stream calls RelayedConsumer::Wake when this ends.
  virtual bool IsCongested() const = 0;
  // The same for the answers to requests.
  virtual bool IsFull() const = 0;
  // The bytes a second that the client may produce.
  virtual int64_t OutputRate() const = 0;
  // Asks for the next call of OnRequest.
  virtual void ReadRequest() = 0;
  // The memory of the last request, until ReadRequest.
  virtual Memory RequestMemory() const = 0;
  // Whether the next request has arrived, and waits for memory.
  virtual bool AwaitsMemory() const = 0;
  // Ends the stream after the responses so far. It is the last call.
  virtual void Close(const absl::Status& status) = 0;
};

class RelayedConsumer : public std::enable_shared_from_this<RelayedConsumer> {
 public:
  struct Deps {
    BrokerId self;
    access::Caller caller;
    std::string bootstrap;
    std::shared_ptr<env::EventLoop> loop;
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<RelayClient> client;
    // Called on the loop in kEnded. The owner keeps the consumer until then.
    std::function<void()> on_ended;
    // Null in a Consume stream.
    WriteOutputs write = nullptr;
  };

  explicit RelayedConsumer(Deps deps);

  // An error stands for a message that could not be parsed.
  void OnRequest(absl::StatusOr<v1::ConsumeRequest> request);
  // The client has half-closed the stream, or is gone.
  void OnRequestsEnded();
  void GoAway(const absl::Status& why);
  // Continues whatever can be continued. The first call starts the timeouts.
  void Wake();

 private:
  enum class Phase { kOpening, kReading, kDraining, kLeaving, kEnded };

  // Waits for room in the window: records for one or more frames, or `notice`.
  struct Unsent {
    std::unique_ptr<client::ConsumedRecords> records;
    size_t records_sent = 0;
    // The position after `records`.
    client::CommitOffset end;
    v1::ConsumeResponse notice;
    bool releases = false;

    // Revocations and losses do not wait for room.
    bool IsUrgent() const {
      return !notice.assignment().revoked().empty() ||
             !notice.assignment().lost().empty();
    }
  };

  // Runs `task` and then Advance on the loop, unless the consumer has ended.
  void Post(env::Task task);
  absl::Status TakeRequest(v1::ConsumeRequest& request);
  absl::Status Open(const v1::ConsumeOpen& open);
  absl::Status TakeDone(v1::ConsumeDone& done);
  absl::Status TakeCommit(const v1::ConsumeCommit& commit);
  absl::Status TakeControl(const v1::ConsumeControl& control);
  absl::Status Control(const v1::ConsumeControl& control,
                       const client::ConsumerPartition& partition);
  // Drops the records of the partition that are not done, and returns the
  // offset of the first one.
  std::optional<int64_t> Withdraw(const client::ConsumerPartition& partition);
  void Advance();
  // Notifies the client when it must not handle its frames, and when that ends.
  void UpdateHold();
  bool HasUrgent() const;
  absl::Duration SilenceMax() const;
  void CheckTimeouts();
  void AdvanceCommits();
  void CommitOutputs(const FrameWindow::Commit& commit);
  // The commit with an offset of `partition` waits for a quota.
  void OnThrottled(const v1::ConsumePartition& partition);
  int64_t OutputRate() const;
  // Whether no request is read until the next commit begins.
  bool HasEnoughOutputs() const;
  // Ends a Process stream whose later offsets must not be committed.
  void Abandon(const absl::Status& why);
  void Confirm(const absl::Status& status);
  absl::Status Deliver();
  void QueueChange(const client::GroupReader::Change& change);
  absl::Status QueueRecords();
  void SendRecords(Unsent* unsent);
  void SendFrame(FrameWindow::Frame frame, v1::ConsumeResponse* response);
  void Send(const v1::ConsumeResponse& response);
  // Enters kLeaving. The first error becomes the status of the stream.
  void Leave(const absl::Status& status);
  void End();
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }

  const Deps deps_;
  std::atomic<bool> wake_posted_ = false;

  // Set by `open`, with defaults and limits applied.
  v1::ConsumeOpen open_;
  std::unique_ptr<client::GroupReader> reader_;

  Phase phase_ = Phase::kOpening;
  absl::Status status_;
  std::deque<Unsent> unsent_;
  FrameWindow window_;
  // The number of the window's commit that is under way.
  uint64_t commit_ = 0;
  // The outputs that belong to the next commit.
  v1::WriteRequest outputs_;
  int64_t output_bytes_ = 0;
  int64_t output_memory_ = 0;
  std::vector<RelayClient::Memory> output_reservations_;
  bool going_away_ = false;
  bool abandoned_ = false;
  bool needs_request_ = false;
  bool leave_sent_ = false;
  bool held_ = false;

  // The timeout of the phase. In kReading it runs while the member has no
  // session with the coordinator.
  absl::Duration phase_until_;
  absl::Duration owed_since_;
  absl::Duration sent_at_;
  absl::Duration throttle_reported_at_ = -absl::InfiniteDuration();
  env::TimerId timer_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_RELAY_RELAYED_CONSUMER_H_
