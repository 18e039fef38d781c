#include "broker/remote/backfill_step.h"

#include <glog/logging.h>

#include <algorithm>
#include <string>
#include <utility>

#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/log_prefix.h"

namespace barnabas::broker {
namespace {

// Reading from a folder has no timeout of its own.
constexpr int64_t kBlockTimeoutBytes = 8 * kMiB;
constexpr int kBackfillBlocksAhead = 2;

// Call it on the loop of the partition.
absl::Status PrependToLog(Partition& partition, const log::LogPrefix& prefix) {
  // A trim or the end of tiering may have overtaken the step.
  const RemoteRange remote = partition.remote();
  if (!remote.HasRecords() || prefix.work().range.begin < remote.start)
    return NotYet("the start of the partition has moved");
  RETURN_IF_ERROR(partition.RunOnReplica(
      [&](const PartitionSettings&, Offset committed, log::PartitionLog* log) {
        return remote.IsReachedBy(*log)
                   ? log->cleaning().Prepend(prefix, committed)
                   : NotYet("the replica has not reached the end of the store");
      }));
  partition.leader()->OnLogStartAdvanced();
  VLOG(1) << "Partition " << partition.key() << " has the offsets from "
          << prefix.work().range.begin << " on again";
  return absl::OkStatus();
}

class StepRun : public std::enable_shared_from_this<StepRun> {
 public:
  StepRun(std::shared_ptr<ReplicaContext> replica, BackfillStep step,
          std::function<void(const BackfillOutcome&)> done)
      : replica_(std::move(replica)),
        step_(std::move(step)),
        done_(std::move(done)) {}

  void Start() {
    if (!step_.store_begin.has_value()) return TryNextPeer();
    Read(*step_.store_begin);
  }

 private:
  struct Batches {
    Offset begin;
    std::string bytes;
    log::AbortedList aborted;
  };

  void Read(Offset from) {
    const auto self = shared_from_this();
    if (replica_->stopped()) return Fail(NotYet("the replica was removed"));
    Charge(0);
    const absl::Duration delay = step_.rate->Delay(context_->Now());
    if (delay > absl::ZeroDuration()) {
      context_->loop->After(std::min(delay, absl::Seconds(1)),
                            [self, from] { self->Read(from); });
      return;
    }
    peer_.has_value() ? ReadPeer(from) : ReadStore(from);
  }

  void Charge(int64_t bytes) {
    step_.rate->Charge(bytes,
                       config::BrokerConfigOf(context_->image(), context_->self)
                           .replica_catchup_max_bytes_per_second(),
                       context_->Now());
  }

  void ReadStore(Offset from) {
    // Only the first of the two callbacks continues the step.
    const auto waiting =
        std::make_shared<std::shared_ptr<StepRun>>(shared_from_this());
    const env::TimerId timer =
        context_->loop->After(TransferTimeout(kBlockTimeoutBytes), [waiting] {
          if (const auto self = std::exchange(*waiting, nullptr))
            self->OnRead(SilentStore());
        });
    const auto end =
        context_->On([waiting, timer](absl::StatusOr<Batches> batches) {
          const auto self = std::exchange(*waiting, nullptr);
          if (self == nullptr) return;
          self->context_->loop->Cancel(timer);
          self->OnRead(std::move(batches));
        });
    const bool is_large = step_.bytes_max > context_->sizes.block_bytes;
    context_->archive().reader().Read(
        step_.manifest, {from, INT32_MAX, is_large ? kBackfillBlocksAhead : 0},
        [from, end](const absl::StatusOr<remote::RemoteReader::Batches>& read) {
          if (!read.ok()) return end(absl::StatusOr<Batches>(read.status()));
          end(absl::StatusOr<Batches>(
              Batches{from, std::string(read->bytes), read->aborted}));
        });
  }

  void ReadPeer(Offset from) {
    RemoteCall call = replica_->CallFor(step_.leader_epoch);
    call.set_positions(true);
    call.mutable_history()->set_begin(from.value());
    call.mutable_history()->set_end(step_.range.end.value());
    if (prefix_ == nullptr)
      call.mutable_history()->set_bytes_max(step_.bytes_max);
    context_->Call(
        *peer_, call, context_->sizes.block_bytes,
        [this, self = shared_from_this(),
         from](absl::StatusOr<RemoteAnswer> answer) {
          if (!answer.ok()) return OnRead(answer.status());
          if (!answer->has_history() && prefix_ == nullptr)
            return TryNextPeer();
          internal::v1::History& history = *answer->mutable_history();
          Batches batches{Offset(history.begin()),
                          std::move(*history.mutable_batches()),
                          {}};
          if (batches.begin < from || batches.bytes.empty() ||
              (prefix_ != nullptr && batches.begin != from))
            return OnRead(NotYet("a replica has evicted the records"));
          for (const auto& each : history.aborts())
            batches.aborted.push_back({ProducerId(each.producer_id()),
                                       Offset(each.first()),
                                       Offset(each.marker()), Offset(0)});
          OnRead(std::move(batches));
        });
  }

