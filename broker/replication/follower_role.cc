#include "broker/replication/follower_role.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/seeded_bug.h"

namespace barnabas::broker {

using internal::v1::ReplicaAnswer;

void FollowerRole::Follow(std::shared_ptr<log::PartitionLog> log,
                          const CopySource& source, Offset high_watermark) {
  if (source_ == source) return;
  Stop();
  log_ = std::move(log);
  source_ = source;
  high_watermark_ = high_watermark;
  retry_delay_ = kRetryMin;
  Connect();
}

void FollowerRole::Stop() {
  if (retry_timer_ != 0) deps_.loop->Cancel(std::exchange(retry_timer_, 0));
  stream_ = nullptr;
  // Events of the old session that are on their way are ignored.
  ++session_;
  held_.clear();
  source_.reset();
  state_ = State::kIdle;
}

void FollowerRole::Connect() {
  ++session_;
  held_.clear();
  // A replica that cannot store anything would join the in-sync replicas and
  // leave them again with each batch.
  absl::Status usable = deps_.syncer->CheckUsable();
  if (usable.ok() && deps_.disk != nullptr) usable = deps_.disk->Check();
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
  stream_->Compare({.begin = facts.log_start,
                    .log_end = facts.log_end,
                    .last_epoch = facts.last_epoch,
                    .tombstone_floor = facts.tombstone_floor});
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
  state_ = State::kCopying;
  probe_ = 0;
  leader_high_watermark_ = leader_log_start_ = Offset(0);
  retry_delay_ = kRetryMin;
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
  if (SEEDED_BUG(kTruncatesToHighWatermark)) end = high_watermark_;
  if (end >= facts.log_end) {
    return Retry(
        MakeError(ErrorCode::kInternal,
                  absl::StrCat("the leader refused a log that ends at ",
                               facts.log_end.value(), " in epoch ",
                               facts.last_epoch.value(),
                               ", but accepts it up to ", divergence.end())));
  }
  const int64_t removed =
      Distance(std::max(end, facts.log_start), facts.log_end);
  deps_.metrics->truncated_records()->Add(removed);
  if (end < high_watermark_) {
    // Only an unclean election, which loses records, leads to this.
    LOG(ERROR) << "Partition " << source_->key << ": " << removed
               << " offsets from " << end
               << " on are removed, although records up to " << high_watermark_
               << " were committed: broker " << source_->leader
               << " was elected without them";
    LowerHighWatermark(end);
  } else {
    LOG(INFO) << "Partition " << source_->key << ": " << removed
              << " uncommitted offsets from " << end << " on are removed, "
              << "because the leader does not have them";
  }
  ChangeLog([end](log::PartitionLog* log) {
    // The log may begin above `end` after an unclean election.
    return end < log->facts().log_start ? log->Restart(end, Offset(0))
                                        : log->TruncateSuffix(end);
  });
}

void FollowerRole::Restart(const internal::v1::RestartLog& restart) {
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
  LOG_IF(INFO, facts.log_end > facts.log_start)
      << "Partition " << source_->key << ": the log begins again at offset "
      << begin << ", because the leader has deleted records after "
      << facts.log_end << " that this broker has not copied";
  LowerHighWatermark(begin);
  ChangeLog([begin, floor](log::PartitionLog* log) {
    return log->Restart(begin, floor);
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
  if (deps_.disk != nullptr) status = deps_.disk->Check();
  for (const CopiedBatches::Batch& batch : batches.batches) {
    if (!status.ok()) break;
    status = log_->AppendAsFollower(
        {.header = batch.header, .slices = batch.slices});
  }
  // Also after an error, because earlier batches may have been appended.
  deps_.syncer->OnAppended();
  if (!status.ok()) return Fail(status);
  if (deps_.disk != nullptr) deps_.disk->Wrote(batches.bytes);
  deps_.metrics->copied_bytes()->Add(batches.bytes);
  SetMarks(batches.high_watermark, batches.log_start);
  Report();
}

void FollowerRole::AppendHeld() {
  while (!held_.empty() && state_ == State::kCopying && !deps_.syncer->lent()) {
    const CopiedBatches batches = std::move(held_.front());
    held_.pop_front();
    Append(batches);
  }
}

void FollowerRole::OnMarks(uint64_t session,
                           const internal::v1::ReplicaMark& mark) {
  if (session != session_ || state_ != State::kCopying) return;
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
  if (leader_log_start_ <= facts.log_start || log_start_armed_) return;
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
  const Offset start = std::min(leader_log_start_, facts.log_end);
  if (start <= facts.log_start) return;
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

void FollowerRole::Report() {
  if (state_ != State::kCopying) return;
  const log::PartitionLog::Facts facts = log_->facts();
  stream_->Report(
      {.written = facts.log_end,
       .durable =
           SEEDED_BUG(kReportsBeforeSync) ? facts.log_end : facts.durable_end,
       .log_start = facts.log_start,
       .probe = probe_},
      absl::OkStatus());
}

void FollowerRole::OnDisconnected(uint64_t session, const absl::Status& why) {
  if (session != session_ || state_ == State::kIdle) return;
  // The end of the truncation connects again.
  if (state_ == State::kTruncating) {
    Connect();
    return;
  }
  Retry(why);
}

void FollowerRole::Fail(const absl::Status& why) {
  LOG(ERROR) << "Partition " << source_->key << " cannot be copied from broker "
             << source_->leader << ": " << why;
  if (stream_ != nullptr) {
    const log::PartitionLog::Facts facts = log_->facts();
    stream_->Report({.written = facts.log_end,
                     .durable = facts.durable_end,
                     .log_start = facts.log_start},
                    why);
  }
  // A full disk or a failed log does not recover within milliseconds.
  retry_delay_ = kRetryMax;
  Retry(why);
}

void FollowerRole::Retry(const absl::Status& why) {
  VLOG(1) << "Partition " << source_->key << ": copying from broker "
          << source_->leader << " is interrupted: " << why;
  stream_ = nullptr;
  ++session_;
  held_.clear();
  state_ = State::kWaiting;
  const absl::Duration delay = retry_delay_;
  retry_delay_ = std::min(2 * delay, kRetryMax);
  retry_timer_ = deps_.loop->After(
      delay, [this, weak = std::weak_ptr<void>(owner_->Share())] {
        const std::shared_ptr<void> owner = weak.lock();
        if (owner == nullptr) return;
        retry_timer_ = 0;
        if (state_ == State::kWaiting) Connect();
      });
}

}  // namespace barnabas::broker
