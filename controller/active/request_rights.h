// Checks the right of an admin request against the image from which it is
// planned, so that no rule can change in between.
//
// The requests of brokers need no right, because only nodes reach their
// service. The planner of schemas checks the rights itself.
#ifndef BARNABAS_CONTROLLER_ACTIVE_REQUEST_RIGHTS_H_
#define BARNABAS_CONTROLLER_ACTIVE_REQUEST_RIGHTS_H_

#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "controller/active/request_plans.h"
#include "controller/planner/item_error.h"
#include "metadata/view/topic_access.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::active {

absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::CreateTopic& item);
absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::AlterTopic& item);
absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::AddPartitions& item);
absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::DeleteTopic& item);
absl::Status CheckItem(const planner::PlanContext& context,
                       const v1::AlterConfig& item);

template <typename Type, typename... Types>
inline constexpr bool kIsOneOf = (std::is_same_v<Type, Types> || ...);

// Plans the allowed items, and puts the refusals between their results. `items`
// is a part of `request`.
template <typename Request, typename Items, typename Plan>
auto PlanAllowedItems(const planner::PlanContext& context,
                      const Request& request, Items* items, Plan plan)
    -> decltype(plan(request)) {
  if (!planner::CheckItemCount("", items->size()).ok()) return plan(request);
  const Items all = std::exchange(*items, {});
  std::vector<absl::Status> checks;
  for (const auto& item : all) {
    if (checks.emplace_back(CheckItem(context, item)).ok())
      *items->Add() = item;
  }
  typename decltype(plan(request))::value_type planned;
  planned.response.set_metadata_version(context.image.version().value());
  if (!items->empty()) {
    ASSIGN_OR_RETURN(planned, plan(request));
  }
  auto allowed = std::exchange(*planned.response.mutable_results(), {});
  for (int i = 0, next = 0; i < all.size(); ++i) {
    auto& result = *planned.response.add_results();
    if (checks[i].ok()) {
      result = std::move(allowed[next++]);
      continue;
    }
    *result.mutable_error() = ToProto(checks[i]);
    if constexpr (std::is_same_v<Request, v1::AlterConfigRequest>) {
      *result.mutable_scope() = all[i].scope();
    } else if constexpr (std::is_same_v<Request, v1::DeleteTopicsRequest>) {
      result.set_name(all[i].topic().name());
      result.set_id(all[i].topic().id());
    } else {
      result.set_name(all[i].name());
    }
  }
  return planned;
}

// A request that is not listed here requires ALTER on the cluster.
template <typename Request, typename Plan>
auto PlanIfAllowed(const planner::PlanContext& context, const Request& request,
                   Plan plan) -> decltype(plan(request)) {
  const access::Rules& rules = context.image.rules();
  if constexpr (kIsOneOf<Request, v1::CreateTopicsRequest,
                         v1::AlterTopicsRequest, v1::AddPartitionsRequest,
                         v1::DeleteTopicsRequest>) {
    Request rest = request;
    return PlanAllowedItems(context, rest, rest.mutable_topics(), plan);
  } else if constexpr (kIsOneOf<Request, v1::AlterConfigRequest>) {
    Request rest = request;
    return PlanAllowedItems(context, rest, rest.mutable_changes(), plan);
  } else if constexpr (kIsOneOf<Request, v1::CreateAclsRequest,
                                v1::DeleteAclsRequest, planner::UserChanges,
                                v1::AlterRolesRequest,
                                v1::SetAuthorizationRequest>) {
    RETURN_IF_ERROR(access::CheckMayGrant(rules, context.caller));
  } else if constexpr (!kIsOneOf<Request,
                                 internal::v1::AllocateProducerIdsRequest,
                                 internal::v1::AlterPartitionsRequest,
                                 internal::v1::ChangeSchemasRequest,
                                 internal::v1::CreateOffsetsTopicRequest>) {
    RETURN_IF_ERROR(access::Check(rules, context.caller,
                                  kIsOneOf<Request, v1::AlterQuotasRequest>
                                      ? v1::OPERATION_ALTER_CONFIGS
                                      : v1::OPERATION_ALTER,
                                  access::Cluster()));
  }
  return plan(request);
}

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_REQUEST_RIGHTS_H_
