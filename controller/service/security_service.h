// The service barnabas.v1.Security on a controller.
//
// The active controller answers descriptions too, so a client reads what it has
// written through another broker.
#ifndef BARNABAS_CONTROLLER_SERVICE_SECURITY_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_SECURITY_SERVICE_H_

#include <grpcpp/impl/service_type.h>

#include <memory>

#include "client/serving/access/access_recorder.h"
#include "controller/service/active_driver.h"

namespace barnabas::controller {

inline constexpr char kSecurityService[] = "barnabas.v1.Security";

struct SecurityDeps {
  NodeId self;
  ActiveDriver* driver = nullptr;
  env::WorkerPool* workers = nullptr;
  rpc::AccessRecorder* recorder = nullptr;
  // See rpc::kOpenPeerListener.
  bool open_peer_listener = false;
};

std::unique_ptr<grpc::Service> MakeSecurityService(const SecurityDeps& deps);

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_SECURITY_SERVICE_H_
