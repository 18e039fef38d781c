// Checks stored batches of a partition, and reports damage for repair.
//
// Whoever suspects damage calls one of these functions. They read the batches
// again, so a wrong suspicion changes nothing. They check checksums, offsets,
// lengths and epochs, and do not decode records: a batch that its producer
// encoded wrongly is the same on all replicas, and is not damage.
//
// All functions are thread-safe, work on leaders and followers, and block while
// they read.
#ifndef BARNABAS_BROKER_PARTITION_BATCH_VERIFICATION_H_
#define BARNABAS_BROKER_PARTITION_BATCH_VERIFICATION_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/partition/partition.h"
#include "proto/types/offsets.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// Checks about `bytes_max` bytes, at least one batch, beginning with the batch
// that contains `from`. Offsets outside of the log are ignored. On damage it
// reports it to PartitionDamage and returns CORRUPT_RECORD with file, offsets
// and cause, or the error of the disk. Other errors: those of Partition::Log.
absl::Status VerifyBatchesAt(const Partition& partition, Offset from,
                             int64_t bytes_max);

// The same for callers that go through a log. Damage is reported, and returned
// in the outcome. `cursor` may be null.
absl::StatusOr<log::CheckOutcome> VerifyBatches(
    const Partition& partition, const log::CheckRequest& request,
    log::ReadCursor* cursor);

// Checks that the files of all segments exist. Reports and returns CORRUPT_LOG
// if one does not. Other errors: those of Partition::Log and of the disk.
absl::Status VerifySegmentFiles(const Partition& partition);

// Checks the index files of aborted transactions. The partition's loop writes
// those again that are missing or damaged, because it has them in memory.
void RepairAbortedFiles(const std::shared_ptr<Partition>& partition);

// If `error` is CORRUPT_RECORD, returns the error of VerifyBatchesAt. Returns
// `error` if it is another one, or if the batches are intact.
absl::Status ConfirmDamage(const Partition& partition,
                           const absl::Status& error, Offset from,
                           int64_t bytes_max = 1);

// Whether `status` is a CORRUPT_RECORD that these functions have found, so that
// another replica may have an intact copy.
bool IsConfirmedDamage(const absl::Status& status);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_BATCH_VERIFICATION_H_
