// TopicAdmin.CheckReplica: checks a part of this broker's replica of a
// partition, for `partition verify`.
//
// It runs on the thread of the background check, so all checks of a broker
// together have one read in progress. Damage is reported for repair, and is a
// part of the response. Errors: those of topic_lookup.h; BROKER_NOT_AVAILABLE
// while the log is being opened or replaced; OVERLOADED.
#ifndef BARNABAS_BROKER_SERVICE_CHECK_REPLICA_H_
#define BARNABAS_BROKER_SERVICE_CHECK_REPLICA_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/topic_admin.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

grpc::ServerUnaryReactor* CheckReplica(const ServiceContext* context,
                                       grpc::CallbackServerContext* call,
                                       const v1::CheckReplicaRequest* request,
                                       v1::CheckReplicaResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_CHECK_REPLICA_H_
