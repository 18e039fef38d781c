// The gRPC service Queues. It converts calls for the QueueRouter.
#ifndef BARNABAS_BROKER_SERVICE_QUEUES_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_QUEUES_SERVICE_H_

#include <grpcpp/grpcpp.h>

#include <memory>

#include "broker/cluster/admin_forwarder.h"
#include "broker/service/service_context.h"

namespace barnabas::broker {

inline constexpr char kQueuesService[] = "barnabas.v1.Queues";

// The arguments must outlive the service.
std::unique_ptr<grpc::Service> MakeQueuesService(const ServiceContext* context,
                                                 AdminForwarder* forwarder);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_QUEUES_SERVICE_H_
