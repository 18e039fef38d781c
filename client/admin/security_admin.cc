#include "client/admin/security_admin.h"

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/security.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "proto/types/error.h"

namespace barnabas::client {

SecurityAdmin::SecurityAdmin(const ClientOptions& options)
    : caller_(options, BootstrapOf(options)) {}

absl::StatusOr<std::unique_ptr<SecurityAdmin>> SecurityAdmin::Create(
    const ClientOptions& options) {
  if (options.request_timeout <= absl::ZeroDuration()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "request_timeout must be above zero");
  }
  return std::unique_ptr<SecurityAdmin>(new SecurityAdmin(options));
}

absl::StatusOr<v1::WhoAmIResponse> SecurityAdmin::WhoAmI(
    const v1::WhoAmIRequest& request) {
  return Ask<v1::Security, v1::WhoAmIResponse>(
      &caller_, CallKind::kRead, request, &v1::Security::Stub::WhoAmI);
}

absl::StatusOr<v1::CheckAccessResponse> SecurityAdmin::CheckAccess(
    const v1::CheckAccessRequest& request) {
  return Ask<v1::Security, v1::CheckAccessResponse>(
      &caller_, CallKind::kRead, request, &v1::Security::Stub::CheckAccess);
}

absl::StatusOr<v1::DescribeAccessResponse> SecurityAdmin::DescribeAccess(
    const v1::DescribeAccessRequest& request) {
  return Ask<v1::Security, v1::DescribeAccessResponse>(
      &caller_, CallKind::kRead, request, &v1::Security::Stub::DescribeAccess);
}

absl::StatusOr<v1::CreateAclsResponse> SecurityAdmin::CreateAcls(
    const v1::CreateAclsRequest& request) {
  return Ask<v1::Security, v1::CreateAclsResponse>(
      &caller_, CallKind::kWrite, request, &v1::Security::Stub::CreateAcls);
}

absl::StatusOr<v1::DeleteAclsResponse> SecurityAdmin::DeleteAcls(
    const v1::DeleteAclsRequest& request) {
  return Ask<v1::Security, v1::DeleteAclsResponse>(
      &caller_, CallKind::kWrite, request, &v1::Security::Stub::DeleteAcls);
}

absl::StatusOr<v1::AlterUsersResponse> SecurityAdmin::AlterUsers(
    const v1::AlterUsersRequest& request) {
  return Ask<v1::Security, v1::AlterUsersResponse>(
      &caller_, CallKind::kWrite, request, &v1::Security::Stub::AlterUsers);
}

absl::StatusOr<v1::AlterRolesResponse> SecurityAdmin::AlterRoles(
    const v1::AlterRolesRequest& request) {
  return Ask<v1::Security, v1::AlterRolesResponse>(
      &caller_, CallKind::kWrite, request, &v1::Security::Stub::AlterRoles);
}

absl::StatusOr<v1::SetAuthorizationResponse> SecurityAdmin::SetAuthorization(
    const v1::SetAuthorizationRequest& request) {
  return Ask<v1::Security, v1::SetAuthorizationResponse>(
      &caller_, CallKind::kWrite, request,
      &v1::Security::Stub::SetAuthorization);
}

absl::StatusOr<v1::ListDenialsResponse> SecurityAdmin::ListDenials(
    const v1::ListDenialsRequest& request) {
  return Ask<v1::Security, v1::ListDenialsResponse>(
      &caller_, CallKind::kRead, request, &v1::Security::Stub::ListDenials);
}

absl::StatusOr<v1::DescribeQuotasResponse> SecurityAdmin::DescribeQuotas(
    const v1::DescribeQuotasRequest& request) {
  return Ask<v1::Security, v1::DescribeQuotasResponse>(
      &caller_, CallKind::kRead, request, &v1::Security::Stub::DescribeQuotas);
}

absl::StatusOr<v1::AlterQuotasResponse> SecurityAdmin::AlterQuotas(
    const v1::AlterQuotasRequest& request) {
  return Ask<v1::Security, v1::AlterQuotasResponse>(
      &caller_, CallKind::kWrite, request, &v1::Security::Stub::AlterQuotas);
}

absl::StatusOr<v1::ListDenialsResponse> SecurityAdmin::ListDenialsAt(
    const std::string& endpoint, const v1::ListDenialsRequest& request) {
  return AskAt<v1::Security, v1::ListDenialsResponse>(
      &caller_, endpoint, CallKind::kRead, request,
      &v1::Security::Stub::ListDenials);
}

}  // namespace barnabas::client
