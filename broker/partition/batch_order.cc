#include "broker/partition/batch_order.h"

namespace barnabas::broker {

absl::Status CheckBatchOrder(const ProducedBatch& batch,
                             const log::PartitionLog& log) {
  const bool keeps_epoch =
      batch.transaction != nullptr && !batch.transaction->adds;
  if (!batch.header.HasProducer() || !(keeps_epoch || batch.any_first_sequence))
    return absl::OkStatus();
  const auto last = log.FindProducer(batch.header.producer_id);
  if (last.has_value() && !keeps_epoch) return absl::OkStatus();
  absl::Status first = batch.sink->CheckFirst(batch.ticket);
  if (first.ok() || !last.has_value()) return first;
  // Unless the last batch is aborted, the sequence shows a gap. If the log
  // cannot read that batch, it may be aborted.
  const bool shows_gaps =
      log.MayHaveRecords({last->offset, last->offset.Plus(1)}).value_or(false);
  return shows_gaps ? absl::OkStatus() : first;
}

}  // namespace barnabas::broker
