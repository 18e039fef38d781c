// SimProducer: an idempotent producer of one partition, on simulated time.
//
// Order, sequence numbers and retries are decided by the client's SendWindow;
// this class only sends, waits and connects, like the client's Sender. A
// connection belongs to one run of a broker. When it breaks, requests that were
// sent on it may still reach the broker. A batch without a result after the
// delivery timeout is reported to its caller.
#ifndef BARNABAS_TESTS_SIM_SIM_PRODUCER_H_
#define BARNABAS_TESTS_SIM_SIM_PRODUCER_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/common.pb.h"
#include "broker/partition/produced_batch.h"
#include "client/producer/send_window.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"
#include "tests/sim/broker_node.h"
#include "tests/sim/produce_history.h"
#include "tests/sim/sim_links.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::sim {

class SimProducer {
 public:
  struct Options {
    // The id of this client on the links, and of its records.
    int32_t id = 0;
    TopicPartition partition;
    v1::Acks acks = v1::ACKS_ALL;
    // Number of keys in use at a time; 0 for records without keys.
    int64_t keys = 0;
    // The longest time between two batches.
    absl::Duration pause_max = absl::Milliseconds(40);
    absl::Duration delivery_timeout = absl::Seconds(12);
  };
  // A leader, and the epoch in which it leads. Null if there is none.
  struct Leader {
    BrokerNode* broker = nullptr;
    LeaderEpoch epoch = kNoLeaderEpoch;
  };
  struct Deps {
    support::SimScheduler* scheduler = nullptr;
    env::EventLoop* loop = nullptr;
    SimLinks* links = nullptr;
    // Returns the leader according to the metadata of any broker.
    std::function<Leader(const TopicPartition&)> find_leader;
    // Called with each receipt.
    std::function<void(const TopicPartition&, v1::Acks, int32_t records,
                       const broker::ProduceReceipt&)>
        on_receipt;
    ProduceHistory* history = nullptr;
  };

  SimProducer(const Options& options, const Deps& deps);

  void Start() { Turn(); }
  // Sends no new records.
  void Finish() { finishing_ = true; }
  // Whether every record has an answer.
  bool IsIdle() const { return window_.IsIdle(); }

 private:
  class Connection;

  uint64_t Draw(uint64_t end) { return deps_.scheduler->Draw() % end; }
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }
  // Sends what can be sent, and calls itself again.
  void Turn();
  void Expire();
  // Returns the latest known leader if it runs. Like the ClusterTable of
  // clients, ignores older epochs.
  BrokerNode* FindLeader();
  // Leaves a broker that is down or silent.
  void CheckConnection();
  client::PendingBatchPtr NewBatch();
  void Send(client::PendingBatchPtr batch);
  void OnAnswer(uint64_t frame,
                const absl::StatusOr<broker::ProduceReceipt>& answer);
  void Break();
  void Complete(client::PendingBatchPtr batch,
                const absl::StatusOr<client::Delivery>& outcome);
  void Fail(client::PendingBatchPtr batch, const absl::Status& why);

  const Options options_;
  const Deps deps_;

  client::SendWindow window_{5};
  client::ProducerIdentity identity_;
  Leader leader_;
  std::shared_ptr<Connection> connection_;
  uint64_t frames_ = 0;
  uint64_t records_ = 0;
  absl::Duration not_before_;
  // The last answer, or the last batch that was sent to an idle broker.
  absl::Duration last_sign_;
  absl::Status refused_;
  bool finishing_ = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_PRODUCER_H_
