// SchemaAdmin: blocking calls of the schema registry.
//
// Any broker answers them; schemas.proto describes each call. Threads and
// errors are those of Admin.
#ifndef BARNABAS_CLIENT_ADMIN_SCHEMA_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_SCHEMA_ADMIN_H_

#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.pb.h"
#include "client/admin/node_caller.h"
#include "client/client_options.h"

namespace barnabas::client {

class SchemaAdmin {
 public:
  // Does not connect yet.
  static absl::StatusOr<std::unique_ptr<SchemaAdmin>> Create(
      const ClientOptions& options);

  absl::StatusOr<v1::RegisterSchemaResponse> RegisterSchema(
      const v1::RegisterSchemaRequest& request);
  absl::StatusOr<v1::CheckSchemaResponse> CheckSchema(
      const v1::CheckSchemaRequest& request);
  absl::StatusOr<v1::GetSchemaResponse> GetSchema(
      const v1::GetSchemaRequest& request);
  absl::StatusOr<v1::ListSchemasResponse> ListSchemas(
      const v1::ListSchemasRequest& request);
  absl::StatusOr<v1::DeleteSchemasResponse> DeleteSchemas(
      const v1::DeleteSchemasRequest& request);
  absl::StatusOr<v1::GetSchemaSettingsResponse> GetSchemaSettings(
      const v1::GetSchemaSettingsRequest& request);
  absl::StatusOr<v1::AlterSchemaSettingsResponse> AlterSchemaSettings(
      const v1::AlterSchemaSettingsRequest& request);

  // Returns the versions of all pages.
  absl::StatusOr<v1::ListSchemasResponse> ListAllSchemas(
      v1::ListSchemasRequest request);

 private:
  explicit SchemaAdmin(const ClientOptions& options);

  NodeCaller caller_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_SCHEMA_ADMIN_H_
