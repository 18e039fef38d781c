// Keeps a batch from overtaking a refused one where the log would see no gap.
//
// This can happen to the first batch of a producer that may begin with any
// sequence. It can also happen after an abort, if the client keeps its epoch
// and reuses the sequences of the aborted batches (T1).
#ifndef BARNABAS_BROKER_PARTITION_BATCH_ORDER_H_
#define BARNABAS_BROKER_PARTITION_BATCH_ORDER_H_

#include "absl/status/status.h"
#include "broker/partition/produced_batch.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// The log's writer calls it right before the append. An error refuses the
// batch.
absl::Status CheckBatchOrder(const ProducedBatch& batch,
                             const log::PartitionLog& log);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_BATCH_ORDER_H_
