#include "broker/kafka/awaited_batches.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::broker {

void AwaitedBatches::OnRefused(const Batch& batch, bool retried,
                               absl::Duration now) {
  if (batch.sender.producer < 0 || batch.sequence < 0) return;
  absl::MutexLock lock(&mutex_);
  ForgetOld(now);
  if (const auto found = by_sender_.find(batch.sender);
      found != by_sender_.end()) {
    Awaited& awaited = *found->second;
    if (batch.sequence == awaited.end) awaited.end += batch.records;
    const int32_t first = awaited.batch.sequence;
    // The first batch is still awaited if this one follows it without a gap,
    // or if this one is older and will not be sent again.
    if (batch.sequence > first && batch.sequence <= awaited.end) return;
    if (batch.sequence < first && !retried) return;
    Forget(batch.sender);
  }
  if (!retried) return;
  by_sender_[batch.sender] = oldest_first_.insert(
      oldest_first_.end(),
      Awaited{batch, int64_t{batch.sequence} + batch.records, now});
}

absl::Status AwaitedBatches::CheckFirst(const Batch& batch,
                                        absl::Duration now) {
  absl::MutexLock lock(&mutex_);
  ForgetOld(now);
  const auto found = by_sender_.find(batch.sender);
  if (found == by_sender_.end()) return absl::OkStatus();
  Awaited& awaited = *found->second;
  awaited.held_since = awaited.held_since.value_or(now);
  // A client repeats its batches in order, so this is the oldest that it has.
  const bool repeated =
      batch.sequence <=
      std::exchange(awaited.last_held_sequence, batch.sequence);
  // After a gap, another leader has stored the refused batches.
  if (batch.sequence <= awaited.batch.sequence ||
      batch.sequence > awaited.end ||
      (repeated && now - *awaited.held_since >= kPatience)) {
    Forget(batch.sender);
    return absl::OkStatus();
  }
  // All clients repeat a batch after this code, and know that it is not stored.
  return MakeError(
      ErrorCode::kNotEnoughReplicas,
      absl::StrCat("the earlier batch with sequence ", awaited.batch.sequence,
                   " was refused, and must be stored first"),
      "send the batches again in their order");
}

void AwaitedBatches::Forget(Sender sender) {
  oldest_first_.erase(by_sender_.extract(sender).mapped());
}

void AwaitedBatches::ForgetOld(absl::Duration now) {
  while (!oldest_first_.empty() &&
         (oldest_first_.size() >= kCountMax ||
          now - oldest_first_.front().refused > kAgeMax))
    Forget(oldest_first_.front().batch.sender);
}

}  // namespace barnabas::broker
