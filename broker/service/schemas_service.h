// The service barnabas.v1.Schemas. It passes each call to the SchemaRegistry.
#ifndef BARNABAS_BROKER_SERVICE_SCHEMAS_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_SCHEMAS_SERVICE_H_

#include <grpcpp/impl/service_type.h>

#include <memory>

namespace barnabas::broker {

class SchemaRegistry;

inline constexpr char kSchemasService[] = "barnabas.v1.Schemas";

// The registry must outlive the service.
std::unique_ptr<grpc::Service> MakeSchemasService(SchemaRegistry* registry);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_SCHEMAS_SERVICE_H_
