#include "broker/partition/leader_repair.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/partition/partition.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kRepairPause = absl::Milliseconds(50);

absl::Status DamageIn(OffsetRange offsets) {
  return WithOffsetRange(
      MakeError(ErrorCode::kCorruptRecord,
                absl::StrCat("the offsets [", offsets.begin.value(), ", ",
                             offsets.end.value(), ") cannot be read")),
      offsets);
}

}  // namespace

void LeaderRepair::OnEpoch(bool gives_up) {
  ++attempts_;
  attempt_ = Attempt();
  attempt_.active = attempt_.gives_up = gives_up;
  PublishWanted();
  Continue();
}

void LeaderRepair::OnDamage(const absl::Status& why, bool blocks_follower) {
  const LeaderRole& leader = *partition_->leader();
  if (!leader.leading() || leader.state().members().isr.size() > 1) return;
  // A reader may report damage that was repaired while it was reading.
  attempt_.active |= blocks_follower || partition_->damage().repairs() > 0;
  const std::optional<OffsetRange> range = OffsetRangeOf(why);
  if (attempt_.active && range.has_value() &&
      attempt_.reported.size() < kScansMax) {
    attempt_.reported.insert(range->begin);
  }
  Continue();
}

bool LeaderRepair::TakeFurtherDamage() {
  bool further = false;
  for (const Offset offset : std::exchange(attempt_.reported, {})) {
    const bool known = std::any_of(
        attempt_.spans.begin(), attempt_.spans.end(),
        [offset](const auto& span) { return span.offsets.Contains(offset); });
    further |= !known && attempt_.scanned_for.size() < kScansMax &&
               attempt_.scanned_for.insert(offset).second;
  }
  return further;
}

void LeaderRepair::Continue() {
  if (!attempt_.active || attempt_.ended || attempt_.busy) return;
  const auto positions = partition_->Serve(std::nullopt);
  if (!positions.ok() || !partition_->leader()->leading()) return;
  NoteLiveFollowers();
  if (attempt_.scan == nullptr || TakeFurtherDamage()) {
    const absl::Status begun = partition_->RunOnLog(
        [this](const PartitionSettings&, Offset, log::PartitionLog* log) {
          Scan(log->cleaning().StartDamageScan());
          return absl::OkStatus();
        });
    if (!begun.ok()) Fail(begun);
    return;
  }
  std::erase_if(attempt_.spans, [&](const log::DamagedSpan& span) {
    return span.offsets.end <= positions->local_start;
  });
  PublishWanted();
  if (attempt_.spans.empty()) {
    const auto log = partition_->Log();
    // The removal also writes deleted files again.
    if (!attempt_.gives_up || !log.ok() || (*log)->CheckFiles().ok())
      return Finish();
  }
  if (attempt_.gives_up) GiveUpOrWait();
}

void LeaderRepair::GiveUpOrWait() {
  attempt_.verdict = attempt_.answers.Judge(Damage());
  {
    absl::MutexLock lock(&mutex_);
    awaited_ = attempt_.verdict.awaited;
  }
  if (!attempt_.verdict.awaited.empty()) {
    // A log that was opened with its damage has no report yet.
    if (!partition_->damage().IsDamaged()) {
      partition_->damage().ReportUnusable(
          DamageIn(attempt_.spans.front().offsets), /*damaged=*/true);
    }
    return ContinueLater();
  }
  if (!attempt_.restored) return BeginRemoval();
  // The restored batches may belong to transactions.
  attempt_.scan = nullptr;
  ContinueLater();
}

void LeaderRepair::NoteLiveFollowers() {
  const replica::LeaderState& state = partition_->leader()->state();
  for (const replica::Member& member : state.members().live) {
    if (member.broker != state.self()) attempt_.answers.Expect(member.broker);
  }
}

std::vector<replica::DamagedRange> LeaderRepair::Damage() const {
  std::vector<replica::DamagedRange> damage;
  damage.reserve(attempt_.spans.size());
  for (const log::DamagedSpan& span : attempt_.spans)
    damage.push_back({span.offsets, span.claimed_begin});
  return damage;
}

void LeaderRepair::Scan(const std::shared_ptr<log::DamageScan>& scan) {
  attempt_.scan = nullptr;
  RunOnWorker([scan] { return scan->Run(); },
              [this, scan](const absl::Status& ran) {
                if (!ran.ok()) return Fail(ran);
                if (!scan->over()) return Scan(scan);
                attempt_.scan = scan;
                attempt_.spans = scan->spans();
                attempt_.restored = false;
                Continue();
              });
}

void LeaderRepair::OnCopy(BrokerId follower, const replica::BlockedLog& blocked,
                          const log::BatchCopy& copy) {
  const Offset begin = copy.offsets.begin;
  const auto span = std::find_if(
      attempt_.spans.begin(), attempt_.spans.end(),
      [begin](const auto& each) { return each.offsets.Contains(begin); });
  if (attempt_.scan == nullptr || span == attempt_.spans.end()) return;
  attempt_.answers.OnBlocked(follower, blocked);
  if (copy.batches.empty())
    return attempt_.answers.OnNothing(follower, begin, copy.offsets.end);
  const absl::Status restored = partition_->RunOnLog(
      [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
        ASSIGN_OR_RETURN(*span, log->cleaning().RestoreBatches(*span, copy));
        return absl::OkStatus();
      });
  // In these cases, the follower sends the batches again.
  LOG_IF(WARNING, CodeOf(restored) == ErrorCode::kDiskFull &&
                      !std::exchange(attempt_.disk_full, true))
      << "Partition " << partition_->key() << " (" << partition_->topic()
      << ") has no space for the batches of a follower: " << restored.message();
  if (CodeOf(restored) == ErrorCode::kDiskFull ||
      CodeOf(restored) == ErrorCode::kOverloaded) {
    return;
  }
  if (CodeOf(restored) == ErrorCode::kInvalidRecord) {
    attempt_.answers.OnMisfit(follower, begin);
    // The follower is asked from that offset next.
    if (span->claimed_begin > begin) return;
    LOG_IF(WARNING, !std::exchange(attempt_.refused, true))
        << "Partition " << partition_->key() << " (" << partition_->topic()
        << ") cannot restore the damaged offsets [" << begin << ", "
        << span->offsets.end << "): a follower has them in its log or in "
        << "set-aside, but " << restored.message();
    return;
  }
  if (!restored.ok()) return Fail(restored);
  LOG(WARNING) << "Partition " << partition_->key() << " ("
               << partition_->topic() << ") has restored the damaged offsets ["
               << begin << ", " << span->offsets.begin << ") from a follower";
  if (span->size == 0) attempt_.spans.erase(span);
  attempt_.restored = true;
  PublishWanted();
  Continue();
}

