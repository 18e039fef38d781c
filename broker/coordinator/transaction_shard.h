// TransactionShard: coordinates the transactions of one partition of
// __transaction_state, during one leader epoch of this broker.
//
// It passes calls to the pure TransactionCore, whose rounds LogRounds carries
// out, and repeats each marker until its participant has acknowledged it. When
// a step fails, all calls end with COORDINATOR_NOT_AVAILABLE; they may have
// taken effect. All methods must be called on the loop of the Coordinator.
#ifndef BARNABAS_BROKER_COORDINATOR_TRANSACTION_SHARD_H_
#define BARNABAS_BROKER_COORDINATOR_TRANSACTION_SHARD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/coordinator/log_rounds.h"
#include "broker/partition/loss_reports.h"
#include "broker/partition/transaction_calls.h"
#include "broker/transaction/transaction_core.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

struct TransactionMetrics {
  explicit TransactionMetrics(env::Registry* registry);

  env::Counter* committed;
  env::Counter* aborted;
  env::Histogram* commit_time;
  env::Gauge* oldest_age;
};

class TransactionShard final : public LogRounds {
 public:
  static constexpr size_t kCallsMax = 100 * size_t{1000};

  // All outlive the shard.
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    OffsetApplier* applier = nullptr;
    const transaction::TransactionCore::Metadata* metadata = nullptr;
    const TransactionMetrics* metrics = nullptr;
    // May be null.
    ClockWatch* clock = nullptr;
    TransactionCalls* participants = nullptr;
    LossReports* losses = nullptr;
  };

  TransactionShard(const Deps& deps,
                   const std::shared_ptr<Partition>& partition,
                   LeaderEpoch epoch);

  void Call(std::shared_ptr<const transaction::Call> call,
            TransactionDone done);
  void EndOverdueCalls() override;
  void Stop(const absl::Status& error) override;

  bool started() const { return core_ != nullptr; }
  // See TransactionCore.
  std::optional<int64_t> OldestStartMs() const {
    return core_ == nullptr ? std::nullopt : core_->OldestStartMs();
  }

 private:
  void Start() override;
  bool HasEvents() const override { return core_->HasEvents(); }
  absl::StatusOr<std::optional<std::vector<Batch>>> Plan() override;
  absl::StatusOr<env::Task> Complete() override;
  void OnFailed(const absl::Status& cause) override;

  void CarryOutEffects();
  void SendMarker(const transaction::Call& marker);

  const Deps deps_;

  // Why the shard is stopped.
  absl::Status error_;
  // Markers that are on their way refer to it weakly.
  std::shared_ptr<transaction::TransactionCore> core_;
  std::map<transaction::CallId, TransactionDone> calls_;
  transaction::CallId last_call_ = 0;
  absl::Duration warned_at_ = -absl::InfiniteDuration();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_TRANSACTION_SHARD_H_
