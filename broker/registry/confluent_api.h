// Serves Confluent's REST API, as a translation of schemas.proto.
//
// A request passes the same admission as a gRPC call, so logins, quotas and the
// audit log apply. Errors have Confluent's numbers. Nothing here blocks.
#ifndef BARNABAS_BROKER_REGISTRY_CONFLUENT_API_H_
#define BARNABAS_BROKER_REGISTRY_CONFLUENT_API_H_

#include "broker/registry/schema_registry.h"
#include "client/serving/access/admission.h"
#include "client/serving/web_server.h"

namespace barnabas::broker {

struct ConfluentApi {
  // Both must exist until all requests are answered.
  SchemaRegistry* registry = nullptr;
  rpc::Admission* admission = nullptr;
  // The listener is on loopback without TLS. A web page could reach it under a
  // name of its own, so only local pages may change something.
  bool local = false;
};

void ServeConfluentApi(const ConfluentApi& api, rpc::WebRequest request,
                       rpc::WebServer::Respond respond);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REGISTRY_CONFLUENT_API_H_
