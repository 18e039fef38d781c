#include "tools/cli/sql/database.h"

#include <sqlite3.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/sql/aggregate_functions.h"
#include "tools/cli/sql/decimal_functions.h"
#include "tools/cli/sql/sql_functions.h"

namespace barnabas::cli {
namespace {

const char* HintForSqlError(const std::string& message) {
  constexpr std::pair<const char*, const char*> kHints[] = {
      {"malformed json",
       "field(_value, 'NAME') is NULL for such values; or test json_valid() "
       "first"},
      {"near \"do\"", "SQLite needs WHERE true or GROUP BY before ON CONFLICT"},
      {"near \"changes\"", "use --follow instead of EMIT CHANGES"},
      {"syntax error",
       "use the SQL of SQLite; names that are keywords or have - or . need "
       "double quotes"},
      {"same key in the topic", "declare the primary key as TEXT"},
      {"unique constraint",
       "add ON CONFLICT DO UPDATE, without a list of columns"},
      {"integer overflow", "total() adds in floating point"},
      {"may not be modified",
       "SQL only reads topics; use barnabas produce, or barnabas view run "
       "--publish"},
      {"not authorized",
       "SQL only reads topics, and the console runs only SELECT"},
      {"out of memory", "select less; barnabas sql has no limit of its own"}};
  for (const auto& [part, hint] : kHints) {
    if (absl::StrContains(absl::AsciiStrToLower(message), part)) return hint;
  }
  return "barnabas sql --help";
}

}  // namespace

absl::Status Statement::Bind(absl::Span<const SqlValue> values) {
  // Its result repeats the error that Step has returned.
  sqlite3_reset(handle());
  int index = 0;
  for (const SqlValue& value : values) {
    const char* const data = value.bytes.empty() ? "" : value.bytes.data();
    int code = SQLITE_OK;
    ++index;
    switch (value.type) {
      case SqlValue::Type::kNull:
        code = sqlite3_bind_null(handle(), index);
        break;
      case SqlValue::Type::kInteger:
        code = sqlite3_bind_int64(handle(), index, value.integer);
        break;
      case SqlValue::Type::kReal:
        code = sqlite3_bind_double(handle(), index, value.real);
        break;
      case SqlValue::Type::kText:
        code = sqlite3_bind_text64(handle(), index, data, value.bytes.size(),
                                   SQLITE_TRANSIENT, SQLITE_UTF8);
        break;
      case SqlValue::Type::kBlob:
        code = sqlite3_bind_blob64(handle(), index, data, value.bytes.size(),
                                   SQLITE_TRANSIENT);
        break;
    }
    if (code != SQLITE_OK) return database_->StatusFor(code);
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> Statement::Step() {
  const int code = sqlite3_step(handle());
  if (code == SQLITE_ROW || code == SQLITE_DONE) return code == SQLITE_ROW;
  return database_->StatusFor(code);
}

absl::Status Statement::ForEachRow(absl::FunctionRef<absl::Status()> on_row) {
  while (true) {
    ASSIGN_OR_RETURN(const bool more, Step());
    if (!more) return absl::OkStatus();
    RETURN_IF_ERROR(on_row());
  }
}

absl::Status Statement::Run(absl::Span<const SqlValue> values) {
  RETURN_IF_ERROR(Bind(values));
  RETURN_IF_ERROR(ForEachRow([] { return absl::OkStatus(); }));
  return after_run_ ? after_run_() : absl::OkStatus();
}

std::vector<std::string> Statement::ColumnNames() const {
  std::vector<std::string> names(sqlite3_column_count(handle()));
  for (int i = 0; i < names.size(); ++i)
    names[i] = ToUtf8(sqlite3_column_name(handle(), i));
  return names;
}

absl::StatusOr<std::unique_ptr<Database>> Database::Open(
    const std::string& path) {
  std::unique_ptr<Database> database(new Database(path));
  RETURN_IF_ERROR(database->StatusFor(sqlite3_open_v2(
      path.c_str(), &database->handle_,
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
      nullptr)));
  sqlite3* const handle = database->handle_;
  // Without DQS, a mistyped name in double quotes is an error and not a text.
  for (const int code :
       {sqlite3_db_config(handle, SQLITE_DBCONFIG_DQS_DML, 0, nullptr),
        sqlite3_db_config(handle, SQLITE_DBCONFIG_DQS_DDL, 0, nullptr),
        sqlite3_busy_timeout(handle, 30'000),
        AddSqlFunctions(handle, &database->checks_),
        AddAggregateFunctions(handle, &database->checks_),
        AddDecimalFunctions(handle, &database->checks_)}) {
    RETURN_IF_ERROR(database->StatusFor(code));
  }
  RETURN_IF_ERROR(
      database->Execute("PRAGMA cache_size = -16384; PRAGMA threads = 1"));
  return database;
}

absl::StatusOr<Statement> Database::Prepare(const std::string& sql) {
  sqlite3_stmt* handle = nullptr;
  RETURN_IF_ERROR(StatusFor(
      sqlite3_prepare_v2(handle_, sql.c_str(), -1, &handle, nullptr)));
  if (handle == nullptr)
    return UsageError("the statement is empty", "barnabas sql --help");
  return Statement(this, handle);
}

absl::Status Database::Execute(const std::string& sql) {
  return StatusFor(
      sqlite3_exec(handle_, sql.c_str(), nullptr, nullptr, nullptr));
}

absl::StatusOr<Database::TextRows> Database::Query(
    const std::string& sql, absl::Span<const SqlValue> values) {
  ASSIGN_OR_RETURN(Statement statement, Prepare(sql));
  RETURN_IF_ERROR(statement.Bind(values));
  TextRows rows;
  RETURN_IF_ERROR(statement.ForEachRow([&] {
    auto& row = rows.emplace_back(sqlite3_column_count(statement.handle()));
    for (int i = 0; i < row.size(); ++i) row[i] = statement[i].Plain();
    return absl::OkStatus();
  }));
  return rows;
}

int Database::CodeFor(const absl::Status& status) {
  if (status.ok()) return SQLITE_OK;
  callback_error_ = status;
  return SQLITE_ERROR;
}

absl::Status Database::StatusFor(int code) {
  if (code == SQLITE_OK) return absl::OkStatus();
  if (!callback_error_.ok()) return std::exchange(callback_error_, {});
  const std::string message = sqlite3_errmsg(handle_);
  if (code == SQLITE_INTERRUPT) return absl::CancelledError(message);
  for (const int of_file :
       {SQLITE_IOERR, SQLITE_FULL, SQLITE_CANTOPEN, SQLITE_CORRUPT,
        SQLITE_NOTADB, SQLITE_READONLY, SQLITE_BUSY}) {
    if (code != of_file) continue;
    return WithExitCode(
        MakeError(ErrorCode::kStorageError,
                  absl::StrCat(path_.empty() ? "a file of SQLite" : path_, ": ",
                               message),
                  path_.empty() ? "check the paths in the statement, and the "
                                  "free space in TMPDIR or /var/tmp"
                  : code == SQLITE_CORRUPT
                      ? "restore a copy, or remove the file to begin again"
                      : "check the file, the programs that write to "
                        "it, and the free space"),
        static_cast<int>(ExitCode::kRefused));
  }
  return UsageError(message, HintForSqlError(message));
}

absl::StatusOr<std::vector<std::string>> SplitStatements(
    const std::string& script) {
  if (script.size() > kMiB)
    return UsageError("the SQL text has more than 1 MiB",
                      "put the data into a topic, and join it");
  if (!IsUtf8(script) || absl::StrContains(script, '\0'))
    return UsageError("the SQL text is not UTF-8", "save it as UTF-8");
  const RE2 gap(R"((?s)(?:[\s;]|--[^\n]*|/\*.*?\*/)*)");
  const RE2 token(R"((?s)('[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|)"
                  R"(--[^\n]*|/\*.*?(?:\*/|$)|[\w\s]+|.))");
  const std::string text =
      absl::StrReplaceAll(script, {{"\r\n", "\n"}, {"\r", "\n"}});
  std::vector<std::string> statements;
  re2::StringPiece rest(text);
  while (RE2::Consume(&rest, gap) && !rest.empty()) {
    std::string& statement = statements.emplace_back();
    for (std::string part; RE2::Consume(&rest, token, &part);) {
      // Text from a web page has no-break spaces, which SQLite takes as
      // letters.
      if (part == "\u00a0") part = " ";
      // The body of a trigger has semicolons too.
      if (part == ";" && sqlite3_complete((statement + part).c_str())) break;
      statement += part;
    }
    absl::StripTrailingAsciiWhitespace(&statement);
  }
  return statements;
}

}  // namespace barnabas::cli
