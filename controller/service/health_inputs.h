// Collects what the active controller knows about the health of the other
// nodes.
//
// ClusterAdminService and the simulator pass the result to view::CheckHealth.
// Call it on the loop of the controller.
#ifndef BARNABAS_CONTROLLER_SERVICE_HEALTH_INPUTS_H_
#define BARNABAS_CONTROLLER_SERVICE_HEALTH_INPUTS_H_

#include "controller/active/active_controller.h"
#include "controller/quorum/metadata_quorum.h"
#include "metadata/view/health_view.h"

namespace barnabas::controller {

view::HealthInputs HealthInputsOf(const active::ActiveController& core,
                                  quorum::MetadataQuorum* quorum);

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_HEALTH_INPUTS_H_
