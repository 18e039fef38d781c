#include "broker/coordinator/transaction_shard.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/partition.h"
#include "broker/peer/peer_router.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kMarkerTimeout = absl::Seconds(10);
constexpr absl::Duration kMarkerPause = absl::Milliseconds(100);
constexpr absl::Duration kProbePause = absl::Milliseconds(500);

env::Counter* OutcomeCounter(env::Registry* registry, const char* outcome) {
  return registry->AddCounter("barnabas_transactions_total",
                              "Transactions that this coordinator has decided.",
                              {{"outcome", outcome}});
}

}  // namespace

TransactionMetrics::TransactionMetrics(env::Registry* registry)
    : committed(OutcomeCounter(registry, "committed")),
      aborted(OutcomeCounter(registry, "aborted")),
      commit_time(registry->AddHistogram(
          "barnabas_transaction_commit_seconds",
          "Time from the request to commit a transaction to its answer.",
          env::Scale::Seconds())),
      oldest_age(
          registry->AddGauge("barnabas_transaction_oldest_age_seconds",
                             "Age of the oldest transaction of this "
                             "coordinator that is open or lacks markers.")) {}

TransactionShard::TransactionShard(const Deps& deps,
                                   const std::shared_ptr<Partition>& partition,
                                   LeaderEpoch epoch)
    : LogRounds(deps.loop, deps.applier, partition, epoch),
      deps_(deps),
      error_(CoordinatorNotAvailable(NotApplied(*partition))) {}

void TransactionShard::Call(std::shared_ptr<const transaction::Call> call,
                            TransactionDone done) {
  if (core_ == nullptr) return done(WhyStopped(error_));
  if (calls_.size() >= kCallsMax) {
    return done(MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(kCallsMax, " calls already wait for the coordinator"),
        "try again later"));
  }
  if (call->end().commit()) {
    done = [deps = deps_, begin = Now().monotonic, done = std::move(done)](
               absl::StatusOr<transaction::Answer> answer) {
      if (answer.ok())
        deps.metrics->commit_time->Record(
            absl::ToInt64Nanoseconds(deps.loop->clock().Monotonic() - begin));
      done(std::move(answer));
    };
  }
  calls_[++last_call_] = std::move(done);
  core_->Enqueue(last_call_, std::move(call), Now());
  if (core_->HasEvents()) ScheduleRound();
  CarryOutEffects();
}

void TransactionShard::EndOverdueCalls() {
  if (core_ == nullptr) return;
  core_->EndOverdueWaits(Now());
  CarryOutEffects();
}

void TransactionShard::Start() {
  core_ = std::make_shared<transaction::TransactionCore>(deps_.self, index(),
                                                         Stored());
}

absl::StatusOr<std::optional<std::vector<LogRounds::Batch>>>
TransactionShard::Plan() {
  transaction::TransactionCore::Metadata metadata = *deps_.metadata;
  // After the wall clock was set, all ids may look old.
  if (deps_.clock != nullptr && !deps_.clock->MayDeleteByAge())
    metadata.expiration_ms.reset();
  auto plan = core_->Plan(metadata, Now());
  if (plan.ok()) CarryOutEffects();
  return plan;
}

absl::StatusOr<env::Task> TransactionShard::Complete() {
  core_->Complete();
  return [this] { CarryOutEffects(); };
}

void TransactionShard::CarryOutEffects() {
  transaction::TransactionCore::Effects effects = core_->TakeEffects();
  for (auto& [id, answer] : effects.answers)
    calls_.extract(id).mapped()(std::move(answer));
  for (const transaction::Call& marker : effects.markers) SendMarker(marker);
  for (const std::string& id : effects.forgotten) {
    deps_.losses->Add(
        {.subject = absl::StrCat("topic ", kTransactionsTopic),
         .message = absl::StrCat("partition ", index().value(),
                                 " has lost transactions of ",
                                 id.empty() ? "unknown ids" : "the id " + id,
                                 " that other partitions have, so these "
                                 "transactions may be incomplete"),
         .hint = "restart their producers, and check their output"});
  }
  for (const auto& decided : effects.decided) {
    (decided.commit ? deps_.metrics->committed : deps_.metrics->aborted)
        ->Increment();
    LOG_IF(INFO, !decided.cause.empty())
        << "The transaction of " << decided.id << " is aborted after "
        << decided.age << ", because " << decided.cause;
  }
}

void TransactionShard::SendMarker(const transaction::Call& marker) {
  // The shard owns the core, so it exists as long as the core does.
  const std::weak_ptr<void> alive = core_;
  deps_.participants->Call(
      marker, kMarkerTimeout,
      [this, alive, marker](const absl::StatusOr<transaction::Answer>& answer) {
        if (alive.expired()) return;
        if (answer.ok()) {
          core_->OnMarked(marker, *answer);
          return CarryOutEffects();
        }
        const bool probe = transaction::IsProbe(marker);
        if (!probe && Now().monotonic - warned_at_ >= kMarkerTimeout &&
            CodeOf(answer.status()) != ErrorCode::kShuttingDown) {
          warned_at_ = Now().monotonic;
          LOG(WARNING) << "A marker of " << marker.transactional_id()
                       << " is sent again: " << answer.status().message();
        }
        deps_.loop->After(probe ? kProbePause : kMarkerPause,
                          [this, alive, marker] {
                            if (!alive.expired()) SendMarker(marker);
                          });
      });
}

void TransactionShard::OnFailed(const absl::Status& cause) {
  // The hints of a partition are for producers.
  const absl::Status error =
      CoordinatorNotAvailable(WithHint(cause, HintOf(NotApplied(partition()))));
  LOG_IF(WARNING, core_ != nullptr && error != error_)
      << "The transactions in partition " << index() << " of "
      << kTransactionsTopic << " are interrupted: " << cause.message();
  Stop(error);
}

void TransactionShard::Stop(const absl::Status& error) {
  Halt();
  error_ = error;
  core_.reset();
  const absl::Status in_doubt =
      CodeOf(error) == ErrorCode::kCoordinatorNotAvailable
          ? error
          : CoordinatorNotAvailable(error);
  for (auto& [id, done] : std::exchange(calls_, {})) done(in_doubt);
}

}  // namespace barnabas::broker
