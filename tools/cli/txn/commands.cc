#include "tools/cli/txn/commands.h"

#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/admin/transaction_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/transactions.h"
#include "tools/cli/data/topic_check.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/txn/lookup.h"

namespace barnabas::cli {
namespace {

// Limits the number of pages, in case a server repeats them.
constexpr int kTxnPagesMax = 10'000;

struct TxnFlags {
  std::string id;
  std::string topic;
  std::optional<int32_t> partition;
  bool open = false;
};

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
  auto found = admin->DescribeTransaction(request);
  // `txn producers` shows only the ids of producers.
  if (int64_t producer = 0;
      CodeOf(found.status()) == ErrorCode::kUnknownTransaction &&
      absl::SimpleAtoi(flags.id, &producer) &&
      IsTransactionalProducer(ProducerId(producer))) {
    request.set_producer_id(producer);
    found = admin->DescribeTransaction(request);
  }
  ASSIGN_OR_RETURN(const auto described, std::move(found));
  Document document{TreeOf(described), "", {{"Transaction", SummaryTable()}}};
  Table& summary = document.sections[0].table;
  AddSummary(session, described.transaction(), &summary);
  if (described.transaction().has_last_sequence()) {
    summary.columns.push_back({"LAST-SEQUENCE", true});
    summary.rows[0].push_back(
        absl::StrCat(described.transaction().last_sequence()));
  }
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

absl::Status ListProducers(Session& session, const TxnFlags& flags) {
  std::vector<int32_t> partitions = {flags.partition.value_or(0)};
  if (!flags.partition.has_value()) {
    ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> topics,
                     Connect(session));
    ASSIGN_OR_RETURN(partitions, PartitionsOf(*topics, flags.topic));
  }
  ASSIGN_OR_RETURN(const auto admin, ConnectTransactions(session));
  Table table{{{"PARTITION", true},
               {"PRODUCER", true},
               {"EPOCH", true},
               {"LAST-SEQUENCE", true},
               {"LAST-OFFSET", true},
               {"OPEN-FROM", true}},
              {}};
  Tree list = Tree::List();
  const auto shown = [](bool known, int64_t number) {
    return known ? absl::StrCat(number) : "";
  };
  absl::Status complete;
  for (const int32_t partition : partitions) {
    v1::ListProducersRequest request;
    request.mutable_topic()->set_name(flags.topic);
    request.set_partition(partition);
    const auto response = admin->ListProducers(request);
    // Each further partition of a failed broker would take as long.
    complete =
        WithContext(response.status(), absl::StrCat("partition ", partition));
    if (!complete.ok()) break;
    for (const v1::ActiveProducer& one : response->producers()) {
      if (flags.open && !one.has_transaction_offset()) continue;
      table.rows.push_back(
          {absl::StrCat(partition), absl::StrCat(one.producer_id()),
           absl::StrCat(one.producer_epoch()),
           shown(one.has_last_sequence(), one.last_sequence()),
           shown(one.has_last_offset(), one.last_offset()),
           shown(one.has_transaction_offset(), one.transaction_offset())});
      list.items.push_back(TreeOf(one));
      list.items.back().Add("partition", Tree::Number(partition));
    }
  }
  if (!complete.ok() && table.rows.empty()) return complete;
  Tree tree = Tree::Object();
  tree.Add("producers", std::move(list));
  RETURN_IF_ERROR(
      session.Print({std::move(tree), "producers", {{"", std::move(table)}}}));
  return complete;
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
  return {.name = "ID",
          .help = "The transactional id.",
          .set = SetName(id, kTransactionalIdBytesMax)};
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

  Command producers{
      .name = "producers",
      .summary = "List the producers that the partitions of a topic know"};
  producers.details =
      "OPEN-FROM is the first offset of an open transaction. `txn describe` "
      "takes its\nPRODUCER in place of an id.\n"
      "Example: barnabas txn producers orders --open";
  producers.arguments = {{.name = "TOPIC",
                          .help = "The topic.",
                          .set = SetName(&flags->topic),
                          .completes = CompletionKind::kTopic}};
  producers.flags = {{.names = "-p,--partition",
                      .value = "N",
                      .help = "Only this partition.",
                      .set = SetInteger(&flags->partition, 0, INT32_MAX)},
                     {.names = "--open",
                      .help = "Only producers with an open transaction.",
                      .set = SetSwitch(&flags->open)}};
  producers.run = [flags](Session& session) {
    return ListProducers(session, *flags);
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
  txn.children = {std::move(list), std::move(describe), std::move(producers),
                  std::move(abort)};
  return txn;
}

}  // namespace barnabas::cli
