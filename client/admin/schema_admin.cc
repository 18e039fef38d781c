#include "client/admin/schema_admin.h"

#include <memory>

#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::client {

SchemaAdmin::SchemaAdmin(const ClientOptions& options)
    : caller_(options, BootstrapOf(options)) {}

absl::StatusOr<std::unique_ptr<SchemaAdmin>> SchemaAdmin::Create(
    const ClientOptions& options) {
  if (options.request_timeout <= absl::ZeroDuration())
    return MakeError(ErrorCode::kInvalidRequest,
                     "request_timeout must be above zero");
  return std::unique_ptr<SchemaAdmin>(new SchemaAdmin(options));
}

absl::StatusOr<v1::RegisterSchemaResponse> SchemaAdmin::RegisterSchema(
    const v1::RegisterSchemaRequest& request) {
  return Ask<v1::Schemas, v1::RegisterSchemaResponse>(
      &caller_, CallKind::kWrite, request, &v1::Schemas::Stub::RegisterSchema);
}

absl::StatusOr<v1::CheckSchemaResponse> SchemaAdmin::CheckSchema(
    const v1::CheckSchemaRequest& request) {
  return Ask<v1::Schemas, v1::CheckSchemaResponse>(
      &caller_, CallKind::kRead, request, &v1::Schemas::Stub::CheckSchema);
}

absl::StatusOr<v1::GetSchemaResponse> SchemaAdmin::GetSchema(
    const v1::GetSchemaRequest& request) {
  return Ask<v1::Schemas, v1::GetSchemaResponse>(
      &caller_, CallKind::kRead, request, &v1::Schemas::Stub::GetSchema);
}

absl::StatusOr<v1::ListSchemasResponse> SchemaAdmin::ListSchemas(
    const v1::ListSchemasRequest& request) {
  return Ask<v1::Schemas, v1::ListSchemasResponse>(
      &caller_, CallKind::kRead, request, &v1::Schemas::Stub::ListSchemas);
}

absl::StatusOr<v1::DeleteSchemasResponse> SchemaAdmin::DeleteSchemas(
    const v1::DeleteSchemasRequest& request) {
  return Ask<v1::Schemas, v1::DeleteSchemasResponse>(
      &caller_, CallKind::kWrite, request, &v1::Schemas::Stub::DeleteSchemas);
}

absl::StatusOr<v1::GetSchemaSettingsResponse> SchemaAdmin::GetSchemaSettings(
    const v1::GetSchemaSettingsRequest& request) {
  return Ask<v1::Schemas, v1::GetSchemaSettingsResponse>(
      &caller_, CallKind::kRead, request,
      &v1::Schemas::Stub::GetSchemaSettings);
}

absl::StatusOr<v1::AlterSchemaSettingsResponse>
SchemaAdmin::AlterSchemaSettings(
    const v1::AlterSchemaSettingsRequest& request) {
  return Ask<v1::Schemas, v1::AlterSchemaSettingsResponse>(
      &caller_, CallKind::kWrite, request,
      &v1::Schemas::Stub::AlterSchemaSettings);
}

absl::StatusOr<v1::ListSchemasResponse> SchemaAdmin::ListAllSchemas(
    v1::ListSchemasRequest request) {
  v1::ListSchemasResponse all;
  do {
    ASSIGN_OR_RETURN(const v1::ListSchemasResponse page, ListSchemas(request));
    all.mutable_versions()->MergeFrom(page.versions());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return all;
}

}  // namespace barnabas::client
