#include "broker/partition/partition.h"

#include <glog/logging.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "broker/partition/core/leader_state.h"
#include "broker/partition/log_report.h"
#include "broker/partition/mirror_rules.h"
#include "broker/partition/retention.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// Most waiting readers of a partition: far more than realistic numbers of
// consumers, but harmless.
constexpr size_t kReadersMax = 100 * 1000;

// A broker that starts leaves the in-sync replicas, or the partition has no
// leader. So this is true only after the log was compared with another one.
bool IsProvenBy(const Leadership& leadership) {
  return leadership.in_sync_here && leadership.leader.broker != kNoBroker;
}

}  // namespace

absl::Status NotLedHere(const Leadership& leadership, PartitionIndex partition,
                        std::string_view topic) {
  if (leadership.leader.broker != kNoBroker) {
    return WithLeader(
        MakeError(ErrorCode::kNotLeader,
                  absl::StrCat("this broker does not lead partition ",
                               partition.value(), " of ", AsAbsl(topic)),
                  "go to the broker that the detail names"),
        leadership.leader);
  }
  if (leadership.awaited.empty()) {
    return WithLeader(
        MakeError(ErrorCode::kLeaderNotAvailable,
                  absl::StrCat(
                      "partition ", partition.value(), " of ", AsAbsl(topic),
                      " has no leader until its replicas' logs are compared"),
                  "barnabas cluster health"),
        leadership.leader);
  }
  const bool one = leadership.awaited.size() == 1;
  const std::string brokers =
      absl::StrCat(one ? "broker " : "brokers ",
                   absl::StrJoin(leadership.awaited, ", ",
                                 [](std::string* text, BrokerId id) {
                                   absl::StrAppend(text, id.value());
                                 }));
  return WithLeader(
      MakeError(
          ErrorCode::kLeaderNotAvailable,
          absl::StrCat("partition ", partition.value(), " of ", AsAbsl(topic),
                       " is unavailable: the only in-sync ",
                       one ? "replica, " : "replicas, ", brokers,
                       one ? ", is down" : ", are down"),
          absl::StrCat("start ", brokers, " with its data directory")),
      leadership.leader);
}

Partition::Partition(const Deps& deps, const TopicPartition& key,
                     std::string topic, const PartitionSettings& settings)
    : deps_(deps),
      key_(key),
      topic_(std::move(topic)),
      counters_(deps.metrics->ForTopic(topic_)),
      readers_(kReadersMax),
      syncer_({.loop = deps.loop,
               .workers = deps.workers,
               .metrics = deps.metrics,
               .journal = deps.journal},
              this),
      leader_({.key = key,
               .self = deps.self,
               .loop = deps.loop,
               .syncer = &syncer_,
               .metrics = deps.metrics,
               .disk = deps.disk,
               .reporter = deps.reporter,
               .recent = &recent_,
               .gate = &gate_},
              counters_, this),
      follower_({.loop = deps.loop,
                 .syncer = &syncer_,
                 .metrics = deps.metrics,
                 .disk = deps.disk,
                 .network = deps.network,
                 .reporter = deps.reporter},
                this) {
  Published first;
  first.settings = settings;
  first.closed =
      MakeError(ErrorCode::kBrokerNotAvailable,
                absl::StrCat("partition ", key_.partition.value(), " of ",
                             topic_, " is being opened on this broker"),
                "try again in a moment");
  Replace(std::move(first));
}

std::shared_ptr<const Partition::Published> Partition::Snapshot() const {
  absl::MutexLock lock(&mutex_);
  return published_;
}

void Partition::Replace(Published next) {
  // Only a new leader can lack the remote end.
  const RemoteRange& remote = next.leadership.remote;
  next.incomplete = next.leadership.leading && next.log != nullptr &&
                    !leader_.leading() &&
                    (!remote.IsReachedBy(*next.log) ||
                     next.log->facts().log_end < remote.restored_end ||
                     tier_.AwaitsBackup(remote, *next.log) ||
                     (remote.HasRecords() && syncer_.lent()));
  now_ = std::make_shared<const Published>(std::move(next));
  std::shared_ptr<const Published> old = now_;
  absl::MutexLock lock(&mutex_);
  // The old object is destroyed after the lock is released.
  published_.swap(old);
}

PartitionSettings Partition::settings() const { return Snapshot()->settings; }

