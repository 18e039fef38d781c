#include "broker/partition/follower_role.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/log_report.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/log/replacement_batches.h"
#include "storage/remote/manifest.h"

namespace barnabas::broker {

using internal::v1::ReplicaAnswer;

void FollowerRole::Follow(std::shared_ptr<log::PartitionLog> log,
                          const CopySource& source, Offset high_watermark) {
  if (source_ == source) return;
  Stop();
  log_ = std::move(log);
  source_ = source;
  high_watermark_ = high_watermark;
  retries_ = 0;
  blocked_at_ = searched_at_ = std::nullopt;
  copies_read_.clear();
  Connect();
}

void FollowerRole::Stop() {
  if (retry_timer_ != 0) deps_.loop->Cancel(std::exchange(retry_timer_, 0));
  stream_ = nullptr;
  // Events of the old session that are on their way are ignored.
  ++session_;
  held_.clear();
  source_.reset();
  wanted_ = copy_ = nullptr;
  state_ = State::kIdle;
}

absl::Status FollowerRole::CheckDisk() const {
  return deps_.disk == nullptr ? absl::OkStatus() : deps_.disk->Check();
}

absl::Status FollowerRole::CheckUndamaged() const {
  if (!owner_->IsDamaged()) return absl::OkStatus();
  return MakeError(ErrorCode::kCorruptLog, "the log is damaged");
}

bool FollowerRole::MayUseReserve() const {
  if (CheckDisk().ok() || !owner_->causes().below_minimum ||
      !deps_.disk->HasAllowance() || deps_.syncer->lent()) {
    return false;
  }
  // A segment is evicted only when all of its records are committed.
  if (owner_->tier().evicts() && high_watermark_ < log_->facts().sealed_end)
    return true;
  // A transaction holds readers back until its marker is committed.
  return !log_->producers().open().empty() ||
         log_->StableEnd(high_watermark_).held_by.has_value();
}

void FollowerRole::Connect() {
  ++session_;
  held_.clear();
  // A replica that cannot store anything would join the in-sync replicas and
  // leave them again with each batch. It still needs the leader's high
  // watermark in order to evict its last segment.
  const bool needs_mark =
      owner_->tier().evicts() && high_watermark_ < log_->facts().log_end;
  absl::Status usable = deps_.syncer->CheckUsable();
  if (usable.ok() && !owner_->IsInSyncHere() && !MayUseReserve() && !needs_mark)
    usable = CheckDisk();
  if (usable.ok()) usable = CheckUndamaged();
  if (!usable.ok()) return Retry(usable);
  const std::shared_ptr<void> owner = owner_->Share();
  stream_ = deps_.network->Follow(
      *source_, session_, deps_.loop,
      std::shared_ptr<CopyEvents>(owner, static_cast<CopyEvents*>(this)));
  Compare();
}

void FollowerRole::Compare() {
  state_ = State::kComparing;
  // A truncation for an earlier source may still be running. Its end calls this
  // function again.
  if (deps_.syncer->lent()) {
    state_ = State::kTruncating;
    return;
  }
  const log::PartitionLog::Facts facts = log_->facts();
  if (blocked_at_ == facts.log_end &&
      std::exchange(searched_at_, blocked_at_) != blocked_at_) {
    return ChangeLog([owner = owner_](log::PartitionLog* log) {
      return owner->ContinueFromSetAside(log);
    });
  }
  if (blocked_at_ == facts.log_end && wanted_ != nullptr) {
    copy_ = std::exchange(wanted_, nullptr);
    return ChangeLog([owner = owner_, copy = copy_,
                      attempt = copies_read_[Offset(copy_->begin())]++](
                         log::PartitionLog* log) {
      const OffsetRange range{Offset(copy->begin()), Offset(copy->end())};
      ASSIGN_OR_RETURN(log::BatchCopy read,
                       range.begin < log->facts().log_end
                           ? owner->ReadIntact(range)
                           : owner->ReadSetAside(range, attempt));
      copy->set_complete_end(read.offsets.end.value());
      copy->set_encoded(std::move(read.batches));
      for (const auto& [first, producer] : log->producers().open())
        (*copy->mutable_open_transactions())[first.value()] = producer.value();
      return absl::OkStatus();
    });
  }
  stream_->Compare({.begin = facts.log_start,
                    .log_end = facts.log_end,
                    .last_epoch = facts.last_epoch,
                    .tombstone_floor = facts.tombstone_floor,
                    .partition_epoch = owner_->partition_epoch()},
                   std::exchange(copy_, nullptr));
}

void FollowerRole::OnAnswer(uint64_t session, const ReplicaAnswer& answer) {
  if (session != session_) return;
  // The leader can also end the copying.
  if (state_ == State::kCopying && answer.has_ended()) {
    return Retry(FromProto(answer.ended()));
  }
  if (state_ != State::kComparing) return;
  switch (answer.result_case()) {
    case ReplicaAnswer::kAgreed:
      return OnAgreed(answer.agreed());
    case ReplicaAnswer::kDiverged:
      return Truncate(answer.diverged());
    case ReplicaAnswer::kRestart:
      return Restart(answer.restart());
    case ReplicaAnswer::kEnded:
      return Retry(FromProto(answer.ended()));
    case ReplicaAnswer::RESULT_NOT_SET:
      return Retry(MakeError(ErrorCode::kProtocolError,
                             "the leader's answer has an unknown type"));
  }
}

void FollowerRole::OnAgreed(const internal::v1::ReplicaMark& mark) {
  if (const absl::Status intact = CheckUndamaged(); !intact.ok())
    return Retry(intact);
  state_ = State::kCopying;
  probe_ = 0;
  leader_high_watermark_ = leader_log_start_ = Offset(0);
  leader_confirmed_start_ = Offset(0);
  if (log_->facts().log_start == log_->facts().log_end) {
    first_start_ = Offset(mark.log_start());
  }
  refused_.clear();
  wanted_ = mark.has_wanted()
                ? std::make_shared<internal::v1::WantedBatches>(mark.wanted())
                : nullptr;
  retries_ = 0;
  VLOG(1) << "Partition " << source_->key << ": copies from broker "
          << source_->leader << " in epoch " << source_->epoch
          << " from offset " << log_->facts().log_end;
  SetMarks(Offset(mark.high_watermark()), Offset(mark.log_start()));
  Report();
  AppendHeld();
}

void FollowerRole::Truncate(const internal::v1::LogDivergence& divergence) {
  const log::PartitionLog::Facts facts = log_->facts();
  const auto own = log_->EndOfEpoch(LeaderEpoch(divergence.epoch()));
  Offset end = std::min(Offset(divergence.end()),
                        own.has_value() ? own->second : facts.log_start);
  if (end >= facts.log_end) {
    return Retry(
        MakeError(ErrorCode::kInternal,
                  absl::StrCat("the leader refused a log that ends at ",
                               facts.log_end.value(), " in epoch ",
                               facts.last_epoch.value(),
                               ", but accepts it up to ", divergence.end())));
  }
  // Compaction may have removed a whole epoch before the leader got its log.
  // That is a gap, and no sign of lost records.
  const Offset lacking = owner_->IsCompacted() && own.has_value() &&
                                 own->first < facts.last_epoch &&
                                 Offset(divergence.end()) >= high_watermark_
                             ? std::max(end, high_watermark_)
                             : end;
  const replica::Removal removal = DecideFrom(lacking);
  if (removal == replica::Removal::kRefuse) return Refuse(end);
  const Offset from = std::max(end, facts.log_start);
  const int64_t removed = Distance(from, facts.log_end);
  deps_.metrics->truncated_records()->Add(removed);
  std::string cause;
  if (removal == replica::Removal::kSetAside) {
    cause = absl::StrCat("broker ", source_->leader.value(), " leads epoch ",
                         source_->epoch.value(), " without the offsets [",
                         from.value(), ", ", facts.log_end.value(),
                         "); the high watermark was ", high_watermark_.value());
  } else {
    LOG(INFO) << "Partition " << source_->key << ": " << removed
              << " uncommitted offsets from " << end << " on are removed, "
              << "because the leader does not have them";
  }
  // An empty log at `end` would lack the producers of the earlier records.
  const auto manifest = owner_->tier().manifest();
  if (end < facts.log_start && manifest != nullptr &&
      manifest->end >= facts.log_start)
    return RestartAtRemoteEnd(facts.log_start);
  LowerHighWatermark(end);
  RemoveRecords(from, cause, [end](log::PartitionLog* log) {
    // The log may begin above `end` after an unclean election.
    return end < log->facts().log_start ? log->Restart(end, Offset(0))
                                        : log->TruncateSuffix(end);
  });
}

replica::Removal FollowerRole::DecideFrom(Offset begin) const {
  const log::PartitionLog::Facts facts = log_->facts();
  return replica::DecideRemoval(
      {.begin = begin,
       .log_end = facts.log_end,
       .last_epoch = facts.last_epoch,
       .committed = MarkIn(*log_, high_watermark_),
       .refusals =
           static_cast<int>(refused_.size() - refused_.count(source_->epoch))},
      owner_->causes());
}

void FollowerRole::Refuse(Offset begin) {
  const absl::Status why =
      MakeError(ErrorCode::kCorruptLog,
                absl::StrCat("broker ", source_->leader.value(),
                             " leads without the offsets [", begin.value(),
                             ", ", log_->facts().log_end.value(),
                             ") of this replica, whose high watermark is ",
                             high_watermark_.value()));
  // The proposal is repeated until a controller answers.
  if (refused_.insert(source_->epoch).second) {
    LOG_IF(ERROR, std::exchange(logged_, why) != why)
        << "Partition " << source_->key << " keeps its records and asks "
        << "for a comparison of the logs: " << why.message();
    internal::v1::PartitionProposal proposal;
    proposal.set_topic_id(source_->key.topic.ToString());
    proposal.set_partition(source_->key.partition.value());
    proposal.set_leader_epoch(source_->epoch.value());
    proposal.set_refuses_leader(true);
    deps_.reporter->Propose(
        std::move(proposal),
        [this, owner = owner_->Share(), loop = deps_.loop,
         epoch = source_->epoch](const absl::Status& result, bool) {
          if (result.ok()) return;
          // No logs were compared. The next attempt refuses again, if the
          // leader is the same.
          loop->PostAlways([this, owner, epoch] { refused_.erase(epoch); });
        });
  }
  retries_ = kRetriesUntilMax;
  Retry(why);
}

void FollowerRole::RestartAtRemoteEnd(Offset least) {
  const auto manifest = owner_->tier().manifest();
  if (manifest == nullptr || manifest->end < least) return Retry(Downloading());
  const Offset from = EndOfUploaded(*log_, *manifest);
  const replica::Removal removal = from < log_->facts().log_end
                                       ? DecideFrom(from)
                                       : replica::Removal::kDelete;
  if (removal == replica::Removal::kRefuse) return Refuse(from);
  const auto permit = owner_->tier().restart_permit().TryUse(
      least, deps_.loop->clock().Monotonic());
  if (!permit.has_value() || permit->offset > manifest->end) {
    return Retry(MakeError(ErrorCode::kRemoteUnavailable,
                           "this replica may not yet omit the evicted records",
                           "barnabas cluster health"));
  }
  const Offset begin = permit->offset.value_or(manifest->end);
  LOG(INFO) << "Partition " << source_->key << " is copied from offset "
            << begin << " on, because the object store has the earlier records";
  // After an error, the log may be empty at its former start.
  LowerHighWatermark(std::min(log_->facts().log_start, begin));
  const std::string cause =
      removal == replica::Removal::kSetAside
          ? "neither the leader nor the object store has these records"
          : "";
  const auto& producers =
      permit->offset.has_value() ? permit->producers : manifest->producers;
  RemoveRecords(from, cause, [begin, producers](log::PartitionLog* log) {
    return log->RestartWith(begin, producers);
  });
}

void FollowerRole::Restart(const internal::v1::RestartLog& restart) {
  if (restart.remote_end() > 0)
    return RestartAtRemoteEnd(Offset(restart.remote_end()));
  const Offset begin(restart.begin());
  const Offset floor(restart.tombstone_floor());
  const log::PartitionLog::Facts facts = log_->facts();
  if (facts.log_start == begin && facts.log_end == begin &&
      facts.last_epoch == kNoLeaderEpoch && facts.tombstone_floor >= floor) {
    return Retry(
        MakeError(ErrorCode::kInternal,
                  absl::StrCat("the leader refused an empty log at offset ",
                               begin.value(), ", at which it asked to begin")));
  }
  Offset deleted_end = facts.log_end;
  replica::Removal removal = replica::Removal::kDelete;
  if (restart.has_diverged_at()) {
    deleted_end = std::min(deleted_end, Offset(restart.diverged_at()));
    removal = DecideFrom(deleted_end);
    if (removal == replica::Removal::kRefuse) return Refuse(deleted_end);
  }
  const bool checked = std::max(owner_->causes().trimmed,
                                owner_->ExpiredEnd(deleted_end)) >= deleted_end;
  if (facts.log_end > facts.log_start &&
      (!checked || removal == replica::Removal::kSetAside)) {
    const absl::Status why = MakeError(
        ErrorCode::kOffsetOutOfRange,
        absl::StrCat(
            "the log has the offsets [", facts.log_start.value(), ", ",
            facts.log_end.value(), ") and cannot be continued from broker ",
            source_->leader.value(), ", whose log begins at ", begin.value(),
            " and has all tombstones from ", floor.value(), " on"));
    owner_->ReplaceLog(why);
    retries_ = kRetriesUntilMax;
    return Retry(why);
  }
  LOG_IF(INFO, facts.log_end > facts.log_start)
      << "Partition " << source_->key << ": the log begins again at offset "
      << begin << ", because its records up to " << facts.log_end
      << " are trimmed, expired or uncommitted";
  checked_start_ = std::min(checked_start_, begin);
  LowerHighWatermark(begin);
  RemoveRecords(begin, /*cause=*/"", [begin, floor](log::PartitionLog* log) {
    return log->Restart(begin, floor);
  });
}

void FollowerRole::RemoveRecords(Offset from, const std::string& cause,
                                 LogSyncer::Work work) {
  ChangeLog([owner = owner_, from, cause,
             work = std::move(work)](log::PartitionLog* log) mutable {
    absl::Status status;
    if (!cause.empty()) status = owner->KeepBatches(*log, from, cause);
    if (status.ok()) status = work(log);
    if (CodeOf(status) != ErrorCode::kCorruptRecord &&
        CodeOf(status) != ErrorCode::kCorruptLog)
      return status;
    // The damage would be in the way at each attempt.
    std::string message(status.message());
    if (!cause.empty()) {
      absl::StrAppend(&message, "; the records from offset ", from.value(),
                      " on may have been committed: ", cause);
    }
    status = MakeError(ErrorCode::kCorruptLog, message, HintOf(status));
    owner->OnLogFailed(status);
    return status;
  });
}

void FollowerRole::ChangeLog(LogSyncer::Work work) {
  state_ = State::kTruncating;
  deps_.syncer->RunAlone(std::move(work), [this, owner = owner_->Share()](
                                              const absl::Status& result) {
    if (state_ != State::kTruncating) return;
    if (!result.ok()) return Fail(result);
    Compare();
  });
}

void FollowerRole::OnBatches(uint64_t session, CopiedBatches batches) {
  if (session != session_) return;
  // Batches may overtake the answer that announces them, because they take
  // another path through the threads.
  if (state_ == State::kComparing || deps_.syncer->lent()) {
    held_.push_back(std::move(batches));
    return;
  }
  if (state_ != State::kCopying) return;
  Append(batches);
}

void FollowerRole::Append(const CopiedBatches& batches) {
  const Offset begin = log_->facts().log_end;
  if (batches.begin != begin) {
    return Retry(
        MakeError(ErrorCode::kInternal,
                  absl::StrCat("the leader sent batches from offset ",
                               batches.begin.value(),
                               " on, but the log ends at ", begin.value())));
  }
  absl::Status status;
  for (const CopiedBatches::Batch& batch : batches.batches) {
    if (!status.ok()) break;
    status = AppendBatch(batch);
  }
  // Also after an error, because earlier batches may have been appended.
  deps_.syncer->OnAppended();
  if (!status.ok()) return Fail(status);
  if (deps_.disk != nullptr) deps_.disk->Wrote(batches.bytes);
  deps_.metrics->copied_bytes()->Add(batches.bytes);
  SetMarks(batches.high_watermark, batches.log_start);
  // The leader counts only what is synced, and the end of the sync reports it.
  if (!deps_.syncer->IsSyncingForAcks()) Report();
}

absl::Status FollowerRole::AppendBatch(const CopiedBatches::Batch& batch) {
  const record::BatchHeader& header = batch.header;
  if (absl::Status space = CheckDisk(); !space.ok() && !header.IsMarker()) {
    if (!MayUseReserve()) return space;
    deps_.disk->UseAllowance(header.SizeBytes());
  }
  if (header.record_count == 0 && !header.HasProducer()) {
    // The leader has given up damaged batches, and this log has the first ones.
    const Offset end = log_->facts().log_end;
    if (header.base_offset < end && end < header.NextOffset()) {
      const std::string rest =
          log::BuildEmptyBatch({end, header.NextOffset()}, header.leader_epoch,
                               header.max_timestamp_ms);
      const std::string_view slice = rest;
      return log_->AppendAsFollower(
          {.header = *record::BatchHeader::Parse(rest), .slices = {&slice, 1}});
    }
  }
  return log_->AppendAsFollower({.header = header, .slices = batch.slices});
}

void FollowerRole::AppendHeld() {
  while (!held_.empty() && state_ == State::kCopying && !deps_.syncer->lent()) {
    const absl::StatusOr<CopiedBatches> batches = std::move(held_.front());
    held_.pop_front();
    if (!batches.ok()) return OnDamagedFrame(batches.status());
    Append(*batches);
  }
}

void FollowerRole::OnMarks(uint64_t session,
                           const internal::v1::ReplicaMark& mark) {
  if (session != session_ || state_ != State::kCopying) return;
  leader_confirmed_start_ =
      std::max(leader_confirmed_start_, Offset(mark.confirmed_start()));
  SetMarks(Offset(mark.high_watermark()), Offset(mark.log_start()));
  if (mark.probe() <= probe_) return;
  probe_ = mark.probe();
  Report();
}

void FollowerRole::SetMarks(Offset high_watermark, Offset log_start) {
  // Batches that were held back have older marks than those received since.
  leader_high_watermark_ = std::max(leader_high_watermark_, high_watermark);
  leader_log_start_ = std::max(leader_log_start_, log_start);
  const log::PartitionLog::Facts facts = log_->facts();
  high_watermark_ = std::max(high_watermark_,
                             std::min(leader_high_watermark_, facts.log_end));
  owner_->PublishFollowed(high_watermark_);
  if (leader_log_start_ > facts.log_start) FollowLogStart();
}

void FollowerRole::FollowLogStart() {
  if (backfills_ && !owner_->AwaitsBackfill()) Report();
  // The leader may wait for a trim that an eviction has overtaken.
  if (state_ == State::kCopying && owner_->tier().evicts() &&
      leader_log_start_ <= log_->facts().log_start)
    return Report();
  if (state_ != State::kCopying || log_start_armed_ ||
      leader_log_start_ <= log_->facts().log_start) {
    return;
  }
  log_start_armed_ = true;
  deps_.loop->After(kLogStartDelay,
                    [this, weak = std::weak_ptr<void>(owner_->Share())] {
                      const std::shared_ptr<void> owner = weak.lock();
                      if (owner != nullptr) AdoptLogStart();
                    });
}

void FollowerRole::LowerHighWatermark(Offset end) {
  if (end >= high_watermark_) return;
  high_watermark_ = end;
  // Before the log is changed. Readers then go to the leader, and are not told
  // that their offset does not exist.
  owner_->PublishFollowed(end);
}

void FollowerRole::AdoptLogStart() {
  log_start_armed_ = false;
  if (state_ != State::kCopying || deps_.syncer->lent()) return;
  const log::PartitionLog::Facts facts = log_->facts();
  Offset start = std::min(leader_log_start_, facts.log_end);
  if (start <= facts.log_start) return;
  const replica::RecordedCauses& causes = owner_->causes();
  // Below level 6, a trim cannot be checked.
  if (causes.available) {
    Offset checked = std::min(start, causes.trimmed);
    if (checked < start) checked = std::max(checked, owner_->ExpiredEnd(start));
    if (checked > facts.log_start) checked_start_ = checked;
    start = std::min(
        start, std::max({checked, leader_confirmed_start_, first_start_}));
    if (start <= facts.log_start) return;
  }
  deps_.syncer->RunAlone(
      [start](log::PartitionLog* log) { return log->AdvanceStart(start); },
      [this, owner = owner_->Share(),
       session = session_](const absl::Status& result) {
        // The partition may follow another leader since.
        if (state_ == State::kTruncating) return Compare();
        if (session != session_ || state_ != State::kCopying) return;
        if (!result.ok()) return Fail(result);
        AppendHeld();
        Report();
      });
}

void FollowerRole::OnSynced(const absl::Status& result) {
  if (state_ != State::kCopying) return;
  if (!result.ok()) return Fail(result);
  Report();
}

void FollowerRole::AwaitSpace() {
  if (std::exchange(awaits_space_, true)) return;
  deps_.loop->After(DiskGuard::kInterval,
                    [this, weak = std::weak_ptr<void>(owner_->Share())] {
                      const std::shared_ptr<void> owner = weak.lock();
                      if (owner == nullptr) return;
                      awaits_space_ = false;
                      if (CheckDisk().ok()) return Report();
                      if (state_ == State::kCopying) AwaitSpace();
                    });
}

void FollowerRole::Report() {
  if (state_ != State::kCopying) return;
  const bool disk_full = !CheckDisk().ok();
  if (disk_full) AwaitSpace();
  const log::PartitionLog::Facts facts = log_->facts();
  backfills_ = owner_->AwaitsBackfill();
  stream_->Report({.written = facts.log_end,
                   .durable = facts.durable_end,
                   .log_start = facts.log_start,
                   .probe = probe_,
                   .checked_start = checked_start_,
                   .disk_full = disk_full,
                   .unread = !owner_->TakeAwaited(),
                   .backfills = backfills_},
                  absl::OkStatus());
}

void FollowerRole::OnDisconnected(uint64_t session, const absl::Status& why) {
  if (session != session_ || state_ == State::kIdle) return;
  // The end of the truncation connects again.
  if (state_ == State::kTruncating) {
    Connect();
    return;
  }
  // The leader checks whether its disk or the network has damaged the batch.
  if (CodeOf(why) == ErrorCode::kCorruptRecord) {
    if (held_.empty() && state_ != State::kComparing)
      return OnDamagedFrame(why);
    // The frames before it are intact, and the leader's answer may ask for a
    // copy of the batch.
    held_.emplace_back(why);
    return;
  }
  Retry(why);
}

void FollowerRole::OnDamagedFrame(const absl::Status& why) {
  Fail(WithContext(why, absl::StrCat("a batch after offset ",
                                     log_->facts().log_end.value())));
}

void FollowerRole::Fail(const absl::Status& why) {
  LOG_IF(ERROR, std::exchange(logged_, why) != why)
      << "Partition " << source_->key << " cannot be copied from broker "
      << source_->leader << ": " << why.message();
  if (log_->facts().failed) owner_->OnLogFailed(why);
  // The batches of an old log may have found no space.
  if (CodeOf(why) == ErrorCode::kDiskFull) searched_at_.reset();
  if (stream_ != nullptr) {
    const log::PartitionLog::Facts facts = log_->facts();
    stream_->Report({.written = facts.log_end,
                     .durable = facts.durable_end,
                     .log_start = facts.log_start},
                    why);
  }
  // A full disk or a failed log does not recover within milliseconds.
  retries_ = kRetriesUntilMax;
  Retry(why);
}

void FollowerRole::Retry(const absl::Status& why) {
  VLOG(1) << "Partition " << source_->key << ": copying from broker "
          << source_->leader << " is interrupted: " << why.message();
  if (CodeOf(why) == ErrorCode::kCorruptRecord)
    blocked_at_ = log_->facts().log_end;
  stream_ = nullptr;
  ++session_;
  held_.clear();
  state_ = State::kWaiting;
  const absl::Duration delay = DoubledDelay({kRetryMin, kRetryMax}, retries_++);
  retry_timer_ = deps_.loop->After(
      delay, [this, weak = std::weak_ptr<void>(owner_->Share())] {
        const std::shared_ptr<void> owner = weak.lock();
        if (owner == nullptr) return;
        retry_timer_ = 0;
        if (state_ == State::kWaiting) Connect();
      });
}

}  // namespace barnabas::broker
