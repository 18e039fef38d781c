// DispatchContext: what all queues of a broker share.
//
// It selects the loop of a queue, sends calls to other brokers, and keeps the
// counts, metrics and findings of the broker. All methods are thread-safe.
#ifndef BARNABAS_BROKER_DISPATCH_DISPATCH_CONTEXT_H_
#define BARNABAS_BROKER_DISPATCH_DISPATCH_CONTEXT_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/internal/v1/queue_state.pb.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/peer/peer_router.h"
#include "broker/queue/queue_partition.h"
#include "broker/requests/broker_context.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

using CoordinatorCall = internal::v1::QueueCoordinatorCall;
using CoordinatorAnswer = internal::v1::QueueCoordinatorAnswer;
using CoordinatorDone = std::function<void(absl::StatusOr<CoordinatorAnswer>)>;
using QueueLeaderCall = internal::v1::QueueLeaderCall;
using LeaderAnswer = internal::v1::QueueLeaderAnswer;
using LeaderDone = std::function<void(absl::StatusOr<LeaderAnswer>)>;

// Simulations lower them.
struct QueueLimits {
  queue::PartitionLimits partition = {};
  // In all partitions that the broker leads.
  int64_t unfinished_max = 2'000'000;
  // A partition without a call for this time is removed from memory.
  absl::Duration idle_max = absl::Minutes(5);
  // The last part of `unfinished_max` is divided equally among the queues.
  int64_t reserve_percent = 15;
  // Each partition may have this many unfinished records, even above
  // `unfinished_max`. The stored progress of other queues can exceed that limit
  // after a failover.
  int64_t unfinished_min = 200;
};

internal::v1::QueuePlace PlaceOf(const TopicPartition& partition);
TopicPartition PartitionOf(const internal::v1::QueuePlace& place);
SubjectCall CallTo(SubjectCall::Subject subject, const TopicPartition& target,
                   const google::protobuf::Message& body);

class DispatchContext {
 public:
  DispatchContext(const BrokerContext* broker, PeerRouter* peers,
                  env::Registry* registry, const QueueLimits& limits);

  const BrokerContext& broker() const { return *broker_; }
  const QueueLimits& limits() const { return limits_; }
  queue::Instant Now() const;
  absl::Duration Monotonic() const { return broker_->clock->Monotonic(); }

  size_t LoopIndexOf(const std::string& queue) const;
  env::EventLoop* LoopOf(const std::string& queue) const {
    return broker_->reading->At(LoopIndexOf(queue));
  }

  // As PeerRouter::CallSubject. `done` runs on `loop`.
  template <typename Answer>
  void Call(SubjectCall&& call, absl::Duration timeout, env::EventLoop* loop,
            std::function<void(absl::StatusOr<Answer>)> done) const {
    peers_->CallSubject(
        std::move(call), timeout,
        [loop, done = std::move(done)](absl::StatusOr<std::string> body) {
          loop->PostAlways([done, body = std::move(body)] {
            if (!body.ok()) return done(body.status());
            Answer answer;
            if (!answer.ParseFromString(*body))
              return done(MalformedPeerMessage());
            done(std::move(answer));
          });
        });
  }
  // `done` runs on the loop of the queue.
  void CallCoordinator(const CoordinatorCall& call, absl::Duration timeout,
                       CoordinatorDone done) const;

  // Returns how many records the broker lets become unfinished in a partition
  // of `queue` that has `held` such records. The result may be negative.
  int64_t AdmitRoom(const std::string& queue, int64_t held) const;
  // Counts the partitions of `queue` that are in memory.
  void AddPartitions(const std::string& queue, int64_t change);
  void AddUnfinished(int64_t change);
  // Counts a call that begins to wait, or fails with OVERLOADED.
  absl::Status BeginWait();
  void EndWait();

  void CountDeliveries(int64_t count) const { deliveries_->Add(count); }
  void CountExpired(int64_t count) const { expired_->Add(count); }
  void CountSettlements(queue::Action action, int64_t count) const {
    settlements_[static_cast<size_t>(action)]->Add(count);
  }

  // Notes why a partition has stopped, or cannot write its dead letters. OK
  // removes the note.
  void SetFault(v1::HealthKind kind, const std::string& queue,
                const TopicPartition& partition, const absl::Status& why);
  // Adds a warning for each such queue and kind.
  void AddFindings(internal::v1::BrokerFaults* faults) const;

 private:
  const BrokerContext* const broker_;
  PeerRouter* const peers_;
  const QueueLimits limits_;
  env::Counter* const deliveries_;
  env::Counter* const expired_;
  env::Gauge* const unfinished_gauge_;
  // In the order of queue::Action.
  std::array<env::Counter*, 6> settlements_{};

  std::atomic<int64_t> unfinished_ = 0;
  std::atomic<int32_t> waiting_ = 0;
  // No other lock is taken while this one is held.
  mutable absl::Mutex mutex_;
  std::map<std::string, int64_t> partition_counts_ ABSL_GUARDED_BY(mutex_);
  std::map<std::pair<v1::HealthKind, std::string>,
           std::map<TopicPartition, absl::Status>>
      faults_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_DISPATCH_CONTEXT_H_
