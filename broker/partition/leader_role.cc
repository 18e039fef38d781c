#include "broker/partition/leader_role.h"

#include <glog/logging.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "broker/partition/batch_order.h"
#include "broker/partition/mirror_rules.h"
#include "metadata/image/topic_state.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {
namespace {

std::string ListOf(const std::vector<replica::Member>& members) {
  std::string text;
  for (const replica::Member& member : members) {
    if (!text.empty()) text += ", ";
    text += member.broker.ToString();
  }
  return text;
}

}  // namespace

LeaderRole::LeaderRole(const Deps& deps, const TopicCounters& counters,
                       Owner* owner)
    : deps_(deps),
      counters_(counters),
      owner_(owner),
      acks_(deps.metrics, &deps.loop->clock()) {}

replica::ReplicaEnds LeaderRole::OwnEnds() const {
  const log::PartitionLog::Facts facts = log_->facts();
  return {.written = facts.log_end,
          .durable = facts.durable_end,
          .log_start = facts.log_start};
}

void LeaderRole::Lead(std::shared_ptr<log::PartitionLog> log, const Term& term,
                      Offset high_watermark,
                      const PartitionSettings& settings) {
  replicas_ = term.replicas;
  if (state_.has_value() && state_->epoch() == term.epoch) {
    const PartitionEpoch before = state_->members().partition_epoch;
    state_->SetMembers(term.members, Now());
    RecordFoundTrim();
    if (term.members.partition_epoch > before) ReconnectOthers();
    Advance();
    return;
  }
  // With a new epoch of the same leader, the followers compare their logs
  // again. What is acknowledged later includes the batches that wait now.
  EndHandover();
  FailConfirmations(MakeError(ErrorCode::kFencedLeaderEpoch,
                              "the partition has a newer leader epoch",
                              "try again"));
  if (state_.has_value()) high_watermark = state_->high_watermark();
  for (auto& [broker, connection] : followers_) {
    connection.stream->OnLeadershipEnded(
        connection.session,
        MakeError(ErrorCode::kFencedLeaderEpoch,
                  "the partition has a newer leader epoch", "compare again"));
  }
  followers_.clear();
  found_trim_.reset();
  log_ = std::move(log);
  deps_.recent->BeginTerm();
  deps_.gate->BeginTerm(log_.get(), term.epoch);
  settings_ = settings;
  state_.emplace(
      replica::LeaderState::Options{
          .self = deps_.self,
          .epoch = term.epoch,
          .own = OwnEnds(),
          .high_watermark = std::max(high_watermark, log_->facts().log_start),
          .flush = settings.log.flush,
          .members = term.members,
          .lag_max = absl::Milliseconds(settings.replica_lag_ms_max),
          .disconnected_max =
              absl::Milliseconds(settings.broker_session_timeout_ms)},
      Now());
  published_high_watermark_ = state_->high_watermark();
  published_end_known_ = state_->IsEndKnown();
  published_confirmed_start_ = state_->confirmed_start();
  owner_->PublishConfirmedStart(published_confirmed_start_);
  owner_->Publish(published_high_watermark_, published_end_known_);
  Advance();
}

void LeaderRole::Configure(const PartitionSettings& settings) {
  settings_ = settings;
  if (!state_.has_value()) return;
  state_->SetFlush(settings.log.flush);
  state_->SetLimits(absl::Milliseconds(settings.replica_lag_ms_max),
                    absl::Milliseconds(settings.broker_session_timeout_ms));
  Advance();
}

void LeaderRole::ReconnectOthers() {
  // A broker may have lost its replica and got a new one, which begins with an
  // empty log. The positions of the first one must not count.
  for (auto next = followers_.begin(); next != followers_.end();) {
    const auto follower = next++;
    const BrokerId broker = follower->first;
    if (state_->IsInSync(broker)) continue;
    follower->second.stream->OnLeadershipEnded(
        follower->second.session,
        MakeError(ErrorCode::kVersionMismatch,
                  "the replicas of the partition have changed",
                  "compare again"));
    followers_.erase(follower);
    state_->OnFollowerGone(broker, /*failed=*/false, Now());
  }
}

