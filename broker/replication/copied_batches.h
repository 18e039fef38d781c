// ReadCopiedBatches: reads a data frame that a leader sent.
//
// It separates the batches without copying them and checks the size and the
// checksum of each. The rules of the topic were checked by the leader and may
// have changed since, so they are not checked again.
//
// Errors of a part: PROTOCOL_ERROR if it does not consist of whole batches;
// those of record::CheckBatch; BATCH_TOO_LARGE above kBatchBytesMax.
#ifndef BARNABAS_BROKER_REPLICATION_COPIED_BATCHES_H_
#define BARNABAS_BROKER_REPLICATION_COPIED_BATCHES_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/partition/replica_network.h"
#include "client/rpc/frame_codec.h"

namespace barnabas::broker {

// The batches of one session, or why they cannot be used.
struct CopiedPart {
  uint32_t session = 0;
  absl::StatusOr<CopiedBatches> batches;
};

// `frame` contains all fields except the payload. `keeper` owns its memory.
std::vector<CopiedPart> ReadCopiedBatches(
    const internal::v1::ReplicatedBatches& frame,
    const rpc::PayloadView& payload, const std::shared_ptr<const void>& keeper);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_COPIED_BATCHES_H_
