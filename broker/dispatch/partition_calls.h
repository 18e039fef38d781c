// The calls that concern one loaded partition of a queue, at its leader.
//
// Each changes or reads the progress at once, and answers when the coordinator
// has stored or confirmed it (Q2). They run on the loop of the queue, after
// LedPartition::Refresh.
//
// A call that needs evicted records first waits for their downloads, and
// changes nothing until then.
#ifndef BARNABAS_BROKER_DISPATCH_PARTITION_CALLS_H_
#define BARNABAS_BROKER_DISPATCH_PARTITION_CALLS_H_

#include <vector>

#include "broker/dispatch/led_partition.h"
#include "broker/dispatch/share_requests.h"

namespace barnabas::broker {

// For `settle`, `describe_records`, `reset` and `requeue`.
void ServePartitionCall(LedPartition& led, const QueueLeaderCall& call,
                        LeaderDone done);

// See QueueDispatcher::Acknowledge.
void AcknowledgeRecords(LedPartition& led, queue::SessionId session,
                        const std::vector<Acknowledgement>& ranges,
                        LedPartition::Done done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_PARTITION_CALLS_H_