void LeaderRole::Resign(const absl::Status& why) {
  for (auto& [broker, connection] : followers_) {
    connection.stream->OnLeadershipEnded(connection.session, why);
  }
  followers_.clear();
  deps_.recent->EndTerm();
  deps_.gate->EndTerm(why);
  state_.reset();
  handover_.reset();
  RefuseHeld(why);
  acks_.AbandonAll(why);
  FailConfirmations(why);
  for (StartWaiter& waiter : std::exchange(start_waiters_, {})) {
    waiter.done(why);
  }
}

void LeaderRole::RefuseHeld(const absl::Status& why) {
  for (const ProducedBatch& batch : std::exchange(held_, {})) {
    acks_.Refuse(batch, why);
  }
  if (gathering_.Empty()) return;
  for (const GatheredBatch& gathered : gathering_.Drain(kBatchBytesMax)) {
    for (const GatheredBatch::Part& part : gathered.parts) {
      acks_.Refuse(part.from, why);
    }
  }
}

void LeaderRole::Produce(ProducedBatch batch) {
  if (handover_.has_value()) {
    held_.push_back(std::move(batch));
    return;
  }
  if (batch.mirrored != nullptr) return AppendMirrored(batch);
  // A transaction from before a demotion must be able to end.
  const auto ends_transaction = [&] {
    const log::ProducerEntry* const entry =
        log_->FindEntry(batch.header.producer_id);
    return batch.header.IsMarker() && entry != nullptr && entry->IsOpen();
  };
  if (image::IsUnpromoted(settings_.mirror.get()) && !ends_transaction()) {
    // Kafka's clients add a partition to a transaction before they are refused.
    // Its marker must not take an offset of the source.
    if (batch.header.IsMarker()) return AcknowledgeEnd(batch);
    return acks_.Refuse(
        batch, MakeError(ErrorCode::kLeaderNotAvailable,
                         "the partition has not applied its promotion yet",
                         "try again"));
  }
  if (batch.records != nullptr) {
    Gather(std::move(batch));
    return;
  }
  // Keeps the order of a sender: the collected records came first.
  DrainGathered();
  if (batch.header.InTransaction() && !PassGate(&batch)) return;
  AppendOne(std::move(batch));
}

bool LeaderRole::PassGate(ProducedBatch* batch) {
  const TransactionGate::Verdict verdict = deps_.gate->Check(batch);
  if (verdict == TransactionGate::Verdict::kRepeated) AcknowledgeEnd(*batch);
  return verdict == TransactionGate::Verdict::kAppend;
}

void LeaderRole::AcknowledgeEnd(const ProducedBatch& batch) {
  const Offset end = log_->facts().log_end;
  acks_.Add(batch, {end, end}, state_->epoch(),
            {end, end, /*duplicate=*/true, std::nullopt});
  Advance();
}

void LeaderRole::AppendMirrored(const ProducedBatch& batch) {
  // The end of a demoted topic includes all records that were accepted before.
  DrainGathered();
  absl::Status status = CheckMirrorAppend(
      settings_.mirror.get(), *batch.mirrored->entry, log_->facts().log_end);
  if (!status.ok()) return acks_.Refuse(batch, status);
  int64_t bytes = 0;
  for (const record::BatchView& each : batch.mirrored->batches) {
    status = log_->AppendAsLeader({.header = each.header,
                                   .slices = {&each.bytes, 1},
                                   .mirrored = true},
                                  state_->epoch())
                 .status();
    if (!status.ok()) break;
    counters_.produced_records->Add(each.header.record_count);
    bytes += each.header.SizeBytes();
  }
  counters_.AddProduced(bytes);
  status.ok() ? AcknowledgeEnd(batch) : acks_.Refuse(batch, status);
  if (bytes > 0) AfterAppend({}, bytes);
  if (!status.ok()) OnAppendFailed(status);
}

