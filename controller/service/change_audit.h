// Describes an entry of the metadata log as audit lines.
//
// Every controller writes them when it applies the entry, also after a restart,
// so a failover loses none. Copies have the same metadata_version. No line
// contains a verifier.
#ifndef BARNABAS_CONTROLLER_SERVICE_CHANGE_AUDIT_H_
#define BARNABAS_CONTROLLER_SERVICE_CHANGE_AUDIT_H_

#include <vector>

#include "controller/service/active_driver.h"
#include "storage/env/audit_log.h"

namespace barnabas::controller {

// Returns no lines for the work of the cluster itself, and for a snapshot.
std::vector<env::AuditLine> AuditLinesOf(const CommittedStep& step);

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_CHANGE_AUDIT_H_
