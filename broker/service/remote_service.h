// The gRPC service Remote. It passes calls to the RemoteAdmin.
#ifndef BARNABAS_BROKER_SERVICE_REMOTE_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_REMOTE_SERVICE_H_

#include <grpcpp/grpcpp.h>

#include <memory>

#include "broker/service/service_context.h"

namespace barnabas::broker {

inline constexpr char kRemoteService[] = "barnabas.v1.Remote";

// `context` must outlive the service.
std::unique_ptr<grpc::Service> MakeRemoteService(const ServiceContext* context);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_REMOTE_SERVICE_H_
