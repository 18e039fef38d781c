// Turns on authorization in the cluster of `dev start --secure`.
#ifndef BARNABAS_TOOLS_CLI_DEV_DEV_SECURITY_H_
#define BARNABAS_TOOLS_CLI_DEV_DEV_SECURITY_H_

#include "absl/status/status.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Makes the certificate of the context an administrator. If it was none, or
// with `turn_on`, also turns authorization on and waits until all brokers
// enforce it. All nodes must be running.
absl::Status SecureCluster(Session& session, const DevCluster& cluster,
                           bool turn_on);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_DEV_SECURITY_H_
