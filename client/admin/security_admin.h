// SecurityAdmin: blocking calls about users, roles, access rules and quotas.
//
// Any node answers them; security.proto describes each call. Threads and errors
// are those of Admin.
#ifndef BARNABAS_CLIENT_ADMIN_SECURITY_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_SECURITY_ADMIN_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "client/admin/node_caller.h"
#include "client/client_options.h"

namespace barnabas::client {

class SecurityAdmin {
 public:
  // Does not connect yet.
  static absl::StatusOr<std::unique_ptr<SecurityAdmin>> Create(
      const ClientOptions& options);

  absl::StatusOr<v1::WhoAmIResponse> WhoAmI(const v1::WhoAmIRequest& request);
  absl::StatusOr<v1::CheckAccessResponse> CheckAccess(
      const v1::CheckAccessRequest& request);
  absl::StatusOr<v1::DescribeAccessResponse> DescribeAccess(
      const v1::DescribeAccessRequest& request);
  absl::StatusOr<v1::CreateAclsResponse> CreateAcls(
      const v1::CreateAclsRequest& request);
  absl::StatusOr<v1::DeleteAclsResponse> DeleteAcls(
      const v1::DeleteAclsRequest& request);
  absl::StatusOr<v1::AlterUsersResponse> AlterUsers(
      const v1::AlterUsersRequest& request);
  absl::StatusOr<v1::AlterRolesResponse> AlterRoles(
      const v1::AlterRolesRequest& request);
  absl::StatusOr<v1::SetAuthorizationResponse> SetAuthorization(
      const v1::SetAuthorizationRequest& request);
  absl::StatusOr<v1::ListDenialsResponse> ListDenials(
      const v1::ListDenialsRequest& request);
  absl::StatusOr<v1::DescribeQuotasResponse> DescribeQuotas(
      const v1::DescribeQuotasRequest& request);
  absl::StatusOr<v1::AlterQuotasResponse> AlterQuotas(
      const v1::AlterQuotasRequest& request);
  // Returns the counts of the node at "host:port".
  absl::StatusOr<v1::ListDenialsResponse> ListDenialsAt(
      const std::string& endpoint, const v1::ListDenialsRequest& request);

 private:
  explicit SecurityAdmin(const ClientOptions& options);

  NodeCaller caller_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_SECURITY_ADMIN_H_
