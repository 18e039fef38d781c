#include "tools/cli/sql/commands.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/sql/batch_feed.h"
#include "tools/cli/sql/flink_ddl.h"
#include "tools/cli/sql/prompt.h"
#include "tools/cli/sql/result_printer.h"
#include "tools/cli/sql/sql_session.h"

namespace barnabas::cli {
namespace {

struct SqlFlags {
  std::string statement;
  std::string file;
  std::string format = "table";
  TableChoices choices;
  bool follow = false;
  bool from_beginning = false;
  int64_t rows_max = INT64_MAX;
  std::string flink_topic;
};

// Finds in SQLite's program what would start again with each batch.
absl::Status CheckFollowable(Database& database, const std::string& sql) {
  ASSIGN_OR_RETURN(const auto plan,
                   database.Query("EXPLAIN QUERY PLAN " + sql));
  bool combines = std::ranges::any_of(plan, [](const auto& row) {
    return absl::StrContains(row.back(), " TEMP B-TREE");
  });
  int scans = 0;
  for (const auto& row : plan) {
    if (!absl::StrContains(row.back(), ":batch")) continue;
    if (++scans > 1 || absl::StrContains(row.back(), "LEFT-JOIN"))
      return UsageError(
          "--follow sees one batch at a time, so it would miss the matches in "
          "other batches",
          "name one topic once and first, and join others as latest.TOPIC");
  }
  ASSIGN_OR_RETURN(const auto program, database.Query("EXPLAIN " + sql));
  for (size_t i = 1; i < program.size(); ++i) {
    const std::string& opcode = program[i][1];
    const std::string& before = program[i - 1][1];
    combines |= opcode.starts_with("Agg");
    if (opcode == "DecrJumpZero" &&
        (before == "ResultRow" || before == "Yield"))
      return UsageError("with --follow, LIMIT would apply to each batch",
                        "use -n ROWS");
  }
  if (!combines) return absl::OkStatus();
  return UsageError(
      "--follow sees one batch at a time, so it refuses aggregates, ORDER BY "
      "and DISTINCT",
      "keep the result in a table: barnabas view run --help");
}

// One run of the command.
class SqlRun {
 public:
  SqlRun(Session* session, const SqlFlags* flags)
      : session_(*session), flags_(*flags), sql_(session) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(SqlAccess access, sql_.Connect());
    access.reading.on_deleted = access.warn;
    ASSIGN_OR_RETURN(database_, Database::Open(""));
    ASSIGN_OR_RETURN(catalog_, TopicCatalog::Open(
                                   database_.get(),
                                   {flags_.follow ? TopicCatalog::Mode::kFollow
                                                  : TopicCatalog::Mode::kQuery,
                                    access, flags_.choices}));
    if (!flags_.flink_topic.empty()) return PrintFlinkDdl();
    if (!flags_.statement.empty()) return RunScript(flags_.statement);
    if (flags_.file.empty() && session_.world().terminal.in_is_tty) {
      prompting_ = true;
      return RunPrompt(session_, [this](const std::string& text) {
        return RunScript(text);
      });
    }
    ASSIGN_OR_RETURN(const std::string script,
                     ReadTextFile(flags_.file.empty() ? "-" : flags_.file));
    return RunScript(script);
  }

 private:
  absl::Status RunScript(const std::string& script) {
    ASSIGN_OR_RETURN(const auto statements, SplitStatements(script));
    if (statements.empty() || (flags_.follow && statements.size() > 1))
      return UsageError(statements.empty() ? "there is no statement"
                                           : "--follow takes one statement",
                        "barnabas sql 'SELECT * FROM TOPIC'");
    for (const std::string& statement : statements) {
      sql_.BeginProgress();
      absl::Status status = RunStatement(statement);
      sql_.EndProgress();
      catalog_->ReportRecords();
      session_.PrintVerbose(1,
                            absl::StrCat("read ", sql_.records(), " records"));
      status.Update(catalog_->Clear());
      if (absl::IsCancelled(status) && flags_.follow) break;
      RETURN_IF_ERROR(status);
    }
    return absl::OkStatus();
  }

