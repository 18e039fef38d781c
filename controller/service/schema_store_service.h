// SchemaStoreService: barnabas.internal.v1.SchemaStore on a controller.
//
// Only nodes may call it, because the controller trusts their check of a
// schema.
#ifndef BARNABAS_CONTROLLER_SERVICE_SCHEMA_STORE_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_SCHEMA_STORE_SERVICE_H_

#include <string>

#include "barnabas/internal/v1/schema_store.grpc.pb.h"
#include "client/serving/gate.h"
#include "controller/service/unary_answers.h"
#include "proto/types/error.h"

namespace barnabas::controller {

class SchemaStoreService final
    : public internal::v1::SchemaStore::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  SchemaStoreService(ActiveDriver* driver, const Uuid& cluster_id)
      : driver_(driver), cluster_id_(cluster_id.ToString()) {}

  Reactor* ChangeSchemas(
      Context* call, const internal::v1::ChangeSchemasRequest* request,
      internal::v1::ChangeSchemasResponse* response) override {
    if (!rpc::CallerIdentity(call).IsNodeOf(cluster_id_)) return Refuse(call);
    return SubmitWrite(driver_, call, request, response);
  }

  Reactor* GetCurrentVersion(
      Context* call, const internal::v1::GetCurrentVersionRequest*,
      internal::v1::GetCurrentVersionResponse* response) override {
    if (!rpc::CallerIdentity(call).IsNodeOf(cluster_id_)) return Refuse(call);
    return AnswerCurrentRead(
        driver_, call, response, [](const image::ClusterImage& image) {
          internal::v1::GetCurrentVersionResponse current;
          current.set_metadata_version(image.version().value());
          return current;
        });
  }

 private:
  static Reactor* Refuse(Context* call) {
    Reactor* const reactor = call->DefaultReactor();
    reactor->Finish(rpc::ToGrpc(MakeError(
        ErrorCode::kPermissionDenied, "only nodes may call SchemaStore",
        "call the service Schemas of a broker")));
    return reactor;
  }

  ActiveDriver* const driver_;
  const std::string cluster_id_;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_SCHEMA_STORE_SERVICE_H_