void LeaderRole::Gather(ProducedBatch batch) {
  const log::LogConfig& config = settings_.log;
  const absl::Status added =
      gathering_.Add(&batch, config, deps_.loop->clock().WallMs());
  if (!added.ok()) {
    acks_.Refuse(batch, added);
    return;
  }
  if (gathering_.bytes() >= config.message_bytes_max) {
    DrainGathered();
    return;
  }
  // While a sync for waiting acknowledgements is in progress, collected records
  // belong to the next round in any case.
  if (deps_.syncer->IsSyncingForAcks()) return;
  if (drain_posted_) return;
  drain_posted_ = true;
  deps_.loop->PostAlways([this, owner = owner_->Share()] {
    drain_posted_ = false;
    DrainGathered();
  });
}

void LeaderRole::DrainGathered() {
  if (gathering_.Empty() || !state_.has_value()) return;
  const std::vector<GatheredBatch> drained =
      gathering_.Drain(settings_.log.message_bytes_max);
  for (const GatheredBatch& gathered : drained) {
    AppendGathered(gathered);
  }
}

void LeaderRole::AppendOne(ProducedBatch batch) {
  const absl::Status ordered = CheckBatchOrder(batch, *log_);
  if (!ordered.ok()) return acks_.Refuse(batch, ordered);
  absl::StatusOr<log::AppendOutcome> outcome =
      log_->AppendAsLeader({.header = batch.header,
                            .slices = batch.slices,
                            .any_first_sequence = batch.any_first_sequence},
                           state_->epoch());
  if (!outcome.ok()) {
    acks_.Refuse(batch, outcome.status());
    return OnAppendFailed(outcome.status());
  }
  if (!outcome->duplicate) {
    deps_.recent->Add(outcome->header, batch, !followers_.empty());
  }
  counters_.produced_records->Add(batch.header.record_count);
  counters_.AddProduced(batch.header.SizeBytes());
  acks_.Add(batch, {outcome->base_offset, outcome->next_offset},
            state_->epoch(), *outcome);
  AfterAppend(*outcome, batch.header.SizeBytes());
}

void LeaderRole::AppendGathered(const GatheredBatch& gathered) {
  const std::string_view bytes = gathered.bytes;
  const std::optional<record::BatchHeader> header =
      record::BatchHeader::Parse(bytes);
  CHECK(header.has_value()) << "a finished batch has a header";
  const absl::StatusOr<log::AppendOutcome> outcome = log_->AppendAsLeader(
      {.header = *header, .slices = absl::MakeConstSpan(&bytes, 1)},
      state_->epoch());
  if (!outcome.ok()) {
    for (const GatheredBatch::Part& part : gathered.parts) {
      acks_.Refuse(part.from, outcome.status());
    }
    return OnAppendFailed(outcome.status());
  }
  counters_.produced_records->Add(header->record_count);
  counters_.AddProduced(header->SizeBytes());
  for (const GatheredBatch::Part& part : gathered.parts) {
    const Offset begin = outcome->base_offset.Plus(part.first);
    acks_.Add(part.from, {begin, begin.Plus(part.count)}, state_->epoch(),
              *outcome);
  }
  AfterAppend(*outcome, header->SizeBytes());
}

void LeaderRole::OnAppendFailed(const absl::Status& why) {
  if (log_->facts().failed) return owner_->OnLogFailed(why);
  if (CodeOf(why) != ErrorCode::kDiskFull) return;
  // Even the reserve is used up. Not at once, because the caller may be in the
  // middle of several batches.
  deps_.loop->PostAlways([this, owner = owner_->Share()] { YieldToAny(); });
}

