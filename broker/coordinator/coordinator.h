// Coordinator: the consumer groups and the transactions that this broker
// coordinates.
//
// It keeps a shard for each partition of __consumer_offsets and of
// __transaction_state that the broker leads, and passes sessions and calls to
// them. Until one of these topics exists, it has no timer and opens no table.
//
// All methods must be called on `loop`. Callbacks run there as well, perhaps
// immediately, and must not call the coordinator. The loop and the worker must
// stop before the coordinator is destroyed.
//
// Errors: NOT_COORDINATOR with the coordinator; COORDINATOR_NOT_AVAILABLE;
// UNSUPPORTED_FEATURE below the level of the topic; OVERLOADED; those of the
// cores.
#ifndef BARNABAS_BROKER_COORDINATOR_COORDINATOR_H_
#define BARNABAS_BROKER_COORDINATOR_COORDINATOR_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/coordinator/offset_applier.h"
#include "broker/coordinator/shard.h"
#include "broker/coordinator/shard_set.h"
#include "broker/coordinator/transaction_shard.h"
#include "broker/group/group_core.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/partition_table.h"
#include "broker/peer/peer_router.h"
#include "metadata/access/caller.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class Coordinator {
 public:
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    // One thread, which writes the table.
    env::WorkerPool* worker = nullptr;
    const PartitionTable* partitions = nullptr;
    env::Registry* registry = nullptr;
    // May be null. Offsets then always expire by age.
    ClockWatch* clock = nullptr;
    // Opens the table; see OffsetApplier.
    std::function<absl::StatusOr<std::shared_ptr<offsets::OffsetStore>>(
        bool discard)>
        open;
    CreateInternalTopic create_topic;
    // May be null if there are no other brokers.
    PeerNetwork* network = nullptr;
    // See TransactionCalls. Simulations shorten it.
    absl::Duration inquiry_interval = absl::Seconds(10);
    // The data directory is a copy.
    bool restored = false;
  };

  explicit Coordinator(Deps deps);

  // Call it after `partitions` has applied an image.
  void OnMetadataChanged();

  // `session` must be unique, and `frame` is the first one of its stream.
  void Join(const access::Caller& caller, group::SessionId session,
            group::Frame frame, SendToMember send);
  void Receive(group::SessionId session, group::Frame frame);
  // The stream has ended. Call it for every session, however it ended.
  void Close(group::SessionId session);

  // `index` is the partition of the request's group, or the one to list.
  void Call(PartitionIndex index, std::shared_ptr<const group::Request> request,
            GroupCallDone done);
  void Call(PartitionIndex index,
            std::shared_ptr<const group::KafkaRequest> request,
            KafkaCallDone done);
  // Answers a call of PeerRouter, if this broker is its receiver. The marker
  // for a partition is one of them.
  void Serve(std::shared_ptr<const transaction::Call> call,
             TransactionDone done);
  // Takes such calls to any broker.
  TransactionCalls* transactions() { return &router_; }
  PeerRouter* peers() { return &router_; }
  // Present and later calls of Kafka's clients and of transactions fail,
  // because the broker stops.
  void EndKafkaCalls();
  // Begins to create the topic if it is missing, and fails until it exists.
  absl::Status EnsureTopic(const InternalTopic& topic = kGroupState);

  // Pauses the rounds of transactions for `time`, or continues them if that is
  // zero. Calls `done` when none is being stored, or half of the time has
  // passed. Thread-safe.
  void PauseTransactions(absl::Duration time, std::function<void()> done);

  OffsetApplier& applier() { return applier_; }

  // Adds a warning while a restore may have torn transactions that are not
  // reported yet (T18). Unlike the other methods, it is thread-safe.
  void AddFindings(internal::v1::BrokerFaults* faults);

 private:
  void UpdateShards();
  void Tick();
  void WatchComparisons();
  void AwaitStoredRounds(absl::Duration until,
                         const std::function<void()>& done);
  // Returns the shard if it accepts requests.
  absl::StatusOr<std::shared_ptr<Shard>> Find(PartitionIndex index);
  void ServeSubject(const transaction::Call& call, TransactionDone done);
  void AppendMarker(const transaction::Call& call,
                    const TransactionDone& done) const;

  const Deps deps_;
  const GroupCounters counters_;
  const TransactionMetrics transaction_metrics_;
  env::Gauge* const session_count_;

  OffsetApplier applier_;
  PeerRouter router_;
  group::GroupCore::Metadata metadata_;
  transaction::TransactionCore::Metadata transaction_metadata_;
  // The number of partitions of every topic, to detect changes.
  std::vector<std::pair<TopicId, size_t>> topic_sizes_;
  ShardSet groups_;
  ShardSet transactions_;
  std::map<group::SessionId, std::weak_ptr<Shard>> sessions_;
  bool ticking_ = false;
  // The error of Kafka's calls after EndKafkaCalls.
  absl::Status ended_;
  std::atomic<bool> checks_restore_{deps_.restored};
  // Nothing has delayed a comparison of transactions since then.
  absl::Duration undelayed_since_ = absl::InfiniteDuration();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_COORDINATOR_H_
