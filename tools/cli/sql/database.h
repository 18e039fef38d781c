// Database and Statement: a connection of SQLite that returns absl::Status.
//
// Mistakes in a statement are usage errors, and failures of the file are
// STORAGE_ERROR. Use a database on one thread; it must outlive its statements.
#ifndef BARNABAS_TOOLS_CLI_SQL_DATABASE_H_
#define BARNABAS_TOOLS_CLI_SQL_DATABASE_H_

#include <sqlite3.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "tools/cli/sql/sql_value.h"
#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

class Database;

class Statement {
 public:
  // By column of the result: where its values may come from.
  using Sources = std::vector<std::vector<const ValueWatch*>>;

  Statement(Database* database, sqlite3_stmt* handle)
      : database_(database), handle_(handle, sqlite3_finalize) {}

  // Starts again with copies of these parameters.
  absl::Status Bind(absl::Span<const SqlValue> values);
  // Returns whether there is another row.
  absl::StatusOr<bool> Step();
  // Runs it to its end, and calls `on_row` for each row.
  absl::Status ForEachRow(absl::FunctionRef<absl::Status()> on_row);
  absl::Status Run(absl::Span<const SqlValue> values = {});
  // Run then calls `after_run` after each success, and returns its result.
  void SetAfterRun(std::function<absl::Status()> after_run) {
    after_run_ = std::move(after_run);
  }

  std::vector<std::string> ColumnNames() const;
  // Valid until the next step.
  SqlValue operator[](int column) const {
    sqlite3_value* const value = sqlite3_column_value(handle(), column);
    if (column >= std::ssize(sources_)) return SqlValue::Of(value);
    return RestoreValue(SqlValue::OfMarked(value), sources_[column]);
  }
  void SetSources(Sources sources) { sources_ = std::move(sources); }
  sqlite3_stmt* handle() const { return handle_.get(); }

 private:
  Database* database_;
  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> handle_;
  Sources sources_;
  std::function<absl::Status()> after_run_;
};

class Database {
 public:
  using TextRows = std::vector<std::vector<std::string>>;

  // An empty path gives a temporary database, which moves to a file as it
  // grows.
  static absl::StatusOr<std::unique_ptr<Database>> Open(
      const std::string& path);
  // Rolls back an open transaction.
  ~Database() { sqlite3_close_v2(handle_); }
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  absl::StatusOr<Statement> Prepare(const std::string& sql);
  // Runs any number of statements.
  absl::Status Execute(const std::string& sql);
  // Runs one statement with a small result.
  absl::StatusOr<TextRows> Query(const std::string& sql,
                                 absl::Span<const SqlValue> values = {});

  // For callbacks of SQLite: the running statement returns this error.
  int CodeFor(const absl::Status& status);
  absl::Status StatusFor(int code);
  sqlite3* handle() const { return handle_; }
  ValueChecks& checks() { return checks_; }

 private:
  explicit Database(std::string path) : path_(std::move(path)) {}

  const std::string path_;
  sqlite3* handle_ = nullptr;
  absl::Status callback_error_;
  ValueChecks checks_;
};

// Splits a script into statements, without the comments between them.
absl::StatusOr<std::vector<std::string>> SplitStatements(
    const std::string& script);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_DATABASE_H_
