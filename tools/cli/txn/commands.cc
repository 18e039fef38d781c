#include "tools/cli/txn/commands.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/transaction_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

// Limits the number of pages, in case a server repeats them.
constexpr int kTxnPagesMax = 10'000;
constexpr size_t kNamedTransactionsMax = 10;

struct TxnFlags {
  std::string id;
  bool open = false;
};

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

Table SummaryTable() {
  return {{{"ID"},
           {"STATE"},
           {"AGE", true},
           {"TIMEOUT", true},
           {"PRODUCER", true},
           {"EPOCH", true},
           {"COORDINATOR", true}},
          {}};
}

void AddSummary(const Session& session, const v1::TransactionSummary& one,
                Table* table) {
  table->rows.push_back(
      {one.transactional_id(),
       std::string(absl::StripPrefix(v1::TransactionState_Name(one.state()),
                                     "TRANSACTION_STATE_")),
       AgeText(session, one), MsText(one.timeout_ms()),
       absl::StrCat(one.producer_id()), absl::StrCat(one.producer_epoch()),
       absl::StrCat(one.coordinator_id())});
}

absl::Status ListTransactions(Session& session, const TxnFlags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectTransactions(session));
  v1::ListTransactionsRequest request;
  request.set_unfinished_only(flags.open);
  v1::ListTransactionsResponse all;
  for (int page = 0; page < kTxnPagesMax; ++page) {
    ASSIGN_OR_RETURN(const auto part, admin->ListTransactions(request));
    all.mutable_transactions()->MergeFrom(part.transactions());
    if (all.errors().empty()) *all.mutable_errors() = part.errors();
    if (!part.more() || part.transactions().empty()) break;
    request.set_after(part.transactions().rbegin()->transactional_id());
  }
  Table table = SummaryTable();
  for (const auto& one : all.transactions()) AddSummary(session, one, &table);
  RETURN_IF_ERROR(
      session.Print({TreeOf(all), "transactions", {{"", std::move(table)}}}));
  if (all.errors().empty()) return absl::OkStatus();
  return WithContext(FromProto(all.errors(0)), "the list is incomplete");
}

absl::Status DescribeTransaction(Session& session, const TxnFlags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectTransactions(session));
  v1::DescribeTransactionRequest request;
  request.set_transactional_id(flags.id);
  ASSIGN_OR_RETURN(const auto described, admin->DescribeTransaction(request));
  Document document{TreeOf(described), "", {{"Transaction", SummaryTable()}}};
  AddSummary(session, described.transaction(), &document.sections[0].table);
  Table participants{{{"KIND"}, {"NAME"}, {"PARTITIONS"}}, {}};
  for (const v1::PartitionList& list : described.partitions())
    participants.rows.push_back(
        {"topic", list.topic(), absl::StrJoin(list.partitions(), ",")});
  for (const std::string& group : described.groups())
    participants.rows.push_back({"group", group, ""});
  if (!participants.rows.empty())
    document.sections.push_back({"Without a marker", std::move(participants)});
  return session.Print(document);
}

absl::Status AbortTransaction(Session& session, const TxnFlags& flags) {
  ASSIGN_OR_RETURN(const auto admin, ConnectTransactions(session));
  v1::DescribeTransactionRequest lookup;
  lookup.set_transactional_id(flags.id);
  ASSIGN_OR_RETURN(const auto described, admin->DescribeTransaction(lookup));
  const v1::TransactionSummary& summary = described.transaction();
  v1::AbortTransactionResponse response;
  response.set_aborted(summary.state() == v1::TRANSACTION_STATE_OPEN);
  if (response.aborted() && !session.dry_run()) {
    RETURN_IF_ERROR(session.Confirm(
        absl::StrCat("Abort the transaction of ", flags.id, ", which began ",
                     AgeText(session, summary), " ago?")));
    // The producer may have begun its next transaction meanwhile.
    v1::AbortTransactionRequest request;
    request.set_transactional_id(flags.id);
    request.set_producer_epoch(summary.producer_epoch());
    ASSIGN_OR_RETURN(response, admin->AbortTransaction(request));
  }
  Table table{{{"ID"}, {"RESULT"}}, {}};
  table.rows.push_back({flags.id, !response.aborted() ? "no transaction is open"
                                  : session.dry_run() ? "would be aborted"
                                                      : "aborted"});
  return session.Print({TreeOf(response), "", {{"", std::move(table)}}});
}

Argument IdArgument(std::string* id) {
  return {.name = "ID", .help = "The transactional id.", .set = SetName(id)};
}

}  // namespace

Command TxnCommands() {
  const auto flags = std::make_shared<TxnFlags>();
  Command list{
      .name = "list",
      .aliases = {"ls"},
      .summary = "List transactional ids with their newest transactions"};
  list.details = "Example: barnabas txn list --open";
  list.flags = {{.names = "--open",
                 .help = "Only transactions that are open or lack markers.",
                 .set = SetSwitch(&flags->open)}};
  list.run = [flags](Session& session) {
    return ListTransactions(session, *flags);
  };

  Command describe{
      .name = "describe",
      .summary = "Show a transaction with its partitions and groups"};
  describe.details = "Example: barnabas txn describe billing-1";
  describe.arguments = {IdArgument(&flags->id)};
  describe.run = [flags](Session& session) {
    return DescribeTransaction(session, *flags);
  };

  Command abort{.name = "abort",
                .summary = "Abort an open transaction, as its timeout would"};
  abort.writes = Writes{.dry_run = true, .columns = {"ID", "RESULT"}};
  abort.details = "Example: barnabas txn abort billing-1 --yes";
  abort.arguments = {IdArgument(&flags->id)};
  abort.run = [flags](Session& session) {
    return AbortTransaction(session, *flags);
  };

  Command txn{.name = "txn", .summary = "Show and abort transactions"};
  txn.details = "To write in one: barnabas produce TOPIC --transactional-id ID";
  txn.children = {std::move(list), std::move(describe), std::move(abort)};
  return txn;
}

void NameBlockingTransactions(Session& session,
                              const std::vector<HeldPartition>& held) {
  std::map<int64_t, std::vector<const HeldPartition*>> by_producer;
  for (const HeldPartition& each : held) {
    if (by_producer.size() < kNamedTransactionsMax ||
        by_producer.contains(each.producer_id))
      by_producer[each.producer_id].push_back(&each);
  }
  if (by_producer.empty()) return;
  const auto admin = ConnectTransactions(session);
  for (const auto& [producer, partitions] : by_producer) {
    v1::DescribeTransactionRequest request;
    request.set_producer_id(producer);
    const auto described =
        admin.ok() ? (*admin)->DescribeTransaction(request) : admin.status();
    // It has ended meanwhile.
    if (CodeOf(described.status()) == ErrorCode::kUnknownTransaction) continue;
    const HeldPartition& first = *partitions.front();
    const std::string where = absl::StrCat(
        "readers of ", first.topic, "[", first.partition, "] wait at offset ",
        first.stable_end,
        partitions.size() > 1
            ? absl::StrCat(", as do those of ", partitions.size() - 1, " more,")
            : "",
        " for the transaction of ");
    if (!described.ok()) {
      session.PrintLine(absl::StrCat(where, "producer ", producer, ": ",
                                     described.status().message()));
      return;
    }
    const v1::TransactionSummary& summary = described->transaction();
    session.PrintLine(absl::StrCat(where, summary.transactional_id(),
                                   "; it began ", AgeText(session, summary),
                                   " ago, and its timeout is ",
                                   MsText(summary.timeout_ms())));
  }
}

}  // namespace barnabas::cli