void LeaderRepair::BeginRemoval() {
  const log::KeptElsewhere kept{attempt_.verdict.kept,
                                attempt_.verdict.longest.end,
                                attempt_.verdict.longest.open};
  std::shared_ptr<log::CompactionJob> job;
  const absl::Status begun = partition_->RunOnLog(
      [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
        ASSIGN_OR_RETURN(
            job, log->cleaning().StartDamageRemoval(*attempt_.scan, kept));
        return absl::OkStatus();
      });
  if (!begun.ok()) return Fail(begun);
  if (job == nullptr) return ContinueLater();
  attempt_.scan = nullptr;
  Remove(job);
}

void LeaderRepair::Remove(const std::shared_ptr<log::CompactionJob>& job) {
  RunOnWorker(
      [job] { return job->Run(); },
      [this, job](const absl::Status& ran) {
        bool over = false;
        const absl::Status advanced = partition_->RunOnLog(
            [&](const PartitionSettings&, Offset, log::PartitionLog* log) {
              ASSIGN_OR_RETURN(
                  over, log->cleaning().AdvanceCompaction(job.get(), ran));
              return absl::OkStatus();
            });
        // Retention has deleted one of the segments.
        if (CodeOf(advanced) == ErrorCode::kOverloaded) return ContinueLater();
        if (!advanced.ok()) return Fail(advanced);
        if (over) return OnRemoved();
        Remove(job);
      });
}

void LeaderRepair::OnRemoved() {
  for (const OffsetRange lost : attempt_.verdict.lost) {
    LOG(WARNING) << "Partition " << partition_->key() << " ("
                 << partition_->topic()
                 << ") has given up the damaged offsets [" << lost.begin << ", "
                 << lost.end << ")";
  }
  attempt_.spans.clear();
  PublishWanted();
  if (attempt_.verdict.kept.empty()) return Finish();
  Continue();
}

void LeaderRepair::Finish() {
  const LeaderEpoch epoch = partition_->leader()->state().epoch();
  const absl::Status intact = partition_->RunOnLog(
      [epoch](const PartitionSettings&, Offset, log::PartitionLog* log) {
        log->cleaning().NoteRepaired();
        if (log->facts().last_epoch <= epoch) return log->CheckFiles();
        return MakeError(ErrorCode::kCorruptLog,
                         "its last leader epoch is above that of the metadata",
                         "restore the whole data directory from a copy");
      });
  if (!intact.ok()) return Fail(intact);
  attempt_ = Attempt();
  partition_->damage().ReportRepair(absl::OkStatus());
}

void LeaderRepair::Fail(const absl::Status& why) {
  ++attempts_;
  attempt_ = Attempt();
  attempt_.ended = true;
  PublishWanted();
  if (partition_->Log().ok()) partition_->damage().ReportRepair(why);
}

void LeaderRepair::RunOnWorker(std::function<absl::Status()> work,
                               std::function<void(const absl::Status&)> done) {
  attempt_.busy = true;
  env::RunOnWorker(
      partition_->loop(), workers_, kRepairPause,
      [this, owner = partition_->shared_from_this(), attempt = attempts_,
       work = std::move(work), done = std::move(done)] {
        owner->loop()->PostAlways([this, owner, attempt, done, ran = work()] {
          if (attempt != attempts_ || !owner->Log().ok()) return;
          attempt_.busy = false;
          done(ran);
        });
      });
}

void LeaderRepair::ContinueLater() {
  attempt_.busy = true;
  partition_->loop()->After(
      kRepairPause,
      [this, weak = partition_->weak_from_this(), attempt = attempts_] {
        const std::shared_ptr<Partition> owner = weak.lock();
        if (owner == nullptr || attempt != attempts_) return;
        attempt_.busy = false;
        Continue();
      });
}

void LeaderRepair::PublishWanted() {
  std::vector<OffsetRange> wanted = attempt_.answers.Questions(Damage());
  absl::MutexLock lock(&mutex_);
  wanted_ = std::move(wanted);
  if (attempt_.spans.empty()) awaited_.clear();
}

std::optional<OffsetRange> LeaderRepair::Wanted(Offset after) const {
  absl::MutexLock lock(&mutex_);
  if (wanted_.empty()) return std::nullopt;
  const auto next =
      std::find_if(wanted_.begin(), wanted_.end(),
                   [after](OffsetRange range) { return range.begin > after; });
  return next == wanted_.end() ? wanted_.front() : *next;
}

std::vector<BrokerId> LeaderRepair::Awaited() const {
  absl::MutexLock lock(&mutex_);
  return awaited_;
}

}  // namespace barnabas::broker
