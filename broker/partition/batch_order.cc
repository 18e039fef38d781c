#include "broker/partition/batch_order.h"

namespace barnabas::broker {

absl::Status CheckBatchOrder(const ProducedBatch& batch,
                             const log::PartitionLog& log) {
  const bool keeps_epoch =
      batch.transaction != nullptr && !batch.transaction->adds;
  if (!batch.header.HasProducer() || !(keeps_epoch || batch.any_first_sequence))
    return absl::OkStatus();
  const log::ProducerEntry* const entry =
      log.FindEntry(batch.header.producer_id);
  const bool known = entry != nullptr && entry->count > 0;
  if (known && !keeps_epoch) return absl::OkStatus();
  absl::Status first = batch.sink->CheckFirst(batch.ticket);
  if (first.ok() || !known) return first;
  // The awaited batch may have the sequence of any batch that the log
  // remembers, because its successors may be stored without an answer. A batch
  // that the log cannot read may be aborted.
  for (int32_t i = 0; i < entry->count; ++i) {
    const Offset last = entry->batches[static_cast<size_t>(i)].last_offset;
    if (!log.MayHaveRecords({last, last.Plus(1)}).value_or(false)) return first;
  }
  // Without an abort, the sequence shows a gap.
  return absl::OkStatus();
}

}  // namespace barnabas::broker