void LeaderRole::AfterAppend(const log::AppendOutcome& outcome, int64_t bytes) {
  if (deps_.disk != nullptr && !outcome.duplicate) deps_.disk->Wrote(bytes);
  // The followers get the batch before this broker syncs it, so that all
  // replicas sync at the same time.
  for (const auto& [broker, connection] : followers_) {
    connection.stream->OnAppended(connection.session);
  }
  deps_.syncer->OnAppended();
  state_->OnOwnEnds(OwnEnds(), Now());
  Advance();
}

void LeaderRole::OnSynced(const absl::Status& result) {
  if (!state_.has_value()) return;
  if (!result.ok()) {
    const absl::Status why = WithHint(result, "look at the disk of the broker");
    RefuseHeld(why);
    acks_.AbandonAll(why);
    return;
  }
  DrainGathered();
  state_->OnOwnEnds(OwnEnds(), Now());
  Advance();
}

PartitionAcks::Stored LeaderRole::StoredAt(v1::Acks acks, Offset end) const {
  PartitionAcks::Stored stored;
  stored.replicas = state_->ReplicasWith(end);
  // Where the leader is the only one of several replicas in sync, the
  // acknowledgement reports no more than what the leader has.
  const bool alone = acks == v1::ACKS_LEADER ||
                     (state_->members().isr.size() == 1 && replicas_ > 1);
  if (alone) {
    stored.durability = log_->facts().durable_end >= end
                            ? v1::DURABILITY_LEADER_DISK
                            : v1::DURABILITY_LEADER_MEMORY;
  } else {
    stored.durability = state_->IsDurableOnAll(end)
                            ? v1::DURABILITY_REPLICAS_DISK
                            : v1::DURABILITY_REPLICAS_MEMORY;
  }
  return stored;
}

void LeaderRole::PublishMarks() {
  const Offset high_watermark = state_->high_watermark();
  const bool end_known = state_->IsEndKnown();
  const Offset confirmed = state_->confirmed_start();
  const bool rose = high_watermark > published_high_watermark_;
  if (rose || end_known != published_end_known_) {
    published_high_watermark_ = high_watermark;
    published_end_known_ = end_known;
    owner_->Publish(high_watermark, end_known);
  }
  const bool start_rose = confirmed > published_confirmed_start_;
  if (start_rose) {
    published_confirmed_start_ = confirmed;
    owner_->PublishConfirmedStart(confirmed);
  } else if (!rose) {
    return;
  }
  for (const auto& [broker, connection] : followers_) {
    if (connection.unread && !start_rose) {
      connection.stream->OnUnreadCommit(connection.session);
    } else {
      connection.stream->OnMarksAdvanced(connection.session);
    }
  }
}

void LeaderRole::Advance() {
  // Readers start before the acknowledgements are written.
  PublishMarks();
  const Offset high_watermark = state_->high_watermark();
  acks_.Release(
      state_->own_position(), high_watermark,
      [this](v1::Acks acks, Offset end) { return StoredAt(acks, end); });
  if (deps_.reporter == nullptr) return;
  if (handover_.has_value()) ContinueHandover();
  if (!start_waiters_.empty()) ReleaseStartWaiters();
  if (!confirmations_.empty()) ContinueConfirmations();
  const std::optional<replica::IsrProposal> proposal = state_->Propose(Now());
  if (proposal.has_value()) Send(*proposal);
  // The high watermark no longer waits for a follower that took too long to
  // join.
  if (state_->high_watermark() > published_high_watermark_) return Advance();
  ArmTick();
}

