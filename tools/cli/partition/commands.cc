#include "tools/cli/partition/commands.h"

namespace barnabas::cli {

Command PartitionCommands() {
  Command partition{.name = "partition",
                    .aliases = {"partitions"},
                    .summary = "Show and move partitions, elect their leaders"};
  partition.details = "Example: barnabas partition list --unavailable";
  partition.children = {
      PartitionList(),           PartitionDescribe(),  PartitionElect(),
      PartitionTransferLeader(), PartitionMove(),      PartitionReassign(),
      PartitionStatus(),         PartitionCancel(),    PartitionUnpin(),
      PartitionVerify(),         PartitionAcceptLoss()};
  return partition;
}

}  // namespace barnabas::cli
