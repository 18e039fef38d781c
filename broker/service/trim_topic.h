// TopicAdmin.TrimTopic: deletes the oldest records of partitions.
//
// The call fails with INVALID_REQUEST without a position. The errors of a
// partition are those of TrimPartition.
#ifndef BARNABAS_BROKER_SERVICE_TRIM_TOPIC_H_
#define BARNABAS_BROKER_SERVICE_TRIM_TOPIC_H_

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include "barnabas/v1/topic_admin.pb.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

grpc::ServerUnaryReactor* TrimTopic(const ServiceContext* context,
                                    grpc::CallbackServerContext* call,
                                    const v1::TrimTopicRequest* request,
                                    v1::TrimTopicResponse* response);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_TRIM_TOPIC_H_
