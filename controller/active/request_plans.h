// RequestPlans: the requests that change the cluster, and the planner of each.
//
// The active controller plans one request at a time against its latest image
// and appends the records. Once they are committed, it sends the response. A
// new request is added to both variants, at the same position, and gets one
// line in request_plans.cc.
#ifndef BARNABAS_CONTROLLER_ACTIVE_REQUEST_PLANS_H_
#define BARNABAS_CONTROLLER_ACTIVE_REQUEST_PLANS_H_

#include <variant>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/internal/v1/schema_store.pb.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "barnabas/v1/config_admin.pb.h"
#include "barnabas/v1/mirrors.pb.h"
#include "barnabas/v1/quorum_admin.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "controller/planner/access_planner.h"
#include "controller/planner/feature_planner.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/planned.h"
#include "proto/types/ids.h"

namespace barnabas::active {

// Writes only. Reads are answered from the committed image (metadata/view).
using AdminRequest = std::variant<
    v1::CreateTopicsRequest, v1::AlterTopicsRequest, v1::AddPartitionsRequest,
    v1::DeleteTopicsRequest, v1::AlterConfigRequest,
    internal::v1::AllocateProducerIdsRequest, internal::v1::VotersRecord,
    v1::DrainBrokersRequest, v1::UndrainBrokersRequest,
    v1::DecommissionBrokersRequest, v1::ElectLeadersRequest,
    planner::FeatureUpdates, internal::v1::AlterPartitionsRequest,
    v1::TransferLeadersRequest, v1::ReassignPartitionsRequest,
    internal::v1::CreateOffsetsTopicRequest, v1::CreateAclsRequest,
    v1::DeleteAclsRequest, planner::UserChanges, v1::AlterRolesRequest,
    v1::SetAuthorizationRequest, v1::AlterQuotasRequest,
    v1::ConfirmLossesRequest, internal::v1::ChangeSchemasRequest,
    v1::AlterMirrorRequest>;

using AdminResponse = std::variant<
    v1::CreateTopicsResponse, v1::AlterTopicsResponse,
    v1::AddPartitionsResponse, v1::DeleteTopicsResponse,
    v1::AlterConfigResponse, internal::v1::AllocateProducerIdsResponse,
    v1::AddVoterResponse, v1::DrainBrokersResponse, v1::UndrainBrokersResponse,
    v1::DecommissionBrokersResponse, v1::ElectLeadersResponse,
    v1::UpdateFeaturesResponse, internal::v1::AlterPartitionsResponse,
    v1::TransferLeadersResponse, v1::ReassignPartitionsResponse,
    internal::v1::CreateOffsetsTopicResponse, v1::CreateAclsResponse,
    v1::DeleteAclsResponse, v1::AlterUsersResponse, v1::AlterRolesResponse,
    v1::SetAuthorizationResponse, v1::AlterQuotasResponse,
    v1::ConfirmLossesResponse, internal::v1::ChangeSchemasResponse,
    v1::AlterMirrorResponse>;

// `connected` returns whether a broker has an open session.
absl::StatusOr<command::Planned<AdminResponse>> PlanRequest(
    const planner::PlanContext& context, const AdminRequest& request,
    absl::FunctionRef<bool(BrokerId)> connected);

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_REQUEST_PLANS_H_
