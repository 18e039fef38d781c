// The service barnabas.v1.Security on a broker.
//
// It answers WhoAmI and ListDenials, and forwards the other calls to the active
// controller. A password is replaced by its verifiers first.
#ifndef BARNABAS_BROKER_SERVICE_SECURITY_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_SECURITY_SERVICE_H_

#include <grpcpp/impl/service_type.h>

#include <memory>

#include "broker/cluster/admin_forwarder.h"
#include "broker/requests/broker_context.h"
#include "client/serving/access/access_recorder.h"

namespace barnabas::broker {

inline constexpr char kSecurityService[] = "barnabas.v1.Security";

struct SecurityDeps {
  rpc::AccessRecorder* recorder = nullptr;
  // Hashes new passwords.
  env::WorkerPool* workers = nullptr;
  // See rpc::kOpenPeerListener.
  bool open_peer_listener = false;
};

std::unique_ptr<grpc::Service> MakeSecurityService(const BrokerContext* context,
                                                   AdminForwarder* forwarder,
                                                   const SecurityDeps& deps);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_SECURITY_SERVICE_H_
