// Shard: coordinates the groups of one partition of __consumer_offsets, during
// one leader epoch of this broker.
//
// It passes sessions and calls to the pure GroupCore, whose rounds LogRounds
// carries out.
//
// When a step fails, all sessions and calls end with COORDINATOR_NOT_AVAILABLE.
// Members join again with their ids and keep their partitions. Calls of Kafka's
// clients that arrive before the shard has started wait for it, because these
// clients repeat a call only after a pause. All methods must be called on the
// loop of the Coordinator.
#ifndef BARNABAS_BROKER_COORDINATOR_SHARD_H_
#define BARNABAS_BROKER_COORDINATOR_SHARD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/coordinator/log_rounds.h"
#include "broker/coordinator/offset_applier.h"
#include "broker/group/group_core.h"
#include "broker/partition/aborted_orphans.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/loss_reports.h"
#include "broker/partition/partition.h"
#include "broker/partition/transaction_calls.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

// Sends a frame to a member. `left` and `failed` are the last ones.
using SendToMember = std::function<void(const v1::JoinSessionResponse&)>;
using GroupCallDone = absl::AnyInvocable<void(absl::StatusOr<group::Response>)>;
using KafkaCallDone =
    absl::AnyInvocable<void(absl::StatusOr<group::KafkaResponse>)>;

struct GroupCounters {
  explicit GroupCounters(env::Registry* registry);

  env::Counter* committed;
  env::Counter* refused;
  env::Counter* expired;
  std::map<v1::RebalanceCause, env::Counter*> rebalances;
};

class Shard final : public LogRounds {
 public:
  static constexpr size_t kCallsMax = 10 * size_t{1000};
  // How long a call of a Kafka client waits for the shard to start.
  static constexpr absl::Duration kStartPatience = absl::Seconds(2);

  // All outlive the shard.
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    OffsetApplier* applier = nullptr;
    const group::GroupCore::Metadata* metadata = nullptr;
    const GroupCounters* counters = nullptr;
    // May be null.
    ClockWatch* clock = nullptr;
    TransactionCalls* transactions = nullptr;
    AbortedOrphans* orphans = nullptr;
    LossReports* losses = nullptr;
  };

  Shard(const Deps& deps, const std::shared_ptr<Partition>& partition,
        LeaderEpoch epoch);

  // Join and Call require that this returns OK.
  absl::Status CheckAvailable() const;

  void Join(group::GroupCore::Joined joined, SendToMember send);
  // Both ignore sessions that have ended.
  void Receive(group::SessionId session, group::Frame frame);
  void Close(group::SessionId session);
  void Call(std::shared_ptr<const group::Request> request, GroupCallDone done);
  // It checks the availability itself.
  void Call(std::shared_ptr<const group::KafkaRequest> request,
            KafkaCallDone done);
  // Takes a `stage` or a `mark`, and checks the availability itself.
  void Call(std::shared_ptr<const transaction::Call> call,
            TransactionDone done);
  // It requires the availability.
  void Call(std::shared_ptr<const group::QueueCall> call, TransactionDone done);
  void EndOverdueCalls() override;

  // Ends all sessions and calls with `error`.
  void Stop(const absl::Status& error) override;
  void EndKafkaCalls(const absl::Status& error);

 private:
  struct EarlyCall {
    std::shared_ptr<const group::KafkaRequest> request;
    KafkaCallDone done;
    absl::Duration deadline;
  };

  // A group, a producer, and the number of its transaction.
  using StagedBy = std::tuple<std::string, ProducerId, TransactionNumber>;

  void Start() override;
  bool HasEvents() const override { return core_->HasEvents(); }
  absl::StatusOr<std::optional<std::vector<Batch>>> Plan() override;
  absl::StatusOr<env::Task> Complete() override;
  void OnFailed(const absl::Status& cause) override;

  // Like Stop, but the calls that wait for the start remain.
  void Interrupt(const absl::Status& error);
  void OnAdmitted(group::CallId id,
                  const std::shared_ptr<const transaction::Call>& call,
                  const absl::StatusOr<transaction::Answer>& answer);
  // Asks about the transactions that had staged offsets at the last inquiry
  // too, and discards the offsets of those that no coordinator knows (T6).
  void Inquire();
  void DiscardOrphan(const StagedBy& staged);
  void Enqueue(group::GroupCore::Event event);
  void Reply(group::GroupCore::Replies* replies);
  void Report(const group::GroupCore::Replies& replies) const;

  const Deps deps_;
  // Differs between all shards of a cluster, past and present.
  const uint64_t identity_;

  // Why the shard is stopped.
  absl::Status error_;
  std::optional<group::GroupCore> core_;
  std::map<group::SessionId, SendToMember> sessions_;
  std::map<group::CallId, GroupCallDone> calls_;
  std::map<group::CallId, KafkaCallDone> kafka_calls_;
  std::map<group::CallId, TransactionDone> transaction_calls_;
  // The offsets that wait for the coordinator of their transaction, by
  // producer: their group, and the number of a marker that has arrived
  // meanwhile.
  std::map<std::pair<int64_t, group::CallId>,
           std::pair<std::string, TransactionNumber>>
      admitting_;
  absl::Duration inquired_at_;
  std::set<StagedBy> staged_at_inquiry_;
  std::deque<EarlyCall> early_calls_;
  group::CallId last_call_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_SHARD_H_