absl::Status Partition::CheckServed(const Published& now,
                                    std::optional<LeaderEpoch> epoch,
                                    ReadFrom from) const {
  const Leadership& leadership = now.leadership;
  const bool elsewhere =
      !leadership.leading && leadership.leader.broker != kNoBroker;
  // Clients need not know about the log of this broker if another one leads, or
  // may be elected.
  const bool others =
      leadership.replicated && leadership.replicas > 1 && !leadership.leading;
  if (now.ended || !(elsewhere || others)) RETURN_IF_ERROR(now.closed);
  const bool replica = from == ReadFrom::kAnyReplica && now.closed.ok() &&
                       leadership.replicated && elsewhere;
  if (!leadership.leading && !replica) {
    return NotLedHere(leadership, key_.partition, topic_);
  }
  if (now.incomplete) {
    return WithRetryAfter(
        MakeError(ErrorCode::kLeaderNotAvailable,
                  absl::StrCat("the leader of partition ",
                               key_.partition.value(), " of ", topic_,
                               " completes its log from the object store"),
                  "try again; if this lasts, run barnabas cluster health"),
        100);
  }
  return replica::CheckLeaderEpoch(leadership.epoch, epoch);
}

bool Partition::IsInSync(BrokerId broker) const {
  const std::shared_ptr<const Published> now = Snapshot();
  const std::vector<BrokerId>& isr = now->leadership.members.isr;
  return std::find(isr.begin(), isr.end(), broker) != isr.end();
}

replica::CommitMark Partition::CommittedMark() const {
  const std::shared_ptr<const Published> now = Snapshot();
  const replica::CommitMark& earlier = deps_.earlier_mark;
  if (now->log == nullptr) return earlier;
  const replica::CommitMark mark = MarkIn(*now->log, high_watermark());
  const bool superseded = std::max(earlier.epoch, LeaderEpoch(0)) <
                          now->leadership.causes.loss_epoch;
  if (superseded || now->proven || mark.end > earlier.end) return mark;
  // A log may have other records up to the same offset.
  return mark.end == earlier.end && earlier.epoch == kNoLeaderEpoch ? mark
                                                                    : earlier;
}

std::optional<internal::v1::LogReport> Partition::Report(
    internal::v1::LogReport::History at_start) const {
  using internal::v1::LogReport;
  const std::shared_ptr<const Published> now = Snapshot();
  const bool lost = CodeOf(now->closed) == ErrorCode::kCorruptLog;
  if (!now->opened || now->ended) return std::nullopt;
  if (now->leadership.leader.broker != kNoBroker && !lost) return std::nullopt;
  LogReport report;
  report.set_topic_id(key_.topic.ToString());
  report.set_partition(key_.partition.value());
  report.set_leader_epoch(now->leadership.epoch.value());
  report.set_history(now->proven ? LogReport::HISTORY_OPEN : at_start);
  const replica::CommitMark mark = CommittedMark();
  report.mutable_committed()->set_end(mark.end.value());
  report.mutable_committed()->set_epoch(mark.epoch.value());
  // The checksum of a batch does not cover its epoch.
  if (now->log == nullptr || now->log->facts().failed ||
      now->log->facts().last_epoch > now->leadership.epoch) {
    report.set_condition(lost ? LogReport::CONDITION_MISSING
                              : LogReport::CONDITION_UNUSABLE);
    const replica::CommitMark end = damage_.ElectableEnd();
    if (lost && end.end > Offset(0)) {
      report.mutable_repairable()->set_epoch(end.epoch.value());
      report.mutable_repairable()->set_end(end.end.value());
    }
    return report;
  }
  report.set_condition(IsDamaged() ? LogReport::CONDITION_DAMAGED
                                   : LogReport::CONDITION_INTACT);
  DescribeLog(*now->log, &report);
  return report;
}

bool Partition::IsCutOff(const Published& now,
                         NodeContacts::Evidence evidence) const {
  const Leadership& leadership = now.leadership;
  return deps_.contacts != nullptr && leadership.members.isr.size() > 1 &&
         !deps_.contacts->HeardAnySince(
             leadership.members.isr,
             deps_.loop->clock().Monotonic() -
                 absl::Milliseconds(now.settings.broker_session_timeout_ms),
             evidence);
}

