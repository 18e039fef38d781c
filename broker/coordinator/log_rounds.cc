#include "broker/coordinator/log_rounds.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/peer/peer_router.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_builder.h"

namespace barnabas::broker {
namespace {

constexpr size_t kSavedRowBytes = 512 * 1024;

}  // namespace

absl::Status NotApplied(const Partition& partition) {
  return MakeError(
      ErrorCode::kCoordinatorNotAvailable,
      absl::StrCat("partition ", partition.key().partition.value(), " of ",
                   partition.topic(),
                   " is not replicated and applied up to its end yet"),
      "try again; if this lasts, `barnabas cluster health` says why");
}

LogRounds::LogRounds(env::EventLoop* loop, OffsetApplier* applier,
                     std::shared_ptr<Partition> partition, LeaderEpoch epoch)
    : loop_(loop),
      applier_(applier),
      partition_(std::move(partition)),
      epoch_(epoch) {}

table::StoredRecords LogRounds::Stored() const {
  const PartitionIndex number = TableOf(*partition_);
  return {.get =
              [applier = applier_, number](std::string_view key) {
                return applier->store()->Get(number, key);
              },
          .scan =
              [applier = applier_, number](std::string_view prefix,
                                           std::string_view from,
                                           table::StoredRecords::Visit visit) {
                return applier->store()->Scan(number, prefix, from, visit);
              }};
}

absl::Status LogRounds::WhyStopped(const absl::Status& error) const {
  const absl::Status store = applier_->health();
  return store.ok() ? error : CoordinatorNotAvailable(store);
}

void LogRounds::Tick() {
  if (state_ != State::kStopped) return ScheduleRound();
  if (asking_) return;
  AskPartition(
      [epoch = epoch_](Partition& partition, const PartitionDone& done) {
        const auto positions = partition.Serve(epoch);
        if (!positions.ok()) return done(positions.status());
        // A truncation that began as a follower may still lower the log end.
        if (!partition.leader()->leading()) return done(NotApplied(partition));
        done(positions->log_end);
      });
}

void LogRounds::AskPartition(
    absl::AnyInvocable<void(Partition&, PartitionDone)> work) {
  asking_ = true;
  PartitionDone done = [weak = weak_from_this(), loop = loop_,
                        state = state_](absl::StatusOr<Offset> end) {
    loop->PostAlways([weak, state, end = std::move(end)] {
      if (const auto self = weak.lock()) self->OnPartitionDone(state, end);
    });
  };
  partition_->loop()->PostAlways([partition = partition_,
                                  work = std::move(work),
                                  done = std::move(done)]() mutable {
    work(*partition, std::move(done));
  });
}

void LogRounds::OnPartitionDone(State asked_in,
                                const absl::StatusOr<Offset>& end) {
  asking_ = false;
  if (asked_in != state_) return;
  if (!end.ok()) return OnFailed(end.status());
  if (!batches_.empty()) return AppendNextBatch();
  awaited_ = *end;
  if (state_ == State::kStopped) {
    state_ = State::kStarting;
    applier_->Recheck(TableOf(*partition_));
  } else {
    state_ = State::kApplying;
  }
  OnTableChanged();
}

void LogRounds::OnTableChanged() {
  const std::optional<Offset> applied = applier_->applied(TableOf(*partition_));
  if (!applied.has_value()) {
    if (state_ != State::kStopped && state_ != State::kStarting)
      OnFailed(NotApplied(*partition_));
    return;
  }
  if (*applied < awaited_) return;
  if (state_ == State::kStarting) {
    Start();
    state_ = State::kIdle;
    if (HasEvents()) ScheduleRound();
  } else if (state_ == State::kApplying) {
    EndRound();
  }
}

void LogRounds::ScheduleRound() {
  if (state_ != State::kIdle || std::exchange(round_scheduled_, true)) return;
  // Events that already wait in the loop's queue become part of the round.
  loop_->PostAlways([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->BeginRound();
  });
}

void LogRounds::BeginRound() {
  round_scheduled_ = false;
  // The table may be unusable although its notification has not run yet.
  OnTableChanged();
  if (state_ != State::kIdle || loop_->clock().Monotonic() < paused_until_)
    return;
  const absl::StatusOr<bool> saving = StoreRowsAgain();
  if (!saving.ok()) return OnReadFailed(saving.status());
  if (*saving) return;
  auto plan = Plan();
  if (!plan.ok()) return OnReadFailed(plan.status());
  if (!plan->has_value()) {
    if (HasEvents()) ScheduleRound();
    return;
  }
  state_ = State::kStoring;
  batches_.assign(std::make_move_iterator((*plan)->begin()),
                  std::make_move_iterator((*plan)->end()));
  if (!batches_.empty()) return AppendNextBatch();
  AskPartition([epoch = epoch_, end = awaited_](Partition& partition,
                                                PartitionDone done) {
    partition.ConfirmLeadership(
        epoch, [end, done = std::move(done)](const absl::Status& confirmed) {
          if (!confirmed.ok()) return done(confirmed);
          done(end);
        });
  });
}

absl::StatusOr<bool> LogRounds::StoreRowsAgain() {
  if (unsaved_from_.has_value() && !partition_->damage().gives_up())
    unsaved_from_.reset();
  if (!unsaved_from_.has_value()) return false;
  Batch rows;
  size_t bytes = 0;
  RETURN_IF_ERROR(Stored().scan(
      "", *unsaved_from_, [&](std::string_view key, std::string_view value) {
        bytes += key.size() + value.size();
        if (bytes > kSavedRowBytes && !rows.empty()) return false;
        rows.push_back({std::string(key), std::string(value)});
        return true;
      }));
  if (rows.empty()) {
    unsaved_from_.reset();
    return false;
  }
  saving_until_ = rows.back().key + '\0';
  state_ = State::kStoring;
  batches_.push_back(std::move(rows));
  AppendNextBatch();
  return true;
}

void LogRounds::AppendNextBatch() {
  const int64_t now_ms = loop_->clock().WallMs();
  record::BatchBuilder builder;
  for (const table::Record& record : batches_.front())
    builder.Append(now_ms, record.key, record.value);
  batches_.pop_front();
  const auto bytes = std::make_shared<const std::string>(builder.Finish());
  ProducedBatch batch;
  batch.leader_epoch = epoch_;
  batch.arrived = loop_->clock().Monotonic();
  batch.header = *record::BatchHeader::Parse(*bytes);
  batch.slices = {*bytes};
  batch.keeper = bytes;
  AskPartition([batch = std::move(batch)](Partition& partition,
                                          PartitionDone done) mutable {
    batch.sink = std::make_shared<CallbackSink>(
        [done = std::move(done)](const auto& receipt) {
          if (!receipt.ok()) return done(receipt.status());
          done(receipt->end_offset);
        });
    partition.Produce(std::move(batch));
  });
}

void LogRounds::OnReadFailed(const absl::Status& cause) {
  OnFailed(cause);
  applier_->OnReadFailed(cause);
}

void LogRounds::EndRound() {
  if (saving_until_.has_value()) {
    unsaved_from_ = std::exchange(saving_until_, std::nullopt);
    state_ = State::kIdle;
    return ScheduleRound();
  }
  absl::StatusOr<env::Task> reply = Complete();
  if (!reply.ok()) return OnReadFailed(reply.status());
  state_ = State::kIdle;
  if (HasEvents()) ScheduleRound();
  (*reply)();
}

void LogRounds::Halt() {
  state_ = State::kStopped;
  batches_.clear();
  saving_until_.reset();
}

}  // namespace barnabas::broker
