// Reads the partitions of a poll that this broker leads.
//
// If there are no records, it waits for the first one and reads again. After
// the wait, the partitions in the response are empty. It runs on a reading
// loop, and calls `done` there once, also after it was cancelled.
#ifndef BARNABAS_BROKER_SERVICE_LOCAL_POLL_H_
#define BARNABAS_BROKER_SERVICE_LOCAL_POLL_H_

#include "broker/routing/routed_poll.h"
#include "broker/service/service_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// The requests must name their partitions, each with its position.
LocalPoll MakeLocalPoll(const ServiceContext* context, access::Caller caller);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_LOCAL_POLL_H_
