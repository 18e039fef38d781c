#include "broker/coordinator/shard.h"

#include <glog/logging.h>

#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/seeded_bug.h"
#include "storage/record/batch_builder.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kRetryMs = 25;

// Passes the end of one stored batch to a callback.
class ReceiptSink final : public ProduceSink {
 public:
  explicit ReceiptSink(std::function<void(absl::StatusOr<Offset>)> done)
      : done_(std::move(done)) {}

  void Answer(uint64_t,
              const absl::StatusOr<ProduceReceipt>& receipt) override {
    if (!receipt.ok()) return done_(receipt.status());
    done_(receipt->end_offset);
  }
  void OnResponsesEnd() override {}

 private:
  const std::function<void(absl::StatusOr<Offset>)> done_;
};

group::StoredRecords RecordsOf(OffsetApplier* applier, PartitionIndex index) {
  return {.get =
              [=](std::string_view key) {
                return applier->store()->Get(index, key);
              },
          .scan =
              [=](std::string_view prefix, std::string_view from,
                  group::StoredRecords::Visit visit) {
                return applier->store()->Scan(index, prefix, from, visit);
              }};
}

absl::Status NotApplied(PartitionIndex index) {
  return MakeError(
      ErrorCode::kCoordinatorNotAvailable,
      absl::StrCat("partition ", index.value(), " of ", kOffsetsTopic,
                   " is not replicated and applied up to its end yet"),
      "try again; if this lasts, `barnabas cluster health` says why");
}

}  // namespace

absl::Status CoordinatorNotAvailable(const absl::Status& cause) {
  return WithRetryAfter(
      MakeError(ErrorCode::kCoordinatorNotAvailable,
                absl::StrCat("the coordinator of the group is not available: ",
                             cause.message()),
                HintOf(cause)),
      kRetryMs);
}

GroupCounters::GroupCounters(env::Registry* registry)
    : committed(
          registry->AddCounter("barnabas_group_committed_offsets_total",
                               "Offsets that consumer groups have committed.")),
      refused(registry->AddCounter("barnabas_group_refused_offsets_total",
                                   "Offsets in commits that were refused.")),
      expired(registry->AddCounter(
          "barnabas_group_expired_offsets_total",
          "Committed offsets that expired or whose topic was deleted.")) {
  for (int number = 1; number <= v1::RebalanceCause_MAX; ++number) {
    const auto cause = static_cast<v1::RebalanceCause>(number);
    const std::string label = absl::AsciiStrToLower(
        absl::StripPrefix(v1::RebalanceCause_Name(cause), "REBALANCE_CAUSE_"));
    rebalances[cause] = registry->AddCounter("barnabas_group_rebalances_total",
                                             "Rebalances of consumer groups.",
                                             {{"cause", label}});
  }
}

Shard::Shard(const Deps& deps, std::shared_ptr<Partition> partition,
             LeaderEpoch epoch)
    : deps_(deps),
      partition_(std::move(partition)),
      epoch_(epoch),
      error_(CoordinatorNotAvailable(NotApplied(index()))) {}

group::Instant Shard::Now() const {
  return {deps_.loop->clock().Monotonic(), deps_.loop->clock().WallMs()};
}

absl::Status Shard::CheckAvailable() const {
  if (!core_.has_value()) {
    const absl::Status table = deps_.applier->health();
    return table.ok() ? error_ : CoordinatorNotAvailable(table);
  }
  if (calls_.size() < kCallsMax) return absl::OkStatus();
  return MakeError(
      ErrorCode::kOverloaded,
      absl::StrCat(kCallsMax, " calls already wait for the coordinator"),
      "try again later");
}

void Shard::Join(group::GroupCore::Joined joined, SendToMember send) {
  sessions_[joined.session] = std::move(send);
  Enqueue(std::move(joined));
}

void Shard::Receive(group::SessionId session, group::Frame frame) {
  if (sessions_.contains(session))
    Enqueue(group::GroupCore::Received{session, std::move(frame)});
}

void Shard::Close(group::SessionId session) {
  if (sessions_.erase(session) > 0) Enqueue(group::GroupCore::Closed{session});
}

void Shard::Call(std::shared_ptr<const group::Request> request,
                 GroupCallDone done) {
  calls_[++last_call_] = std::move(done);
  Enqueue(group::GroupCore::Called{last_call_, std::move(request)});
}

void Shard::Enqueue(group::GroupCore::Event event) {
  core_->Enqueue(std::move(event), Now());
  ScheduleRound();
}

void Shard::Tick() {
  if (state_ != State::kStopped) return ScheduleRound();
  if (asking_) return;
  AskPartition(
      [epoch = epoch_](Partition& partition, const PartitionDone& done) {
        const auto positions = partition.Serve(epoch);
        if (!positions.ok()) return done(positions.status());
        // A truncation that began as a follower may still lower the log end.
        if (!partition.leader()->leading())
          return done(NotApplied(partition.key().partition));
        done(positions->log_end);
      });
}

