#include "tools/cli/quorum/commands.h"

namespace barnabas::cli {

Command QuorumCommands() {
  Command quorum{.name = "quorum",
                 .summary = "Show and change the quorum of the controllers"};
  quorum.details = "Example: barnabas quorum status";
  quorum.children = {QuorumStatus(),  QuorumDescribe(), QuorumCanRestart(),
                     QuorumBegin(),   QuorumAdd(),      QuorumReplace(),
                     QuorumRecover(), QuorumRemove(),   QuorumTransferLeader()};
  return quorum;
}

}  // namespace barnabas::cli
