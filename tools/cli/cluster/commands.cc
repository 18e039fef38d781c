#include "tools/cli/cluster/commands.h"

namespace barnabas::cli {

Command ClusterCommands() {
  Command cluster{
      .name = "cluster",
      .summary = "Show the cluster, its health and its feature levels"};
  cluster.details = "Example: barnabas cluster health";
  cluster.children = {ClusterInformation(),
                      ClusterHealth(),
                      ClusterConfirmLoss(),
                      ClusterFeatures(),
                      ClusterId(),
                      {.name = "balance",
                       .summary = "Distribute replicas evenly",
                       .refused = "barnabas broker list shows the load; "
                                  "draining brokers get no new topics"}};
  return cluster;
}

}  // namespace barnabas::cli