void Shard::AskPartition(
    absl::AnyInvocable<void(Partition&, PartitionDone)> work) {
  asking_ = true;
  PartitionDone done = [weak = weak_from_this(), loop = deps_.loop,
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

void Shard::OnPartitionDone(State asked_in, const absl::StatusOr<Offset>& end) {
  asking_ = false;
  if (asked_in != state_) return;
  if (!end.ok()) return Fail(end.status());
  if (!batches_.empty()) return AppendNextBatch();
  awaited_ = *end;
  if (state_ == State::kStopped) {
    state_ = State::kStarting;
    deps_.applier->Recheck(index());
  } else {
    state_ = State::kApplying;
    if (SEEDED_BUG(kRepliesBeforeHighWatermark)) return EndRound();
  }
  OnTableChanged();
}

void Shard::OnTableChanged() {
  const std::optional<Offset> applied = deps_.applier->applied(index());
  if (!applied.has_value()) {
    if (core_.has_value()) Fail(NotApplied(index()));
    return;
  }
  if (*applied < awaited_) return;
  if (state_ == State::kStarting) {
    core_.emplace(deps_.self, RecordsOf(deps_.applier, index()));
    state_ = State::kIdle;
  } else if (state_ == State::kApplying) {
    EndRound();
  }
}

void Shard::ScheduleRound() {
  if (state_ != State::kIdle || std::exchange(round_scheduled_, true)) return;
  // Events that already wait in the loop's queue become part of the round.
  deps_.loop->PostAlways([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->BeginRound();
  });
}

void Shard::BeginRound() {
  round_scheduled_ = false;
  // The table may be unusable although its notification has not run yet.
  OnTableChanged();
  if (state_ != State::kIdle) return;
  const group::Instant now = Now();
  group::GroupCore::Metadata metadata = *deps_.metadata;
  // After the wall clock was set, all offsets may look old.
  if (deps_.clock != nullptr && !deps_.clock->MayDeleteByAge())
    metadata.retention_ms.reset();
  auto plan = core_->Plan(metadata, now);
  if (!plan.ok()) return OnReadFailed(plan.status());
  if (!plan->has_value()) {
    if (core_->HasEvents()) ScheduleRound();
    return;
  }
  state_ = State::kStoring;
  batches_.assign(std::make_move_iterator((*plan)->begin()),
                  std::make_move_iterator((*plan)->end()));
  if (!batches_.empty()) return AppendNextBatch();
  if (SEEDED_BUG(kReadsWithoutConfirmation)) return EndRound();
  AskPartition([epoch = epoch_, end = awaited_](Partition& partition,
                                                PartitionDone done) {
    partition.ConfirmLeadership(
        epoch, [end, done = std::move(done)](const absl::Status& confirmed) {
          if (!confirmed.ok()) return done(confirmed);
          done(end);
        });
  });
}

void Shard::AppendNextBatch() {
  const group::Instant now = Now();
  record::BatchBuilder builder;
  for (const group::Record& record : batches_.front())
    builder.Append(now.wall_ms, record.key, record.value);
  batches_.pop_front();
  const auto bytes = std::make_shared<const std::string>(builder.Finish());
  ProducedBatch batch;
  if (SEEDED_BUG(kRepliesBeforeHighWatermark)) batch.acks = v1::ACKS_LEADER;
  batch.leader_epoch = epoch_;
  batch.arrived = now.monotonic;
  batch.header = *record::BatchHeader::Parse(*bytes);
  batch.slices = {*bytes};
  batch.keeper = bytes;
  AskPartition([batch = std::move(batch)](Partition& partition,
                                          PartitionDone done) mutable {
    batch.sink = std::make_shared<ReceiptSink>(std::move(done));
    partition.Produce(std::move(batch));
  });
}

void Shard::EndRound() {
  auto replies = core_->Complete();
  if (!replies.ok()) return OnReadFailed(replies.status());
  state_ = State::kIdle;
  if (core_->HasEvents()) ScheduleRound();
  Report(*replies);
  for (const auto& [id, frame] : replies->frames) {
    const auto session = sessions_.find(id);
    if (session == sessions_.end()) continue;
    session->second(frame);
    if (frame.has_left() || frame.has_failed()) sessions_.erase(session);
  }
  for (auto& [id, response] : replies->responses)
    calls_.extract(id).mapped()(std::move(response));
}

void Shard::Report(const group::GroupCore::Replies& replies) const {
  deps_.counters->committed->Add(replies.committed_offsets);
  deps_.counters->refused->Add(replies.refused_offsets);
  for (const auto& [group, rebalance] : replies.rebalances) {
    deps_.counters->rebalances.at(rebalance.cause())->Increment();
    LOG(INFO) << "Group " << group << " moves " << rebalance.moved_count()
              << " partitions in epoch " << rebalance.group_epoch()
              << ", because " << rebalance.reason();
  }
  for (const auto& [group, count] : replies.expired_offsets) {
    deps_.counters->expired->Add(count);
    LOG(INFO) << "Deleted " << count << " offsets of group " << group
              << ", because their topics were deleted or had no commit and no "
                 "subscription for offsets.retention.ms";
  }
}

void Shard::OnReadFailed(const absl::Status& cause) {
  Fail(cause);
  deps_.applier->OnReadFailed(cause);
}

void Shard::Fail(const absl::Status& cause) {
  const absl::Status error = CoordinatorNotAvailable(cause);
  LOG_IF(WARNING, core_.has_value() && error != error_)
      << "The groups in partition " << index() << " of " << kOffsetsTopic
      << " are interrupted: " << cause.message();
  Stop(error);
}

void Shard::Stop(const absl::Status& error) {
  state_ = State::kStopped;
  error_ = error;
  core_.reset();
  batches_.clear();
  v1::JoinSessionResponse frame;
  *frame.mutable_failed() = ToProto(error);
  for (const auto& [id, send] : std::exchange(sessions_, {})) send(frame);
  // Unlike NOT_COORDINATOR, this code says that a call may have taken effect.
  const absl::Status in_doubt =
      CodeOf(error) == ErrorCode::kCoordinatorNotAvailable
          ? error
          : CoordinatorNotAvailable(error);
  for (auto& [id, done] : std::exchange(calls_, {})) done(in_doubt);
}

}  // namespace barnabas::broker