  // Returns a statement whose rows answer .tables or .schema.
  absl::StatusOr<std::string> StatementForCommand(const std::string& command) {
    Tree answer = Tree::Object();
    std::string columns = "key AS topic";
    if (std::string name;
        RE2::FullMatch(command, R"re(\.schema\s+"?([^\s"]+)"?)re", &name)) {
      ASSIGN_OR_RETURN(const TopicTables* const tables, catalog_->Find(name));
      for (int i = 0; i < kFirstFieldColumn; ++i)
        answer.Add(kRecordColumnNames[i],
                   Tree::Text(i <= kOffsetColumn ? "integer" : "text"));
      for (const auto& field : tables->columns().fields())
        answer.Add(field.column,
                   Tree::Text(field.is_numeric() && field.types.contains("text")
                                  ? NameOf(field.type)
                                  : absl::StrJoin(field.types, ", ")));
      columns = "key AS name, value AS type";
    } else if (command == ".tables") {
      ASSIGN_OR_RETURN(const auto topics,
                       MatchingTopics(*catalog_->access().admin, ""));
      for (const std::string& topic : topics) answer.Add(topic, {});
    } else {
      return UsageError("unknown command: " + command,
                        "use .tables, .schema TOPIC or .quit; in a script, end "
                        "them with a semicolon");
    }
    return absl::StrCat("SELECT ", columns, " FROM json_each(",
                        SqlText(ToJson(answer, false)), ")");
  }

  absl::Status RunStatement(std::string text) {
    if (text.starts_with('.')) {
      ASSIGN_OR_RETURN(text, StatementForCommand(text));
    }
    ASSIGN_OR_RETURN(Statement statement, catalog_->Prepare(text));
    if (statement.ColumnNames().empty()) {
      if (flags_.follow)
        return UsageError("--follow takes a SELECT",
                          "barnabas view run --help");
      return statement.Run();
    }
    ResultPrinter printer(&session_.out(), flags_.format,
                          !session_.flags().form.shape.no_headers,
                          statement.ColumnNames());
    if (flags_.follow) {
      RETURN_IF_ERROR(CheckFollowable(*database_, text));
      const absl::Status status = Follow(statement, printer);
      return absl::StartsWith(HintOf(status), "seek")
                 ? WithHint(status, "run the command again")
                 : status;
    }
    RETURN_IF_ERROR(PrintRows(statement, printer));
    sql_.EndProgress();
    return printer.Finish();
  }

  absl::Status PrintRows(Statement& statement, ResultPrinter& printer) {
    while (printer.rows() < flags_.rows_max) {
      ASSIGN_OR_RETURN(const bool more, statement.Step());
      if (!more) break;
      if (printer.is_full() && session_.world().terminal.out_is_tty)
        sql_.EndProgress();
      RETURN_IF_ERROR(printer.Add(statement));
    }
    return absl::OkStatus();
  }

  absl::Status Follow(Statement& statement, ResultPrinter& printer) {
    BatchFeed feed(catalog_.get(), {.skip_stored = !flags_.from_beginning});
    const BatchFeed::Offsets& followed = feed.positions().batch;
    if (followed.empty() ||
        followed.begin()->first.topic != followed.rbegin()->first.topic)
      return UsageError("--follow reads the new records of exactly one topic",
                        "name one topic, and join others as latest.TOPIC");
    sql_.EndProgress();
    if (!prompting_) session_.interrupt().Arm();
    session_.PrintLine("following " + followed.begin()->first.topic +
                       "; Ctrl-C ends");
    while (printer.rows() < flags_.rows_max &&
           !session_.out().pipe_state().closed) {
      ASSIGN_OR_RETURN(const auto batch, feed.Collect());
      RETURN_IF_ERROR(feed.Present(batch));
      if (batch.empty()) continue;
      RETURN_IF_ERROR(PrintRows(statement, printer));
      if (printer.rows() > 0) RETURN_IF_ERROR(printer.Flush());
    }
    return absl::OkStatus();
  }

  absl::Status PrintFlinkDdl() {
    ASSIGN_OR_RETURN(const TopicTables* const tables,
                     catalog_->Find(flags_.flink_topic));
    ASSIGN_OR_RETURN(const auto cluster,
                     catalog_->access().admin->DescribeCluster());
    std::vector<std::string> addresses;
    std::string registry;
    for (const v1::BrokerInfo& broker : cluster.brokers()) {
      for (const v1::Endpoint& each : broker.endpoints()) {
        if (each.listener() == "schemas")
          absl::StrAppend(&registry, registry.empty() ? "" : ",",
                          catalog_->access().reading.client.tls.used()
                              ? "https://"
                              : "http://",
                          JoinHostPort(each.host(), each.port()));
        if (each.listener() != "kafka") continue;
        const bool ipv6 = absl::StrContains(each.host(), ':');
        addresses.push_back(absl::StrCat(ipv6 ? "[" : "", each.host(),
                                         ipv6 ? "]:" : ":", each.port()));
      }
    }
    if (addresses.empty())
      return MakeError(ErrorCode::kUnsupportedFeature,
                       "no broker has a Kafka listener, which Flink needs",
                       "add listeners.kafka to the node files");
    ASSIGN_OR_RETURN(const std::string ddl,
                     FlinkDdl(tables->topic(), tables->columns(),
                              absl::StrJoin(addresses, ","), registry));
    session_.out().Write(ddl);
    return absl::OkStatus();
  }

  Session& session_;
  const SqlFlags& flags_;

  SqlSession sql_;
  std::unique_ptr<Database> database_;
  std::unique_ptr<TopicCatalog> catalog_;
  bool prompting_ = false;
};

absl::Status RunSql(Session& session, SqlFlags flags) {
  // -o before the name of the command is the global flag.
  const Form form = session.flags().form.form;
  if (form == Form::kJson || form == Form::kJsonl) {
    flags.format = form == Form::kJson ? "json" : "jsonl";
  } else if (form != Form::kTable) {
    return UsageError("sql does not have this output",
                      "use table, csv, json or jsonl");
  }
  if (flags.statement.empty() + flags.file.empty() + flags.flink_topic.empty() <
      2)
    return UsageError("STATEMENT, --file and --flink-ddl exclude each other");
  if (!flags.flink_topic.empty() &&
      (flags.follow || flags.format != "table" || flags.rows_max != INT64_MAX))
    return UsageError("--flink-ddl takes no --follow, -o or -n");
  if (flags.from_beginning && !flags.follow)
    return UsageError("--from-beginning is for --follow",
                      "leave it out; a query reads all stored records");
  if (flags.follow && flags.format == "json")
    return UsageError("a JSON list would never end with --follow",
                      "use -o jsonl");
  // Counting each allocation takes a lock. The call fails harmlessly when it is
  // repeated.
  sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
  return SqlRun(&session, &flags).Run();
}

}  // namespace

Command SqlCommand() {
  auto flags = std::make_shared<SqlFlags>();
  Command command{.name = "sql", .summary = "Query topics with SQL"};
  command.details =
      "SQLite runs the statement in this process. Each topic is a table, and\n"
      "latest.TOPIC has the last record of each key. The columns are the\n"
      "fields of JSON values, and _partition, _offset, _time, _key, _value,\n"
      "_headers and _error. .tables and .schema TOPIC list them.\n\n"
      "Example: barnabas sql 'SELECT _key, count(*) FROM orders GROUP BY 1'\n"
      "Example: barnabas sql \"SELECT * FROM orders WHERE _time > ago('1h')\"\n"
      "Example: barnabas sql --follow 'SELECT * FROM orders WHERE amount > 9'";
  command.arguments = {
      {.name = "STATEMENT",
       .help = "Default: a prompt, or the statements on stdin.",
       .min = 0,
       .set = SetText(&flags->statement)}};
  command.flags = {
      {.names = "-o,--output",
       .value = "table|csv|json|jsonl",
       .help = "The format; default table.",
       .set = SetChoice(&flags->format, {"table", "csv", "json", "jsonl"})},
      {.names = "--file",
       .value = "FILE",
       .help = "Run the statements of a file.",
       .set = SetText(&flags->file),
       .completes = CompletionKind::kFile},
      {.names = "--follow",
       .help = "Run the statement on new records as they arrive.",
       .set = SetSwitch(&flags->follow)},
      {.names = "--from-beginning",
       .help = "With --follow: begin with the stored records.",
       .set = SetSwitch(&flags->from_beginning)},
      {.names = "-n,--num",
       .value = "ROWS",
       .help = "Stop after so many rows.",
       .set = SetInteger(&flags->rows_max, 1, INT64_MAX)},
      {.names = "--flink-ddl",
       .value = "TOPIC",
       .help = "Print the CREATE TABLE for Flink SQL.",
       .set = SetText(&flags->flink_topic),
       .completes = CompletionKind::kTopic}};
  AddTableFlags(&flags->choices, &command.flags);
  command.run = [flags](Session& session) { return RunSql(session, *flags); };
  return command;
}

}  // namespace barnabas::cli
