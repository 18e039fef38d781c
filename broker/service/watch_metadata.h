// WatchMetadata: streams a snapshot of the metadata and then all changes.
//
// MetadataNotifier provides the changes. Changes that do not concern the
// watched topics are not sent. A client that reads too slowly gets a new
// snapshot instead of the missed changes. If the client wants heartbeats, it
// gets a message without changes after each interval without another message.
// While the broker hears no controller, only the first heartbeat is sent, so
// that the client turns to another broker. A mutex protects the state.
//
// Errors: LIMIT_EXCEEDED for too many names, OVERLOADED, SHUTTING_DOWN at the
// end.
#ifndef BARNABAS_BROKER_SERVICE_WATCH_METADATA_H_
#define BARNABAS_BROKER_SERVICE_WATCH_METADATA_H_

#include <grpcpp/support/server_callback.h>

#include <string>

#include "barnabas/v1/discovery.pb.h"
#include "broker/partition/node_contacts.h"
#include "broker/requests/metadata_notifier.h"
#include "broker/service/open_streams.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The reactor deletes itself. `timers` runs its heartbeats.
grpc::ServerWriteReactor<v1::WatchMetadataResponse>* StartWatch(
    MetadataNotifier* board, OpenStreams* streams, const NodeContacts* contacts,
    env::EventLoop* timers, const access::Caller& caller,
    const v1::WatchMetadataRequest& request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_WATCH_METADATA_H_
