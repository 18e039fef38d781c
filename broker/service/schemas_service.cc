#include "broker/service/schemas_service.h"

#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.grpc.pb.h"
#include "broker/registry/schema_registry.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/status_bridge.h"

namespace barnabas::broker {
namespace {

class SchemasService final : public v1::Schemas::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  explicit SchemasService(SchemaRegistry* registry) : registry_(registry) {}

  Reactor* RegisterSchema(Context* call,
                          const v1::RegisterSchemaRequest* request,
                          v1::RegisterSchemaResponse* response) override {
    return Pass(call, *request, response);
  }
  Reactor* CheckSchema(Context* call, const v1::CheckSchemaRequest* request,
                       v1::CheckSchemaResponse* response) override {
    return Pass(call, *request, response);
  }
  Reactor* GetSchema(Context* call, const v1::GetSchemaRequest* request,
                     v1::GetSchemaResponse* response) override {
    return Pass(call, *request, response);
  }
  Reactor* ListSchemas(Context* call, const v1::ListSchemasRequest* request,
                       v1::ListSchemasResponse* response) override {
    return Pass(call, *request, response);
  }
  Reactor* DeleteSchemas(Context* call, const v1::DeleteSchemasRequest* request,
                         v1::DeleteSchemasResponse* response) override {
    return Pass(call, *request, response);
  }
  Reactor* GetSchemaSettings(Context* call,
                             const v1::GetSchemaSettingsRequest* request,
                             v1::GetSchemaSettingsResponse* response) override {
    return Pass(call, *request, response);
  }
  Reactor* AlterSchemaSettings(
      Context* call, const v1::AlterSchemaSettingsRequest* request,
      v1::AlterSchemaSettingsResponse* response) override {
    return Pass(call, *request, response);
  }

 private:
  template <typename Request, typename Response>
  Reactor* Pass(Context* call, const Request& request, Response* response) {
    Reactor* const reactor = call->DefaultReactor();
    registry_->Call(rpc::CallerOf(*call), request,
                    [reactor, response](absl::StatusOr<Response> answer) {
                      if (answer.ok()) response->Swap(&*answer);
                      reactor->Finish(rpc::ToGrpc(answer.status()));
                    });
    return reactor;
  }

  SchemaRegistry* const registry_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeSchemasService(SchemaRegistry* registry) {
  return std::make_unique<SchemasService>(registry);
}

}  // namespace barnabas::broker
