// Stores the losses of records that brokers report, and ends the reports that
// an operator confirms.
//
// The loss of an election is a part of its partition (log_election.h). It stays
// there after its confirmation, because it permits replicas to remove records.
#ifndef BARNABAS_CONTROLLER_PLANNER_LOSS_PLANNER_H_
#define BARNABAS_CONTROLLER_PLANNER_LOSS_PLANNER_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "controller/planner/plan_context.h"
#include "controller/planner/replica_rules.h"
#include "metadata/command/planned.h"

namespace barnabas::planner {

// Beyond this number, one report for each broker refers to its log.
inline constexpr size_t kReportedLossesMax = 200;

// Adds the losses of a heartbeat that are not stored yet.
void PlanReportedLosses(const PlanContext& context, BrokerId broker,
                        const internal::v1::BrokerHeartbeat& heartbeat,
                        Records& records);

absl::StatusOr<command::Planned<v1::ConfirmLossesResponse>> PlanConfirmLosses(
    const PlanContext& context, const v1::ConfirmLossesRequest& request);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_LOSS_PLANNER_H_
