// Looks transactions up, for `txn` and for the commands of topics and groups.
#ifndef BARNABAS_TOOLS_CLI_TXN_LOOKUP_H_
#define BARNABAS_TOOLS_CLI_TXN_LOOKUP_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/transactions.pb.h"
#include "client/admin/transaction_admin.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

absl::StatusOr<std::unique_ptr<client::TransactionAdmin>> ConnectTransactions(
    const Session& session);

// Leaves out the milliseconds of a duration above one second.
std::string MsText(int64_t ms);
// Empty if no transaction is open.
std::string AgeText(const Session& session,
                    const v1::TransactionSummary& summary);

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
// The same for the transactions that have offsets of the group.
void NameStagingTransactions(Session& session,
                             const v1::DescribeGroupResponse& group);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TXN_LOOKUP_H_
