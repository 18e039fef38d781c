// ReadCopiedBatches: reads a data frame that a leader sent.
//
// It separates the batches without copying them and checks the size and the
// checksum of each. The rules of the topic were checked by the leader and may
// have changed since, so they are not checked again.
//
// Errors: PROTOCOL_ERROR if the frame does not consist of whole batches; those
// of record::CheckBatch; BATCH_TOO_LARGE above kBatchBytesMax.
#ifndef BARNABAS_BROKER_REPLICATION_COPIED_BATCHES_H_
#define BARNABAS_BROKER_REPLICATION_COPIED_BATCHES_H_

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/partition/replica_network.h"
#include "client/rpc/frame_codec.h"

namespace barnabas::broker {

// `frame` contains all fields except the payload.
absl::StatusOr<CopiedBatches> ReadCopiedBatches(
    const internal::v1::ReplicatedBatches& frame,
    rpc::Received<rpc::PayloadView> payload);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_COPIED_BATCHES_H_
