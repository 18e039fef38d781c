// SchemaPlane: the schema registry of a broker, and its listener for REST.
//
// BrokerProcess creates it before the listeners, and stops it before them.
#ifndef BARNABAS_BROKER_SCHEMA_PLANE_H_
#define BARNABAS_BROKER_SCHEMA_PLANE_H_

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "broker/access_plane.h"
#include "broker/registry/schema_registry.h"
#include "client/serving/listener.h"
#include "client/serving/web_server.h"
#include "metadata/config/address.h"

namespace barnabas::broker {

class SchemaPlane {
 public:
  // All must exist until Stop has returned.
  SchemaPlane(const BrokerContext& context, AdminForwarder* forwarder,
              env::Registry* metrics);

  SchemaRegistry* registry() { return &registry_; }
  // Returns the port. Errors: those of WebServer::Start.
  absl::StatusOr<int32_t> Listen(const config::HostPort& address,
                                 const rpc::ListenerSecurity& security,
                                 AccessPlane* access);
  // Answers the running calls, and refuses later ones.
  void Stop();

 private:
  BrokerContext context_;
  env::Registry* const metrics_;
  MetadataCatchUp catch_up_;
  SchemaRegistry registry_;
  std::unique_ptr<rpc::Admission> admission_;
  std::unique_ptr<rpc::WebServer> web_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SCHEMA_PLANE_H_