void LeaderRole::Send(const replica::IsrProposal& proposal) {
  internal::v1::PartitionProposal request;
  request.set_topic_id(deps_.key.topic.ToString());
  request.set_partition(deps_.key.partition.value());
  request.set_leader_epoch(state_->epoch().value());
  request.set_partition_epoch(proposal.partition_epoch.value());
  for (const replica::Member& member : proposal.isr) {
    internal::v1::ReplicaIncarnation* added = request.add_isr();
    added->set_broker_id(member.broker.value());
    added->set_broker_epoch(member.epoch.value());
  }
  request.set_synced(proposal.synced);
  if (proposal.successor.has_value()) {
    request.set_successor(proposal.successor->value());
    VLOG(1) << "Partition " << deps_.key << ": proposes broker "
            << *proposal.successor << " as leader";
  } else {
    deps_.metrics->isr_changes()->Increment();
    LOG(INFO) << "Partition " << deps_.key << ": proposes the in-sync replicas "
              << ListOf(proposal.isr);
  }
  deps_.reporter->Propose(
      std::move(request),
      [this, owner = owner_->Share(), loop = deps_.loop,
       epoch = state_->epoch(), proposed = proposal.partition_epoch](
          const absl::Status& result, bool in_doubt) {
        // After a change that this broker has not applied yet, the metadata
        // decides what becomes of the proposal.
        const ErrorCode code = CodeOf(result);
        if (result.ok() || code == ErrorCode::kVersionMismatch ||
            code == ErrorCode::kFencedLeaderEpoch ||
            code == ErrorCode::kNotLeader) {
          return;
        }
        loop->PostAlways([this, owner, epoch, proposed, result, in_doubt] {
          if (!state_.has_value() || state_->epoch() != epoch) return;
          VLOG(1) << "Partition " << deps_.key
                  << ": the controller refused a proposal: "
                  << result.message();
          state_->OnProposalRefused(proposed, in_doubt, Now());
          Advance();
        });
      });
}

void LeaderRole::ArmTick() {
  const bool needed = state_->NeedsTick() || !acks_.Empty() ||
                      handover_.has_value() || !start_waiters_.empty() ||
                      !confirmations_.empty();
  if (!needed || std::exchange(tick_armed_, true)) return;
  // The ticks of all partitions are due together, and wake their loop once.
  const absl::Duration period = replica::LeaderState::kCaughtUpMax / 2;
  deps_.loop->After(period - Now() % (period / 5),
                    [this, weak = std::weak_ptr<void>(owner_->Share())] {
                      const std::shared_ptr<void> owner = weak.lock();
                      if (owner != nullptr) Tick();
                    });
}

void LeaderRole::Tick() {
  tick_armed_ = false;
  if (!state_.has_value()) return;
  acks_.AbandonExpired();
  Advance();
}

void LeaderRole::AddFollower(const replica::Member& follower,
                             std::shared_ptr<FollowerStream> stream,
                             uint32_t session) {
  if (!state_.has_value()) return;
  // The log may have grown, and the high watermark may have risen, since the
  // logs were compared.
  stream->OnAppended(session);
  stream->OnMarksAdvanced(session);
  if (state_->probe() > 0) stream->SendProbe(session, state_->probe());
  followers_[follower.broker] = Connection{std::move(stream), session};
  state_->OnFollowerConnected(follower, Now());
  Advance();
}

void LeaderRole::OnFollowerEnds(BrokerId follower, const FollowerStream* stream,
                                uint32_t session,
                                const replica::ReplicaEnds& ends) {
  const auto found = followers_.find(follower);
  if (!state_.has_value() || found == followers_.end() ||
      found->second.stream.get() != stream ||
      found->second.session != session) {
    return;
  }
  found->second.unread = ends.unread;
  state_->OnFollowerEnds(follower, ends, Now());
  Advance();
}

void LeaderRole::RemoveFollower(BrokerId follower, const FollowerStream* stream,
                                uint32_t session, const absl::Status& error) {
  const auto found = followers_.find(follower);
  if (!state_.has_value() || found == followers_.end() ||
      found->second.stream.get() != stream ||
      found->second.session != session) {
    return;
  }
  followers_.erase(found);
  LOG_IF(WARNING, !error.ok())
      << "Partition " << deps_.key << ": broker " << follower
      << " cannot copy it: " << error.message();
  state_->OnFollowerGone(follower, /*failed=*/!error.ok(), Now());
  Advance();
}

