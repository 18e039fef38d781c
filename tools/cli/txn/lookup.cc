#include "tools/cli/txn/lookup.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"

namespace barnabas::cli {
namespace {

constexpr size_t kNamedTransactionsMax = 10;

}  // namespace

absl::StatusOr<std::unique_ptr<client::TransactionAdmin>> ConnectTransactions(
    const Session& session) {
  ASSIGN_OR_RETURN(const client::ClientOptions options,
                   ClientOptionsFor(session));
  return std::make_unique<client::TransactionAdmin>(options);
}

std::string MsText(int64_t ms) {
  return absl::FormatDuration(
      absl::Milliseconds(ms < 1000 ? ms : ms / 1000 * 1000));
}

std::string AgeText(const Session& session,
                    const v1::TransactionSummary& summary) {
  if (!summary.has_start_time_ms()) return "";
  return MsText(
      std::max<int64_t>(0, session.clock().WallMs() - summary.start_time_ms()));
}

namespace {

// Returns false if further lookups would fail too.
bool NameTransaction(Session& session, int64_t producer,
                     const std::string& who) {
  const auto admin = ConnectTransactions(session);
  v1::DescribeTransactionRequest request;
  request.set_producer_id(producer);
  const auto described =
      admin.ok() ? (*admin)->DescribeTransaction(request) : admin.status();
  // It has ended meanwhile.
  if (CodeOf(described.status()) == ErrorCode::kUnknownTransaction) return true;
  if (!described.ok()) {
    session.PrintLine(absl::StrCat(who, " for the transaction of producer ",
                                   producer, ": ",
                                   described.status().message()));
    return false;
  }
  const v1::TransactionSummary& summary = described->transaction();
  session.PrintLine(
      absl::StrCat(who, " for the transaction of ", summary.transactional_id(),
                   "; it began ", AgeText(session, summary),
                   " ago, and its timeout is ", MsText(summary.timeout_ms())));
  return true;
}

}  // namespace

void NameBlockingTransactions(Session& session,
                              const std::vector<HeldPartition>& held) {
  std::map<int64_t, std::vector<const HeldPartition*>> by_producer;
  for (const HeldPartition& each : held) {
    if (by_producer.size() < kNamedTransactionsMax ||
        by_producer.contains(each.producer_id))
      by_producer[each.producer_id].push_back(&each);
  }
  for (const auto& [producer, partitions] : by_producer) {
    const HeldPartition& first = *partitions.front();
    const std::string who = absl::StrCat(
        "readers of ", first.topic, "[", first.partition, "] wait at offset ",
        first.stable_end,
        partitions.size() > 1
            ? absl::StrCat(", as do those of ", partitions.size() - 1, " more,")
            : "");
    if (!NameTransaction(session, producer, who)) return;
  }
}

void NameStagingTransactions(Session& session,
                             const v1::DescribeGroupResponse& group) {
  const std::string who =
      absl::StrCat("new members of ", group.group(), " wait");
  size_t named = 0;
  for (const int64_t producer : group.staging_producer_ids()) {
    if (++named > kNamedTransactionsMax ||
        !NameTransaction(session, producer, who))
      return;
  }
}

}  // namespace barnabas::cli
