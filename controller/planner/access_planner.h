// Plans the changes of the service Security.
//
// Each item sees the effects of the earlier ones, and applies completely or not
// at all. Only a node may remove the last administrator or its password. Errors
// of a call: UNSUPPORTED_FEATURE below level 10, and those of CheckItemCount.
#ifndef BARNABAS_CONTROLLER_PLANNER_ACCESS_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_ACCESS_PLANNER_H_

#include <string>

#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "controller/planner/plan_context.h"

namespace barnabas::planner {

struct UserChanges {
  // It has verifiers instead of passwords.
  v1::AlterUsersRequest call;
  // Random bytes, which are stored if the cluster has no salt key yet.
  std::string salt_key;
};

absl::StatusOr<command::Planned<v1::CreateAclsResponse>> PlanCreateAcls(
    const PlanContext& context, const v1::CreateAclsRequest& request);
absl::StatusOr<command::Planned<v1::DeleteAclsResponse>> PlanDeleteAcls(
    const PlanContext& context, const v1::DeleteAclsRequest& request);
absl::StatusOr<command::Planned<v1::AlterUsersResponse>> PlanAlterUsers(
    const PlanContext& context, const UserChanges& request);
absl::StatusOr<command::Planned<v1::AlterRolesResponse>> PlanAlterRoles(
    const PlanContext& context, const v1::AlterRolesRequest& request);
absl::StatusOr<command::Planned<v1::SetAuthorizationResponse>>
PlanSetAuthorization(const PlanContext& context,
                     const v1::SetAuthorizationRequest& request);
absl::StatusOr<command::Planned<v1::AlterQuotasResponse>> PlanAlterQuotas(
    const PlanContext& context, const v1::AlterQuotasRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_ACCESS_PLANNER_H_
