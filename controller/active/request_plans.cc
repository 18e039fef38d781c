#include "controller/active/request_plans.h"

#include <utility>
#include <vector>

#include "controller/active/request_rights.h"
#include "controller/planner/config_planner.h"
#include "controller/planner/drain_planner.h"
#include "controller/planner/election_planner.h"
#include "controller/planner/isr_planner.h"
#include "controller/planner/loss_planner.h"
#include "controller/planner/mirror_planner.h"
#include "controller/planner/offsets_topic_planner.h"
#include "controller/planner/producer_id_planner.h"
#include "controller/planner/reassignment_planner.h"
#include "controller/planner/schema_planner.h"
#include "controller/planner/topic_planner.h"
#include "proto/types/error.h"

namespace barnabas::active {
namespace {

// The quorum has checked whether the change is permitted (quorum_members.h).
absl::StatusOr<command::Planned<v1::AddVoterResponse>> PlanVoters(
    const planner::PlanContext& context,
    const internal::v1::VotersRecord& voters) {
  if (voters.voters().empty()) {
    return MakeError(ErrorCode::kInvalidRequest, "a quorum needs voters",
                     "barnabas quorum status");
  }
  command::Planned<v1::AddVoterResponse> planned;
  *planned.records.emplace_back().mutable_voters() = voters;
  planned.response.set_metadata_version(context.offset.value());
  return planned;
}

// Selects the planner of a request.
struct Planner {
  auto operator()(const v1::CreateTopicsRequest& request) const {
    return planner::PlanCreateTopics(context, request);
  }
  auto operator()(const v1::AlterTopicsRequest& request) const {
    return planner::PlanAlterTopics(context, request);
  }
  auto operator()(const v1::AddPartitionsRequest& request) const {
    return planner::PlanAddPartitions(context, request);
  }
  auto operator()(const v1::DeleteTopicsRequest& request) const {
    return planner::PlanDeleteTopics(context, request);
  }
  auto operator()(const v1::AlterConfigRequest& request) const {
    return planner::PlanAlterConfig(context, request);
  }
  auto operator()(
      const internal::v1::AllocateProducerIdsRequest& request) const {
    return planner::PlanProducerIds(context, request);
  }
  auto operator()(const internal::v1::VotersRecord& request) const {
    return PlanVoters(context, request);
  }
  auto operator()(const v1::DrainBrokersRequest& request) const {
    return planner::PlanDrain(context, request);
  }
  auto operator()(const v1::UndrainBrokersRequest& request) const {
    return planner::PlanUndrain(context, request);
  }
  auto operator()(const v1::DecommissionBrokersRequest& request) const {
    return planner::PlanDecommission(context, request, connected);
  }
  auto operator()(const v1::ElectLeadersRequest& request) const {
    return planner::PlanElection(context, request);
  }
  auto operator()(const planner::FeatureUpdates& request) const {
    return planner::PlanUpdateFeatures(context, request);
  }
  auto operator()(const internal::v1::AlterPartitionsRequest& request) const {
    return planner::PlanAlterPartitions(context, request);
  }
  auto operator()(const v1::ConfirmLossesRequest& request) const {
    return planner::PlanConfirmLosses(context, request);
  }
  auto operator()(const v1::TransferLeadersRequest& request) const {
    return planner::PlanTransfers(context, request);
  }
  auto operator()(const v1::ReassignPartitionsRequest& request) const {
    return planner::PlanReassignment(context, request);
  }
  auto operator()(
      const internal::v1::CreateOffsetsTopicRequest& request) const {
    return planner::PlanOffsetsTopic(context, request.name());
  }
  auto operator()(const v1::CreateAclsRequest& request) const {
    return planner::PlanCreateAcls(context, request);
  }
  auto operator()(const v1::DeleteAclsRequest& request) const {
    return planner::PlanDeleteAcls(context, request);
  }
  auto operator()(const planner::UserChanges& request) const {
    return planner::PlanAlterUsers(context, request);
  }
  auto operator()(const v1::AlterRolesRequest& request) const {
    return planner::PlanAlterRoles(context, request);
  }
  auto operator()(const v1::SetAuthorizationRequest& request) const {
    return planner::PlanSetAuthorization(context, request);
  }
  auto operator()(const internal::v1::ChangeSchemasRequest& request) const {
    return planner::PlanChangeSchemas(context, request);
  }
  auto operator()(const v1::AlterMirrorRequest& request) const {
    return planner::PlanAlterMirror(context, request);
  }
  auto operator()(const v1::AlterQuotasRequest& request) const {
    return planner::PlanAlterQuotas(context, request);
  }

  const planner::PlanContext& context;
  absl::FunctionRef<bool(BrokerId)> connected;
};

}  // namespace

absl::StatusOr<command::Planned<AdminResponse>> PlanRequest(
    const planner::PlanContext& context, const AdminRequest& request,
    absl::FunctionRef<bool(BrokerId)> connected) {
  return std::visit(
      [&](const auto& each) -> absl::StatusOr<command::Planned<AdminResponse>> {
        auto planned =
            PlanIfAllowed(context, each, Planner{context, connected});
        if (!planned.ok()) return planned.status();
        return command::Planned<AdminResponse>{std::move(planned->records),
                                               std::move(planned->response),
                                               std::move(planned->yields)};
      },
      request);
}

}  // namespace barnabas::active
