#include "broker/partition/partition_damage.h"

#include "broker/partition/partition.h"
#include "proto/types/error.h"

namespace barnabas::broker {

void PartitionDamage::ReportUnusable(const absl::Status& why, bool damaged) {
  if (damaged || CodeOf(why) == ErrorCode::kCorruptLog)
    return ReportDamage({partition_->key(), why, /*damaged=*/true},
                        /*blocks_follower=*/false);
  if (on_unusable_ != nullptr) on_unusable_({partition_->key(), why, damaged});
}

void PartitionDamage::ReportBlockedFollower(const absl::Status& why,
                                            Offset from) {
  if (const auto range = OffsetRangeOf(why)) blocked_at_ = range->begin.value();
  ReportDamage({.key = partition_->key(),
                .why = why,
                .damaged = true,
                .blocks_follower = from >= partition_->high_watermark()},
               /*blocks_follower=*/true);
}

void PartitionDamage::ReportDamage(const UnusableLog& log,
                                   bool blocks_follower) {
  absl::MutexLock lock(&mutex_);
  damaged_ = true;
  if (on_unusable_ == nullptr) return;
  on_unusable_(log);
  partition_->loop()->PostAlways(
      [weak = partition_->weak_from_this(), why = log.why, blocks_follower] {
        if (const auto partition = weak.lock())
          partition->damage().repair_.OnDamage(why, blocks_follower);
      });
}

void PartitionDamage::SetRepairable(replica::CommitMark end) {
  absl::MutexLock lock(&mutex_);
  repairable_ = end;
}

replica::CommitMark PartitionDamage::ElectableEnd() const {
  // A follower of a compacted log may have to begin again, and would drop its
  // old keys. A follower of a tiered log downloads what it lacks when it leads.
  if (!partition_->HasOtherReplicas() ||
      partition_->settings().log.compaction.enabled ||
      partition_->remote().end > Offset(0)) {
    return {};
  }
  absl::MutexLock lock(&mutex_);
  return repairable_;
}

void PartitionDamage::ReportRepair(const absl::Status& result) {
  absl::MutexLock lock(&mutex_);
  damaged_ = !result.ok();
  if (result.ok()) ++repairs_;
  if (on_unusable_ == nullptr) return;
  on_unusable_({.key = partition_->key(),
                .why = result,
                .damaged = true,
                .repair_ended = true});
}

}  // namespace barnabas::broker