  void OnRead(absl::StatusOr<Batches> batches) {
    if (!batches.ok()) {
      (peer_.has_value() ? outcome_.peers : outcome_.store) = batches.status();
      const Offset intact =
          OffsetRangeOf(batches.status()).value_or(step_.range).end;
      // The chunks after a damaged one are still of use.
      if (!peer_.has_value() && remote::IsStoreDamage(batches.status()) &&
          intact < step_.range.end)
        return Abandon([this, intact] { Read(intact); });
      return Abandon([this] { TryNextPeer(); });
    }
    Charge(std::ssize(batches->bytes));
    batches_ = *std::move(batches);
    if (prefix_ != nullptr) return Add();
    OnPartition([this] { return StartPrefix(); }, &StepRun::Add);
  }

  absl::Status StartPrefix() {
    return partition_->RunOnReplica(
        [this](const PartitionSettings&, Offset,
               log::PartitionLog* log) -> absl::Status {
          if (log->facts().log_start != step_.range.end)
            return NotYet("the start of the log has moved");
          ASSIGN_OR_RETURN(prefix_,
                           log->cleaning().StartPrefix(batches_.begin));
          return absl::OkStatus();
        });
  }

  void Add() {
    const auto self = shared_from_this();
    const auto next = context_->On([this, self](const absl::Status& added) {
      if (!added.ok()) return Fail(added);
      if (!prefix_->IsComplete()) return Read(prefix_->next());
      OnPartition([this] { return PrependToLog(*partition_, *prefix_); },
                  &StepRun::Succeed);
    });
    context_->RunOnWorker([this, self, next] {
      const Batches batches = std::exchange(batches_, {});
      // The folder of a closed partition may belong to another log.
      absl::Status status = partition_->Log().status();
      if (status.ok()) status = prefix_->Add(batches.bytes, batches.aborted);
      next(status);
    });
  }

  void OnPartition(const std::function<absl::Status()>& work,
                   void (StepRun::*then)()) {
    const auto next = context_->On(
        [this, self = shared_from_this(), then](const absl::Status& status) {
          status.ok() ? (this->*then)() : Fail(status);
        });
    partition_->loop()->PostAlways([work, next] { next(work()); });
  }

  void TryNextPeer() {
    if (step_.peers.empty()) return done_(outcome_);
    peer_ = step_.peers.back();
    step_.peers.pop_back();
    Read(step_.range.begin);
  }

  void Succeed() {
    outcome_.advanced = true;
    done_(outcome_);
  }

  void Fail(const absl::Status& why) {
    outcome_.log = why;
    Abandon([this] { done_(outcome_); });
  }

  void Abandon(const std::function<void()>& then) {
    if (prefix_ == nullptr) return then();
    const auto self = shared_from_this();
    context_->RunOnWorker(
        [this, self, next = context_->On([self, then] { then(); })] {
          // The next log in the folder of a closed partition removes them.
          const absl::Status removed =
              partition_->Log().ok() ? prefix_->Abandon() : absl::OkStatus();
          LOG_IF(WARNING, !removed.ok())
              << "Unused files of partition " << partition_->key()
              << " stay until the next start: " << removed.message();
          prefix_ = nullptr;
          next();
        });
  }

  const std::shared_ptr<ReplicaContext> replica_;
  RemoteContext* const context_ = replica_->context();
  const std::shared_ptr<Partition> partition_ = replica_->partition();
  BackfillStep step_;
  const std::function<void(const BackfillOutcome&)> done_;

  // One task at a time uses these members, on any thread.
  std::optional<BrokerId> peer_;
  Batches batches_;
  std::unique_ptr<log::LogPrefix> prefix_;
  BackfillOutcome outcome_;
};

}  // namespace

void RunBackfillStep(std::shared_ptr<ReplicaContext> replica, BackfillStep step,
                     std::function<void(const BackfillOutcome&)> done) {
  std::make_shared<StepRun>(std::move(replica), std::move(step),
                            std::move(done))
      ->Start();
}

}  // namespace barnabas::broker
