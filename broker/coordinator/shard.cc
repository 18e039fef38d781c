#include "broker/coordinator/shard.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "broker/peer/peer_router.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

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

Shard::Shard(const Deps& deps, const std::shared_ptr<Partition>& partition,
             LeaderEpoch epoch)
    : LogRounds(deps.loop, deps.applier, partition, epoch),
      deps_(deps),
      identity_(SplitMix64(static_cast<uint64_t>(epoch.value()) << 32 |
                           static_cast<uint64_t>(index().value()))),
      error_(CoordinatorNotAvailable(NotApplied(*partition))) {}

absl::Status Shard::CheckAvailable() const {
  if (!core_.has_value()) return WhyStopped(error_);
  if (calls_.size() + kafka_calls_.size() + transaction_calls_.size() <
      kCallsMax)
    return absl::OkStatus();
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

void Shard::Call(std::shared_ptr<const group::KafkaRequest> request,
                 KafkaCallDone done) {
  if (!core_.has_value() && early_calls_.size() < kCallsMax) {
    early_calls_.push_back({std::move(request), std::move(done),
                            Now().monotonic + kStartPatience});
    return;
  }
  const absl::Status available = CheckAvailable();
  if (!available.ok()) return done(available);
  kafka_calls_[++last_call_] = std::move(done);
  Enqueue(group::GroupCore::KafkaCalled{last_call_, std::move(request)});
}

void Shard::Call(std::shared_ptr<const transaction::Call> call,
                 TransactionDone done) {
  const absl::Status available = CheckAvailable();
  if (!available.ok()) return done(available);
  const group::CallId id = ++last_call_;
  transaction_calls_[id] = std::move(done);
  const int64_t producer = call->producer().producer_id();
  if (call->has_mark()) {
    const TransactionNumber number(call->mark().number());
    for (auto each = admitting_.lower_bound({producer, 0});
         each != admitting_.end() && each->first.first == producer; ++each) {
      auto& [name, marked] = each->second;
      if (name == call->mark().participant().group() && IsLater(number, marked))
        marked = number;
    }
    return Enqueue(
        group::GroupCore::TransactionCalled{id, std::move(call), number});
  }
  const std::string& name = call->stage().request().group();
  admitting_[{producer, id}] = {name, kNoTransaction};
  transaction::Call admit;
  admit.set_transactional_id(call->transactional_id());
  *admit.mutable_producer() = call->producer();
  admit.mutable_admit()->add_participants()->set_group(name);
  admit.mutable_admit()->set_add(call->stage().add());
  if (call->has_connection()) {
    auto* const origin = admit.mutable_admit()->mutable_origin();
    *origin->mutable_connection() = call->connection();
    origin->set_use(internal::v1::RequestOrigin::USE_OFFSETS);
    origin->set_arrival(absl::ToInt64Nanoseconds(Now().monotonic));
    for (const v1::GroupOffset& offset : call->stage().request().offsets())
      origin->set_fingerprint(
          origin->fingerprint() +
          std::hash<std::string>()(offset.SerializeAsString()));
  }
  deps_.transactions->Call(
      std::move(admit), TransactionGate::kAdmissionPatience,
      [this, weak = weak_from_this(), id, call](const auto& answer) {
        if (const auto self = weak.lock()) OnAdmitted(id, call, answer);
      });
}

void Shard::Call(std::shared_ptr<const group::QueueCall> call,
                 TransactionDone done) {
  transaction_calls_[++last_call_] = std::move(done);
  Enqueue(group::GroupCore::QueueCalled{last_call_, std::move(call)});
}

void Shard::OnAdmitted(group::CallId id,
                       const std::shared_ptr<const transaction::Call>& call,
                       const absl::StatusOr<transaction::Answer>& answer) {
  const auto admission =
      admitting_.extract({call->producer().producer_id(), id});
  if (admission.empty()) return;
  if (!answer.ok())
    return transaction_calls_.extract(id).mapped()(answer.status());
  const TransactionNumber number(answer->transaction_number());
  if (IsLater(number, admission.mapped().second))
    return Enqueue(group::GroupCore::TransactionCalled{id, call, number});
  transaction_calls_.extract(id).mapped()(MakeError(
      ErrorCode::kInvalidProducerEpoch,
      "the transaction has ended before its offsets could be stored",
      "abort the transaction, which tells whether the producer may continue"));
}

void Shard::EndOverdueCalls() {
  while (!early_calls_.empty() &&
         early_calls_.front().deadline <= Now().monotonic) {
    early_calls_.front().done(CheckAvailable());
    early_calls_.pop_front();
  }
  if (core_.has_value() &&
      Now().monotonic - inquired_at_ >= deps_.transactions->inquiry_interval())
    Inquire();
}

void Shard::Inquire() {
  inquired_at_ = Now().monotonic;
  const std::set<StagedBy> earlier = std::exchange(staged_at_inquiry_, {});
  for (const auto& [name, producers] : core_->staged().groups()) {
    for (const auto& [producer, offsets] : producers) {
      const StagedBy staged(name, producer, offsets.number);
      staged_at_inquiry_.insert(staged);
      if (!earlier.contains(staged)) continue;
      transaction::Call call;
      call.mutable_producer()->set_producer_id(producer.value());
      call.mutable_inquire()->set_group(name);
      deps_.transactions->Call(
          std::move(call), TransactionGate::kAdmissionPatience,
          [this, weak = weak_from_this(), staged](const auto& answer) {
            if (!weak.expired() && answer.ok() && !answer->found())
              DiscardOrphan(staged);
          });
    }
  }
}

// The marker has usually arrived meanwhile, and this one then changes nothing.
// After a failure, the next inquiry tries again.
void Shard::DiscardOrphan(const StagedBy& staged) {
  const auto& [name, producer, number] = staged;
  const auto marker = std::make_shared<transaction::Call>();
  marker->mutable_producer()->set_producer_id(producer.value());
  marker->mutable_mark()->mutable_participant()->set_group(name);
  marker->mutable_mark()->set_number(number.value());
  Call(marker, [orphans = deps_.orphans,
                orphan = AbortedOrphans::Orphan{"group " + name, producer,
                                                Now().monotonic}](
                   const absl::StatusOr<transaction::Answer>& answer) {
    if (answer.ok() && answer->found()) orphans->Add(orphan);
  });
}

void Shard::Enqueue(group::GroupCore::Event event) {
  core_->Enqueue(std::move(event), Now());
  ScheduleRound();
}

void Shard::Start() {
  core_.emplace(deps_.self, Stored(),
                SplitMix64(identity_ + static_cast<uint64_t>(Now().wall_ms)) +
                    last_call_);
  for (EarlyCall& call : std::exchange(early_calls_, {}))
    Call(std::move(call.request), std::move(call.done));
}

absl::StatusOr<std::optional<std::vector<LogRounds::Batch>>> Shard::Plan() {
  group::GroupCore::Metadata metadata = *deps_.metadata;
  // After the wall clock was set, all offsets may look old.
  if (deps_.clock != nullptr && !deps_.clock->MayDeleteByAge())
    metadata.retention_ms.reset();
  const Offset restored_end(
      metadata.image.RemoteOf(partition().key()).restored_end());
  metadata.just_restored =
      restored_end > Offset(0) && restored_end == partition().high_watermark();
  return core_->Plan(metadata, Now());
}

absl::StatusOr<env::Task> Shard::Complete() {
  ASSIGN_OR_RETURN(group::GroupCore::Replies replies, core_->Complete());
  return [this, replies = std::move(replies)]() mutable { Reply(&replies); };
}

void Shard::Reply(group::GroupCore::Replies* replies) {
  Report(*replies);
  for (const auto& [id, frame] : replies->frames) {
    const auto session = sessions_.find(id);
    if (session == sessions_.end()) continue;
    session->second(frame);
    if (frame.has_left() || frame.has_failed()) sessions_.erase(session);
  }
  for (auto& [id, response] : replies->responses)
    calls_.extract(id).mapped()(std::move(response));
  for (auto& [id, answer] : replies->transactions)
    transaction_calls_.extract(id).mapped()(std::move(answer));
  for (auto& [id, response] : replies->kafka) {
    // EndKafkaCalls may have answered it.
    if (auto call = kafka_calls_.extract(id))
      call.mapped()(std::move(response));
  }
}

void Shard::Report(const group::GroupCore::Replies& replies) const {
  deps_.counters->committed->Add(replies.committed_offsets);
  deps_.counters->refused->Add(replies.refused_offsets);
  for (const auto& [group, rebalance] : replies.rebalances) {
    deps_.counters->rebalances.at(rebalance.cause())->Increment();
    // The leader of a classic group decides later which partitions move.
    const int32_t moved = rebalance.moved_count();
    LOG(INFO) << "Group " << group
              << (moved == 0 ? " rebalances"
                             : absl::StrCat(" moves ", moved, " partitions"))
              << " in epoch " << rebalance.group_epoch() << ", because "
              << rebalance.reason();
  }
  for (const auto& [queue, topic] : replies.deleted_jobs)
    deps_.losses->Add(LossReports::OfDeletedJobs(queue, topic));
  for (const auto& [group, count] : replies.expired_offsets) {
    deps_.counters->expired->Add(count);
    LOG(INFO) << "Deleted " << count << " offsets of group " << group
              << ", because their topics were deleted or had no commit and no "
                 "subscription for offsets.retention.ms";
  }
}

void Shard::OnFailed(const absl::Status& cause) {
  // The hints of a partition are for producers.
  const absl::Status error =
      CoordinatorNotAvailable(WithHint(cause, HintOf(NotApplied(partition()))));
  LOG_IF(WARNING, core_.has_value() && error != error_)
      << "The groups in partition " << index() << " of " << kOffsetsTopic
      << " are interrupted: " << cause.message();
  Interrupt(error);
}

void Shard::Stop(const absl::Status& error) {
  Interrupt(error);
  EndKafkaCalls(error);
}

void Shard::EndKafkaCalls(const absl::Status& error) {
  for (auto& [id, done] : std::exchange(kafka_calls_, {})) done(error);
  for (EarlyCall& call : std::exchange(early_calls_, {})) call.done(error);
}

void Shard::Interrupt(const absl::Status& error) {
  Halt();
  error_ = error;
  core_.reset();
  v1::JoinSessionResponse frame;
  *frame.mutable_failed() = ToProto(error);
  for (const auto& [id, send] : std::exchange(sessions_, {})) send(frame);
  // Unlike NOT_COORDINATOR, this code says that a call may have taken effect.
  const absl::Status in_doubt =
      CodeOf(error) == ErrorCode::kCoordinatorNotAvailable
          ? error
          : CoordinatorNotAvailable(error);
  for (auto& [id, done] : std::exchange(calls_, {})) done(in_doubt);
  admitting_.clear();
  for (auto& [id, done] : std::exchange(transaction_calls_, {})) done(in_doubt);
  // Kafka's clients treat both codes alike.
  for (auto& [id, done] : std::exchange(kafka_calls_, {})) done(error);
}

}  // namespace barnabas::broker