void LeaderRole::Yield(BrokerId successor) {
  if (!state_.has_value() || handover_.has_value()) return;
  if (!state_->IsInSync(successor) || !followers_.contains(successor)) return;
  DrainGathered();
  handover_ = Handover{successor, Now() + kYieldMax};
  Advance();
}

bool LeaderRole::YieldToAny() {
  if (!state_.has_value() || deps_.reporter == nullptr) return false;
  if (handover_.has_value()) return true;
  for (const auto& [broker, connection] : followers_) {
    // A follower with a full disk would hand the partition back.
    const auto ends = state_->PositionOf(broker).ends;
    if (!state_->IsInSync(broker) || !ends.has_value() || ends->disk_full)
      continue;
    Yield(broker);
    return handover_.has_value();
  }
  return false;
}

void LeaderRole::ContinueHandover() {
  const absl::Duration now = Now();
  if (handover_->proposed.has_value()) {
    // The controller accepts the proposal only for its partition epoch.
    const bool open = state_->HasOpenProposal() &&
                      state_->members().partition_epoch == *handover_->proposed;
    const bool late = now >= handover_->until;
    if (!open) return EndHandover();
    if (!late) return;
    return RefuseHeld(MakeError(
        ErrorCode::kLeaderNotAvailable,
        absl::StrCat("this broker hands the partition over to broker ",
                     handover_->successor.value(),
                     ", and no controller has decided yet"),
        "try again; if it lasts, see barnabas cluster health"));
  }
  // Batches that wait for this broker's sync would end as "perhaps stored".
  const bool syncing = state_->own_position() < log_->facts().log_end;
  if (!syncing || now >= handover_->until) {
    const std::optional<replica::IsrProposal> proposal =
        state_->ProposeSuccessor(handover_->successor);
    if (proposal.has_value()) {
      handover_->proposed = proposal->partition_epoch;
      handover_->until = now + kYieldDecisionMax;
      Send(*proposal);
      return;
    }
  }
  if (now >= handover_->until) EndHandover();
}

void LeaderRole::EndHandover() {
  if (!handover_.has_value()) return;
  handover_.reset();
  const absl::Status accepts =
      deps_.disk == nullptr ? absl::OkStatus() : deps_.disk->Check();
  for (ProducedBatch& batch : std::exchange(held_, {})) {
    if (accepts.ok() || batch.header.IsMarker()) {
      Produce(std::move(batch));
    } else {
      acks_.Refuse(batch, accepts);
    }
  }
}

void LeaderRole::AwaitLogStart(Offset log_start, LogSyncer::Done done,
                               bool always_records) {
  if (!state_.has_value()) {
    return done(MakeError(ErrorCode::kNotLeader,
                          "this broker no longer leads the partition",
                          "refresh metadata and try again"));
  }
  // A trim of evicted records takes effect only through the metadata.
  if ((replicas_ > 1 || always_records) &&
      state_->members().trimmed.value_or(log_start) < log_start) {
    RecordTrim(log_start);
  }
  start_waiters_.push_back({log_start, Now() + PartitionAcks::kWaitMax,
                            std::move(done), always_records});
  ReleaseStartWaiters();
  ArmTick();
}

void LeaderRole::OnStartInsideBatch(Offset log_start) {
  found_trim_ = log_start;
  RecordFoundTrim();
}

// Proposals keep their order, so the trim precedes the next in-sync replicas.
void LeaderRole::RecordFoundTrim() {
  const std::optional<Offset> recorded = state_->members().trimmed;
  if (!found_trim_.has_value() || !recorded.has_value()) return;
  if (*found_trim_ > *recorded) RecordTrim(*found_trim_);
  found_trim_.reset();
}

