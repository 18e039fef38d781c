#include "tools/cli/quorum/commands.h"

#include "tools/cli/cluster/commands.h"

namespace barnabas::cli {

Command ClusterCommands() {
  Command cluster{
      .name = "cluster",
      .summary = "Show the cluster, its health and its feature levels"};
  cluster.details = "Example: barnabas cluster health";
  cluster.children = {ClusterInformation(), ClusterHealth(),
                      ClusterConfirmLoss(), ClusterFeatures(),
                      ClusterId(),          ClusterBalance(),
                      ClusterRestore()};
  return cluster;
}

}  // namespace barnabas::cli