absl::Status Partition::CheckNotReplaced() const {
  if (deps_.contacts == nullptr) return absl::OkStatus();
  const std::shared_ptr<const Published> now = Snapshot();
  const absl::Duration since =
      deps_.loop->clock().Monotonic() -
      absl::Milliseconds(now->settings.broker_session_timeout_ms);
  const replica::Members& members = now->leadership.members;
  for (const auto* electable : {&members.isr, &members.eligible}) {
    for (const BrokerId broker : *electable) {
      if (broker == deps_.self ||
          deps_.contacts->HeardAnySince({broker}, since,
                                        NodeContacts::Evidence::kLasting))
        continue;
      return MakeError(
          ErrorCode::kLeaderNotAvailable,
          absl::StrCat("this broker reaches neither a controller nor broker ",
                       broker.value(), ", which may lead partition ",
                       key_.partition.value(), " of ", topic_, " by now"),
          "ask another broker for the leader");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const log::PartitionLog>> Partition::Log()
    const {
  const std::shared_ptr<const Published> now = Snapshot();
  RETURN_IF_ERROR(now->closed);
  return std::shared_ptr<const log::PartitionLog>(now->log);
}

void Partition::Open(absl::StatusOr<std::unique_ptr<log::PartitionLog>> log,
                     Offset high_watermark) {
  opening_ = false;
  Published next = *now_;
  if (closing_) {
    // The partition was deleted while it was being opened.
    if (log.ok()) {
      next.log = *std::move(log);
      Replace(std::move(next));
    }
    CloseLog();
    return;
  }
  next.closed = log.status();
  next.opened = true;
  if (log.ok()) {
    next.log = *std::move(log);
    next.proven = IsProvenBy(next.leadership);
    SetVisible(
        CommittedIn(*next.log, {high_watermark, deps_.earlier_mark.epoch}),
        /*end_known=*/!next.leadership.leading);
  }
  Replace(std::move(next));
  if (!now_->closed.ok()) return;
  LOG_IF(WARNING, now_->log->facts().log_end < deps_.earlier_mark.end)
      << "The log of partition " << key_ << " (" << topic_
      << ") ends at offset " << now_->log->facts().log_end
      << ", but the records below " << deps_.earlier_mark.end
      << " were committed";
  syncer_.Attach(now_->log, now_->settings);
  ApplyLeadership();
  if (damage_.gives_up()) damage_.repair()->OnEpoch(/*gives_up=*/true);
}

bool Partition::BeginReopening() {
  if (opening_ || closed_ || now_->log != nullptr) return false;
  opening_ = true;
  return true;
}

bool Partition::BeginReopeningDamaged() {
  if (!BeginReopening()) return false;
  damage_.set_gives_up(now_->leadership.leading && now_->leadership.unclean);
  return true;
}

void Partition::Lead(const Leadership& leadership) {
  Published next = *now_;
  // Before readers see that this broker leads.
  if (leadership.leading && leadership.epoch != next.leadership.epoch) {
    SetVisible(high_watermark(), /*end_known=*/false);
  }
  const bool next_epoch = leadership.epoch != next.leadership.epoch;
  // The operator's decision applies only to damage that was known before.
  const bool gives_up = next_epoch && leadership.unclean && IsDamaged() &&
                        leadership.leading && next.leadership.leading;
  if (next_epoch) damage_.set_gives_up(gives_up);
  next.leadership = leadership;
  next.proven |= next.log != nullptr && IsProvenBy(leadership);
  Replace(std::move(next));
  if (now_->closed.ok()) ApplyLeadership();
  if (next_epoch) damage_.repair()->OnEpoch(gives_up);
}

void Partition::ApplyLeadership() {
  if (now_->incomplete && !syncer_.lent()) Replace(Published(*now_));
  const Leadership& leadership = now_->leadership;
  if (leadership.leading) {
    follower_.Stop();
    // A truncation that began as a follower ends first.
    if (syncer_.lent()) return;

    if (now_->incomplete) return;
    Offset committed = high_watermark();
    if (!leader_.leading()) {
      // After a loss, the log may end below the trim, and must begin again.
      const Offset trimmed = leadership.causes.trimmed;
      if (syncer_.IsBusy() && trimmed > now_->log->facts().log_end) return;
      ApplyTrim(trimmed);
      // A later trim would delete new records. FollowLogStart tries again.
      if (trimmed > now_->log->facts().log_end) return;
      committed = std::max(committed, trimmed);
      const LeaderEpoch last = now_->log->facts().last_epoch;
      if (last > leadership.epoch) {
        damage_.ReportUnusable(
            MakeError(ErrorCode::kCorruptLog,
                      absl::StrCat("its last batch has the leader epoch ",
                                   last.value(), ", and the metadata only ",
                                   leadership.epoch.value())),
            /*damaged=*/true);
      }
    }
    LeaderRole::Term term{.epoch = leadership.epoch,
                          .members = leadership.members,
                          .replicas = leadership.replicas};
    if (!leadership.replicated) {
      term.members = {.isr = {deps_.self}, .needed = 0};
    }
    leader_.Lead(now_->log, term, committed, now_->settings);
    // Followers may still have trimmed records that this log has evicted.
    if (ApplyTrim(high_watermark()) || now_->settings.uploads ||
        leadership.remote.HasRecords())
      leader_.OnLogStartAdvanced();
    return;
  }
  const bool begins = leader_.leading() || !follower_.following();
  if (begins) {
    leader_.Resign(CheckServed(*now_, std::nullopt));
    readers_.Close();
    tier_.WakeAll();
  }
  if (leadership.replicated && !leadership.copy_from.empty()) {
    follower_.Follow(now_->log,
                     {.key = key_,
                      .epoch = leadership.epoch,
                      .leader = leadership.leader.broker,
                      .endpoint = leadership.copy_from},
                     high_watermark());
    if (begins) WakeReaders(high_watermark());
    follower_.FollowLogStart();
  } else {
    follower_.Stop();
  }
}

bool Partition::ApplyTrim(Offset limit) {
  const Offset start = std::min(now_->leadership.causes.trimmed, limit);
  if (start <= now_->log->facts().log_start) return false;
  const absl::Status trimmed = now_->log->AdvanceStart(start);
  LOG_IF(WARNING, !trimmed.ok())
      << "Partition " << key_ << " (" << topic_
      << ") could not be trimmed to offset " << start
      << ", it will be tried again: " << trimmed.message();
  readers_.WakeAll();
  return trimmed.ok();
}

void Partition::FollowLogStart() {
  if (!now_->closed.ok()) return;
  if (!now_->leadership.leading) return follower_.FollowLogStart();
  if (!leader_.leading()) return ApplyLeadership();
  if (ApplyTrim(high_watermark())) leader_.OnLogStartAdvanced();
}

void Partition::ExpireProducers() {
  if (!now_->closed.ok() || syncer_.lent()) return;
  const Leadership& leadership = now_->leadership;
  now_->log->cleaning().ExpireProducers(
      leadership.leader.broker != kNoBroker &&
      leadership.in_sync >= leadership.needed &&
      (deps_.disk == nullptr || deps_.disk->Check().ok()));
  // An idle log has no other sync that could store its remaining producers.
  const log::PartitionLog::Facts facts = now_->log->facts();
  if (facts.synced_end == facts.log_end) syncer_.Checkpoint([] {});
}

Offset Partition::ExpiredEnd(Offset wanted) const {
  if (KeepsRemoteRecords())
    wanted = std::min(wanted, now_->leadership.remote.end);
  std::optional<int64_t> now_ms;
  if (deps_.clock == nullptr || deps_.clock->MayDeleteByAge()) {
    now_ms = deps_.loop->clock().WallMs();
  }
  const absl::StatusOr<Offset> end =
      now_->log->ExpiredEnd(KeptBy(now_->settings, now_ms), wanted);
  if (end.ok()) return *end;
  LOG(WARNING) << "The age of the records of partition " << key_
               << " cannot be checked: " << end.status().message();
  if (CodeOf(end.status()) == ErrorCode::kCorruptRecord) {
    damage_.ReportUnusable(end.status(), /*damaged=*/true);
  }
  return now_->log->facts().log_start;
}

void Partition::Configure(const PartitionSettings& settings) {
  Published next = *now_;
  next.settings = settings;
  Replace(std::move(next));
  if (!now_->closed.ok()) return;
  now_->log->SetConfig(settings.log);
  syncer_.Configure(settings);
  leader_.Configure(settings);
}

absl::Status Partition::CheckLeading(std::optional<LeaderEpoch> epoch) const {
  RETURN_IF_ERROR(CheckServed(*now_, epoch));
  RETURN_IF_ERROR(syncer_.CheckUsable());
  if (!leader_.leading()) {
    return WithRetryAfter(
        MakeError(ErrorCode::kLeaderNotAvailable,
                  absl::StrCat("this broker prepares to lead partition ",
                               key_.partition.value(), " of ", topic_),
                  "try again in a moment"),
        20);
  }
  return absl::OkStatus();
}

void Partition::ConfirmLeadership(LeaderEpoch epoch, LogSyncer::Done done) {
  const absl::Status leading = CheckLeading(epoch);
  if (!leading.ok()) return done(leading);
  leader_.Confirm(std::move(done));
}

absl::Status Partition::CheckProduce(const ProducedBatch& batch) const {
  RETURN_IF_ERROR(CheckLeading(batch.leader_epoch));
  const int32_t needed = now_->leadership.needed;
  // Unknown values, such as Kafka's -1, get the strongest guarantee.
  const bool all = batch.acks != v1::ACKS_NONE && batch.acks != v1::ACKS_LEADER;
  if (all && now_->leadership.in_sync < needed) {
    return MakeError(
        ErrorCode::kNotEnoughReplicas,
        absl::StrCat(
            "partition ", key_.partition.value(), " of ", topic_,
            " has too few in-sync replicas: ", now_->leadership.in_sync,
            ", min.insync.replicas is ", needed),
        "wait for replicas to catch up, or lower min.insync.replicas");
  }
  // A batch without an acknowledgement is not sent again, so a refusal would
  // lose it even if this broker still leads.
  const auto evidence = batch.acks == v1::ACKS_NONE
                            ? NodeContacts::Evidence::kAnyMessage
                            : NodeContacts::Evidence::kLasting;
  if (!all && IsCutOff(*now_, evidence)) {
    return MakeError(
        ErrorCode::kLeaderNotAvailable,
        absl::StrCat("this broker reaches neither a controller nor an in-sync "
                     "replica of partition ",
                     key_.partition.value(), " of ", topic_,
                     ", so another broker may lead it by now"),
        "ask another broker for the leader");
  }
  return absl::OkStatus();
}

void Partition::Produce(ProducedBatch batch) {
  // A batch of a transaction may come again after its coordinator has answered.
  if (batch.taken == absl::ZeroDuration())
    batch.taken = deps_.loop->clock().Monotonic();
  if (batch.header.InTransaction()) {
    batch.acks = v1::ACKS_ALL;
  } else if (batch.transaction != nullptr) {
    return leader_.Refuse(
        batch,
        MakeError(
            ErrorCode::kInvalidTransactionState,
            "the request names a transactional id, but the batch is not from a "
            "transactional producer",
            "give the batch the producer id and epoch from InitProducer"));
  }
  absl::Status checked = CheckProduce(batch);
  // If the disk is full, a replica with free space takes over. Markers may use
  // the reserve, because readers wait for them.
  const bool writes =
      batch.mirrored == nullptr || !batch.mirrored->batches.empty();
  if (checked.ok() && writes && deps_.disk != nullptr &&
      !batch.header.IsMarker()) {
    const absl::Status space = deps_.disk->Check();
    if (!space.ok() && !leader_.YieldToAny()) checked = space;
  }
  if (checked.ok()) {
    leader_.Produce(std::move(batch));
  } else {
    leader_.Refuse(batch, checked);
  }
}

void Partition::OnOrphanAborted(ProducerId producer, Offset first) {
  deps_.metrics->orphans().Add(
      {absl::StrCat("partition ", key_.partition.value(), " of ", topic_,
                    " from offset ", first.value(), " on"),
       producer, deps_.loop->clock().Monotonic()});
}

void Partition::OnMarkersLost(Offset from) {
  deps_.metrics->losses().Add(
      {.subject = absl::StrCat("topic ", topic_),
       .message = absl::StrCat(
           "partition ", key_.partition.value(),
           " has lost committed records from offset ", from.value(),
           " on, so transactions in which it took part may be incomplete"),
       .hint = "check the output of the programs that write to it in "
               "transactions"});
}

void Partition::WakeReaders(Offset high_watermark) {
  readers_.Advance(high_watermark, now_->log->StableEnd(high_watermark).end);
}

void Partition::Publish(Offset high_watermark, bool end_known) {
  SetVisible(high_watermark, end_known);
  // Before acknowledgements are written, so that readers start at the same
  // time.
  WakeReaders(high_watermark);
}

void Partition::PublishFollowed(Offset high_watermark) {
  SetVisible(high_watermark, /*end_known=*/true);
  // Readers of any replica.
  WakeReaders(high_watermark);
}

void Partition::OnSynced(const absl::Status& result) {
  LOG_IF(ERROR, !result.ok()) << "Partition " << key_ << " (" << topic_
                              << ") accepts no more batches, because a sync of "
                              << "its log failed: " << result.message();
  if (!result.ok()) damage_.ReportUnusable(result, /*damaged=*/false);
  leader_.OnSynced(result);
  follower_.OnSynced(result);
  // Accepted batches are acknowledged before the log is closed.
  if (closing_) {
    if (!syncer_.IsBusy()) CloseLog();
  } else if (now_->leadership.leading && !leader_.leading() && result.ok()) {
    ApplyLeadership();
  }
}

absl::Status Partition::RunWork(LogWork work) {
  const Offset start = now_->log->facts().log_start;
  const absl::Status status =
      work(now_->settings, high_watermark(), now_->log.get());
  if (now_->log->facts().log_start != start) readers_.WakeAll();
  syncer_.CheckpointSealed();
  return status;
}

void Partition::Checkpoint(env::Task done) {
  // Closing syncs the log.
  if (closed_) return done();
  syncer_.Checkpoint(std::move(done));
}

absl::Status Partition::RunOnLog(LogWork work) {
  RETURN_IF_ERROR(CheckServed(*now_, std::nullopt));
  return RunWork(work);
}

absl::Status Partition::RunOnReplica(LogWork work) {
  RETURN_IF_ERROR(now_->closed);
  if (syncer_.lent()) {
    return MakeError(
        ErrorCode::kBrokerNotAvailable,
        absl::StrCat("the log of partition ", key_.partition.value(), " of ",
                     topic_, " is being truncated"),
        "try again in a moment");
  }
  return RunWork(work);
}

void Partition::Yield(LeaderEpoch epoch, BrokerId successor) {
  // A handover refuses batches until a controller decides on it.
  if (deps_.contacts != nullptr &&
      !deps_.contacts->HeardControllerSince(deps_.loop->clock().Monotonic() -
                                            LeaderRole::kYieldDecisionMax))
    return;
  if (now_->leadership.epoch == epoch) leader_.Yield(successor);
}

void Partition::Close(const absl::Status& reason, LogSyncer::Done done,
                      env::WorkerPool* workers) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (const std::optional<absl::Status> result = close_result_) {
    lock.Release();
    // `done` may use the disk.
    return env::RunOnWorker(
        deps_.loop, deps_.workers, absl::Milliseconds(5),
        [done = std::move(done), result]() mutable { done(*result); });
  }
  closers_.push_back(std::move(done));
  lock.Release();
  if (std::exchange(closed_, true)) return;
  if (workers != nullptr) closing_workers_ = workers;
  Published next = *now_;
  next.closed = reason;
  next.ended = true;
  Replace(std::move(next));
  leader_.DrainGathered();
  follower_.Stop();
  closing_ = true;
  if (!syncer_.IsBusy() && !opening_) CloseLog();
}

void Partition::CloseLog() {
  syncer_.Stop();
  leader_.Resign(now_->closed);
  readers_.Close();
  tier_.WakeAll();
  auto work = [self = shared_from_this(), log = now_->log] {
    const absl::Status closed =
        log == nullptr ? absl::OkStatus() : log->Close();
    LOG_IF(WARNING, !closed.ok()) << "Closing the log of " << self->key_
                                  << " failed: " << closed.message();
    absl::ReleasableMutexLock lock(&self->mutex_);
    self->close_result_ = closed;
    std::vector<LogSyncer::Done> closers = std::move(self->closers_);
    lock.Release();
    for (LogSyncer::Done& done : closers) done(closed);
  };
  closing_ = false;
  if (!closing_workers_->Run(std::move(work))) {
    LOG(WARNING) << "The log of " << key_
                 << " is left unclosed: the workers have stopped";
    // The table's round ends when these are destroyed, outside the lock.
    std::vector<LogSyncer::Done> closers;
    absl::MutexLock lock(&mutex_);
    closers.swap(closers_);
  }
}

}  // namespace barnabas::broker
