// Computes the listeners of the nodes of a local cluster.
//
// With `dev run --bind`, the usual two ports of the broker belong to the
// listeners "external" and "kafka_external". The listeners "client" and "kafka"
// then have the ports 19292 and 19092, or with another port base that base + 4
// and + 5. The schema registry has port 8081, or that base + 6. The other
// listeners are always on loopback.
#ifndef BARNABAS_TOOLS_CLI_DEV_DEV_LISTENERS_H_
#define BARNABAS_TOOLS_CLI_DEV_DEV_LISTENERS_H_

#include <string>
#include <string_view>
#include <vector>

#include "metadata/config/address.h"
#include "tools/cli/dev/dev_state.h"

namespace barnabas::cli {

struct DevListener {
  // The key in the node file.
  std::string name;
  config::HostPort bind;
  config::HostPort advertised;
};

std::vector<DevListener> ListenersOf(const DevCluster& cluster,
                                     const DevNode& node);

// Returns the address at which this machine reaches the listener `name`, or an
// empty text if the node has no such listener.
std::string LocalEndpoint(const DevCluster& cluster, const DevNode& node,
                          std::string_view name);

// Returns the hosts that the certificate of the node must name.
std::vector<std::string> HostsOf(const DevCluster& cluster,
                                 const DevNode& node);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_DEV_LISTENERS_H_
