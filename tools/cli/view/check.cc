// `view check`: compares one large batch with many small ones.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/sql/sql_session.h"
#include "tools/cli/view/commands.h"
#include "tools/cli/view/view_batch.h"
#include "tools/cli/view/view_schema.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kCheckedBytesMax = 64 * kMiB;

struct CheckFlags {
  std::string file;
  TableChoices choices;
  int64_t records = 10'000;
};

// The oldest records of each topic.
absl::StatusOr<std::vector<ReadChunk>> ReadOldest(TopicCatalog& catalog,
                                                  int64_t records_max) {
  std::vector<ReadChunk> all;
  for (const auto& [topic, tables] : catalog.topics()) {
    if (!tables.IsRead(TopicTables::Kind::kBatch)) continue;
    RangeReader reader(catalog.access().reading);
    RETURN_IF_ERROR(reader.Begin(tables.extent().ranges));
    int64_t left = records_max;
    for (int64_t bytes = 0;
         !reader.done() && left > 0 && bytes < kCheckedBytesMax;) {
      ASSIGN_OR_RETURN(auto chunks, reader.PollAll(absl::Seconds(1)));
      for (ReadChunk& chunk : chunks) {
        chunk.records = chunk.records.subspan(0, left);
        left -= std::ssize(chunk.records);
        bytes += chunk.bytes();
        if (!chunk.records.empty()) all.push_back(std::move(chunk));
      }
    }
  }
  return all;
}

absl::Status ApplyBatch(ViewFile& file, const std::vector<ReadChunk>& batch) {
  const auto stop = [](const FailedRecord& failed) {
    return WithPrefix(failed.cause, failed.Label());
  };
  return ViewBatch(&file, &batch, stop).Apply();
}

// The order of additions changes the last digits of a real number.
bool AreClose(const SqlValue& a, const SqlValue& b) {
  if (a.Json() == b.Json()) return true;
  return a.type == SqlValue::Type::kReal && b.type == a.type &&
         std::abs(a.real - b.real) <= 1e-9 * std::max(1.0, std::abs(a.real));
}

absl::Status CompareTable(const std::string& table, ViewFile& whole,
                          ViewFile& stepped) {
  const std::string select = "SELECT * FROM " + SqlName(table);
  ASSIGN_OR_RETURN(const Statement unordered, whole.database().Prepare(select));
  const std::vector<std::string> columns = unordered.ColumnNames();
  ASSIGN_OR_RETURN(auto order, PrimaryKeyOf(whole.database(), table));
  if (order.empty()) order = columns;
  for (std::string& column : order) column = SqlName(column);
  const std::string sql =
      absl::StrCat(select, " ORDER BY ", absl::StrJoin(order, ", "));
  ASSIGN_OR_RETURN(Statement one, whole.database().Prepare(sql));
  ASSIGN_OR_RETURN(Statement many, stepped.database().Prepare(sql));
  const auto text = [&](bool exists, const Statement& row) {
    std::vector<std::string> cells;
    for (int i = 0; exists && i < columns.size(); ++i)
      cells.push_back(absl::StrCat(columns[i], "=", row[i].Json()));
    return exists ? absl::StrJoin(cells, " ") : "no further row";
  };
  while (true) {
    ASSIGN_OR_RETURN(const bool in_one, one.Step());
    ASSIGN_OR_RETURN(const bool in_many, many.Step());
    if (!in_one && !in_many) return absl::OkStatus();
    bool equal = in_one == in_many;
    for (int i = 0; equal && i < columns.size(); ++i)
      equal = AreClose(one[i], many[i]);
    if (equal) continue;
    return WithExitCode(
        UsageError(
            absl::StrCat("the table \"", table,
                         "\" depends on the batches: one batch gives ",
                         text(in_one, one), ", and small batches give ",
                         text(in_many, many)),
            "keep values that can be merged, such as a total and a count "
            "instead of an average; total() is 0 where sum() is NULL"),
        static_cast<int>(ExitCode::kConditionNotMet));
  }
}

absl::Status CheckView(Session& session, const CheckFlags& flags) {
  ASSIGN_OR_RETURN(const std::string script, ReadTextFile(flags.file));
  ASSIGN_OR_RETURN(ViewDefinition definition, ViewDefinition::Parse(script));
  definition.choices = flags.choices;
  SqlSession sql(&session);
  ASSIGN_OR_RETURN(const SqlAccess access, sql.Connect());
  ASSIGN_OR_RETURN(const auto whole,
                   ViewFile::Open("", definition, access, false));
  ASSIGN_OR_RETURN(const auto stepped,
                   ViewFile::Open("", definition, access, false));
  for (auto& [topic, tables] : whole->catalog().topics()) {
    if (!tables.IsRead(TopicTables::Kind::kLatest)) continue;
    // Both must join with the same records.
    RETURN_IF_ERROR(stepped->catalog().topics().at(topic).AddToLatest(
        tables.extent().ranges, nullptr));
  }
  ASSIGN_OR_RETURN(const auto chunks,
                   ReadOldest(whole->catalog(), flags.records));
  RETURN_IF_ERROR(ApplyBatch(*whole, chunks));
  whole->catalog().ReportRecords();
  int64_t records = 0;
  int64_t batches = 0;
  for (const ReadChunk& chunk : chunks) {
    ReadChunk part = chunk;
    for (size_t at = 0; at < chunk.records.size(); at += part.records.size()) {
      part.records = chunk.records.subspan(at, 1 + batches++ % 5);
      RETURN_IF_ERROR(ApplyBatch(*stepped, {part}));
    }
    records += std::ssize(chunk.records);
  }
  if (batches < 2)
    return WithExitCode(UsageError("the statements are valid, but there are "
                                   "too few records to compare batches",
                                   "produce some typical records first"),
                        static_cast<int>(ExitCode::kConditionNotMet));
  ASSIGN_OR_RETURN(const auto tables, whole->Tables());
  for (const std::string& table : tables)
    RETURN_IF_ERROR(CompareTable(table, *whole, *stepped));
  session.PrintLine(absl::StrCat(
      CountText(records), " records give the same tables in one batch and in ",
      CountText(batches)));
  return absl::OkStatus();
}

}  // namespace

Command ViewCheckCommand() {
  auto flags = std::make_shared<CheckFlags>();
  Command command{
      .name = "check",
      .summary = "Test whether a view depends on the size of its batches"};
  command.details =
      "The check uses temporary tables. The exit code is 0 if one batch and\n"
      "small batches give the same tables. It is 7 if they do not, or if "
      "there\n"
      "are too few records to compare.";
  command.arguments = {{.name = "FILE",
                        .help = "The statements.",
                        .set = SetText(&flags->file),
                        .completes = CompletionKind::kFile}};
  command.flags = {{.names = "-n,--num",
                    .value = "N",
                    .help = "Use the oldest N records of each topic, up to 64 "
                            "MiB; default 10000.",
                    .set = SetInteger(&flags->records, 2, 1'000'000)}};
  AddTableFlags(&flags->choices, &command.flags);
  command.run = [flags](Session& session) {
    return CheckView(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
