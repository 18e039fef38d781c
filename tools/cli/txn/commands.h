// The commands of `barnabas txn`.
#ifndef BARNABAS_TOOLS_CLI_TXN_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_TXN_COMMANDS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tools/cli/frame/command.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

Command TxnCommands();

// A partition whose last stable offset a transaction holds back.
struct HeldPartition {
  std::string topic;
  int32_t partition = 0;
  int64_t stable_end = 0;
  int64_t producer_id = 0;
};

// Prints a line on stderr for each transaction, with its id, age and timeout.
void NameBlockingTransactions(Session& session,
                              const std::vector<HeldPartition>& held);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TXN_COMMANDS_H_
