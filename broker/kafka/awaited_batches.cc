#include "broker/kafka/awaited_batches.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {
namespace {

// Sequences wrap around, so half of all others count as later.
bool IsAfter(int32_t sequence, int32_t other) {
  const int32_t distance = record::SequenceAfter(sequence, -other);
  return distance > 0 && distance < (1 << 30);
}

}  // namespace

void AwaitedBatches::OnRefused(const Batch& batch, bool retried,
                               absl::Duration now) {
  if (batch.sender.producer < 0 || batch.sequence < 0) return;
  absl::MutexLock lock(&mutex_);
  ForgetOld(now);
  int32_t end = record::SequenceAfter(batch.sequence, batch.records);
  if (const auto found = by_sender_.find(batch.sender);
      found != by_sender_.end()) {
    Awaited& awaited = *found->second;
    // After a gap, an old refusal is about a batch that has been stored since.
    if (!IsAfter(batch.sequence, awaited.end) ||
        now - awaited.refused < kDisorderMax) {
      if (IsAfter(end, awaited.end)) awaited.end = end;
      if (IsAfter(batch.sequence, awaited.batch.sequence)) return;
      if (batch.sequence != awaited.batch.sequence && !retried) return;
      end = awaited.end;
    }
    Forget(batch.sender);
  }
  if (!retried) return;
  by_sender_[batch.sender] =
      oldest_first_.insert(oldest_first_.end(), Awaited{batch, end, now});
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
  const std::optional<int32_t> last =
      std::exchange(awaited.last_held_sequence, batch.sequence);
  const bool repeated = last.has_value() && !IsAfter(batch.sequence, *last);
  // After a gap, another leader has stored the refused batches.
  if (!IsAfter(batch.sequence, awaited.batch.sequence) ||
      IsAfter(batch.sequence, awaited.end) ||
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
