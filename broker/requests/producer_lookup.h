// Finds the last committed record of a producer, so that the producer can
// continue after it.
//
// The leader waits until the producer's last batch is committed, and then
// confirms its leadership. So every later leader has this batch, and no other
// broker had acknowledged a later one when the lookup began.
//
// Errors: those of Partition::Serve and Partition::ConfirmLeadership;
// REQUEST_TIMED_OUT if the batch is not committed within 5 seconds.
#ifndef BARNABAS_BROKER_REQUESTS_PRODUCER_LOOKUP_H_
#define BARNABAS_BROKER_REQUESTS_PRODUCER_LOOKUP_H_

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/partition/partition.h"
#include "proto/types/ids.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// nullopt for an unknown producer.
using FoundProducer =
    absl::StatusOr<std::optional<log::PartitionLog::LastProduced>>;

// Call it on the partition's loop. `done` runs there once, unless the loop
// stops.
void FindCommittedProducer(std::shared_ptr<Partition> partition, ProducerId id,
                           std::function<void(const FoundProducer&)> done);

// Returns all producers that the leader knows, without waiting for anything.
// Call it on the partition's loop.
absl::StatusOr<std::vector<log::ProducerEntry>> ProducersOf(
    Partition& partition);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_PRODUCER_LOOKUP_H_