// The leader has trimmed its log before, because the controllers may need the
// space that this frees.
void LeaderRole::RecordTrim(Offset log_start) {
  internal::v1::PartitionProposal proposal;
  proposal.set_topic_id(deps_.key.topic.ToString());
  proposal.set_partition(deps_.key.partition.value());
  proposal.set_leader_epoch(state_->epoch().value());
  proposal.set_log_start(log_start.value());
  deps_.reporter->Propose(std::move(proposal),
                          [key = deps_.key](const absl::Status& result, bool) {
                            LOG_IF(WARNING, !result.ok())
                                << "The trim of partition " << key
                                << " was not recorded: " << result.message();
                          });
}

void LeaderRole::Confirm(LogSyncer::Done done) {
  if (confirmations_.size() >= kConfirmationsMax) {
    return done(MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(kConfirmationsMax,
                     " reads wait for the in-sync replicas of the partition"),
        "try again later"));
  }
  confirmations_.push_back(
      {state_->probe() + 1, Now() + kConfirmationMax, std::move(done)});
  ContinueConfirmations();
  if (!confirmations_.empty()) ArmTick();
}

void LeaderRole::ContinueConfirmations() {
  if (!state_->HasEnough()) {
    return FailConfirmations(MakeError(
        ErrorCode::kNotEnoughReplicas,
        absl::StrCat("the leader cannot confirm that it still leads, because "
                     "too few replicas are in sync: ",
                     state_->members().isr.size(), ", min.insync.replicas is ",
                     state_->members().needed),
        "wait for replicas to catch up, or lower min.insync.replicas"));
  }
  // One probe is on its way at a time. Callers that arrive meanwhile share the
  // next one.
  if (confirmations_.back().probe > state_->probe() &&
      state_->ConfirmedProbe() == state_->probe()) {
    const uint64_t probe = state_->BeginProbe();
    for (const auto& [broker, connection] : followers_) {
      connection.stream->SendProbe(connection.session, probe);
    }
  }
  const uint64_t confirmed = state_->ConfirmedProbe();
  const absl::Duration now = Now();
  while (!confirmations_.empty() &&
         (confirmations_.front().probe <= confirmed ||
          confirmations_.front().until <= now)) {
    Confirmation first = std::move(confirmations_.front());
    confirmations_.pop_front();
    first.done(first.probe <= confirmed
                   ? absl::OkStatus()
                   : MakeError(ErrorCode::kRequestTimedOut,
                               "not all in-sync replicas have confirmed that "
                               "this broker still leads the partition",
                               "refresh metadata and try again"));
  }
}

void LeaderRole::FailConfirmations(const absl::Status& why) {
  for (Confirmation& waiting : std::exchange(confirmations_, {})) {
    waiting.done(why);
  }
}

void LeaderRole::OnLogStartAdvanced() {
  if (!state_.has_value()) return;
  state_->OnOwnEnds(OwnEnds(), Now());
  for (const auto& [broker, connection] : followers_) {
    connection.stream->OnMarksAdvanced(connection.session);
  }
  Advance();
}

void LeaderRole::ReleaseStartWaiters() {
  Offset adopted = state_->LogStartOnAll();
  const std::optional<Offset> recorded = state_->members().trimmed;
  if (recorded.has_value() && replicas_ > 1) {
    // Every later leader applies the recorded trim.
    adopted = state_->HasEnough() ? std::min(adopted, *recorded) : *recorded;
  }
  const absl::Duration now = Now();
  std::vector<StartWaiter> waiting = std::exchange(start_waiters_, {});
  for (StartWaiter& waiter : waiting) {
    if (waiter.log_start <= adopted &&
        (!waiter.recorded || waiter.log_start <= recorded)) {
      waiter.done(absl::OkStatus());
    } else if (now >= waiter.until) {
      waiter.done(MakeError(
          ErrorCode::kRequestTimedOut,
          "not all in-sync replicas have removed the records yet; they will "
          "when they are available",
          "barnabas cluster health"));
    } else {
      start_waiters_.push_back(std::move(waiter));
    }
  }
}

}  // namespace barnabas::broker
