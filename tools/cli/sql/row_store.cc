#include "tools/cli/sql/row_store.h"

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

// SQLite may convert between text and number before it compares, depending on
// the other operand. Values that can then be equal have the same result here.
std::string Comparable(const std::string& value) {
  return absl::StrFormat(
      "(CASE WHEN %1$s = CAST(%1$s AS NUMERIC) THEN CAST(%1$s AS NUMERIC) ELSE "
      "%1$s END)",
      value);
}

class StoredRows final : public RowCursor {
 public:
  StoredRows(std::shared_ptr<RowStore> store, std::vector<Statement>* idle)
      : store_(std::move(store)),
        idle_(*idle),
        statement_(std::move(idle->back())) {
    idle_.pop_back();
  }
  ~StoredRows() override {
    sqlite3_reset(statement_.handle());
    idle_.push_back(std::move(statement_));
  }

  absl::StatusOr<bool> Next() override { return statement_.Step(); }
  SqlValue Get(int column) override {
    return store_->Marked(statement_[column], column);
  }

 private:
  const std::shared_ptr<RowStore> store_;
  std::vector<Statement>& idle_;
  Statement statement_;
};

}  // namespace

RowStore::RowStore(Options options)
    : options_(std::move(options)),
      table_(absl::StrCat("_latest_", options_.topic)) {
  for (std::string& column : options_.columns) column = SqlName(column);
  options_.used.bits |= 1 << kPartitionColumn | 1 << kOffsetColumn;
  if (options_.keyless != nullptr)
    options_.used.bits |= 1 << kTimeColumn | 1 << kKeyColumn;
}

absl::StatusOr<std::shared_ptr<RowStore>> RowStore::Open(Options options) {
  const std::shared_ptr<RowStore> store(new RowStore(std::move(options)));
  Options& own = store->options_;
  if (own.database == nullptr) {
    ASSIGN_OR_RETURN(store->own_, Database::Open(""));
    own.database = store->own_.get();
    RETURN_IF_ERROR(own.database->Execute("PRAGMA journal_mode = OFF; BEGIN"));
  }
  RETURN_IF_ERROR(own.database->Execute(absl::StrCat(
      "CREATE TABLE IF NOT EXISTS ", SqlName(store->table_), "(",
      absl::StrJoin(own.columns, ", "),
      own.keyless != nullptr ? ", UNIQUE(_key, _partition))" : ")")));
  return store;
}

absl::Status RowStore::Add(RowCursor& rows) {
  std::vector<SqlValue> values(options_.columns.size());
  ASSIGN_OR_RETURN(
      Statement insert,
      options_.database->Prepare(absl::StrCat(
          "REPLACE INTO ", SqlName(table_), " VALUES(",
          absl::StrJoin(std::vector<std::string>(values.size(), "?"), ","),
          ")")));
  while (true) {
    ASSIGN_OR_RETURN(const bool more, rows.Next());
    if (!more) return absl::OkStatus();
    for (int i = 0; i < values.size(); ++i) {
      if (options_.used.Has(i)) values[i] = rows.Get(i);
    }
    if (options_.keyless != nullptr && values[kKeyColumn].is_null()) {
      options_.keyless->Add(
          {options_.topic,
           static_cast<int32_t>(values[kPartitionColumn].integer)},
          values[kOffsetColumn].integer, "no key");
      continue;
    }
    // The type alone shows whether the record is a tombstone.
    if (options_.keyless != nullptr && !options_.used.Has(kValueColumn))
      values[kValueColumn].type = rows.Get(kValueColumn).type;
    RETURN_IF_ERROR(insert.Run(values));
  }
}

SqlValue RowStore::Marked(SqlValue value, int column) const {
  if (!value.BeginsAsNested()) return value;
  options_.watches[column]->AddUses(ValueWatch::kPrintedUnmarked);
  return RestoreValue(value, {options_.watches[column]});
}

absl::StatusOr<Statement> RowStore::PrepareLookup(
    const std::vector<int>& columns) {
  std::string sql =
      absl::StrCat("SELECT * FROM ", SqlName(table_), " a WHERE 1");
  std::vector<std::string> terms;
  for (const int column : columns) {
    terms.push_back(Comparable(options_.columns[column]));
    absl::StrAppend(&sql, " AND ", terms.back(), " IS ",
                    Comparable(absl::StrCat("?", terms.size())));
  }
  if (!terms.empty()) {
    RETURN_IF_ERROR(options_.database->Execute(absl::StrCat(
        "CREATE INDEX IF NOT EXISTS ",
        SqlName(absl::StrCat(table_, " ", absl::StrJoin(columns, " "))), " ON ",
        SqlName(table_), "(", absl::StrJoin(terms, ", "), ")")));
  }
  if (options_.keyless != nullptr) {
    absl::StrAppend(&sql, " AND _value NOT NULL AND NOT EXISTS (SELECT 1 FROM ",
                    SqlName(table_),
                    " b WHERE b._key = a._key AND (ifnull(b._time, ''), "
                    "b._partition) > (ifnull(a._time, ''), a._partition))");
  }
  return options_.database->Prepare(sql);
}

absl::StatusOr<std::unique_ptr<RowCursor>> RowStore::Scan(
    const ScanConditions& conditions) {
  std::vector<int> columns;
  std::vector<SqlValue> values;
  for (const auto& [column, relation, value] : conditions.comparisons) {
    if (relation != ScanConditions::Relation::kEqual || !conditions.repeated)
      continue;
    columns.push_back(column);
    values.push_back(value);
  }
  std::vector<Statement>& idle = idle_[columns];
  // A rollback may have removed the index.
  if (!columns.empty() && !idle.empty() &&
      sqlite3_stmt_status(idle.back().handle(), SQLITE_STMTSTATUS_FULLSCAN_STEP,
                          0) > 0)
    idle.clear();
  if (idle.empty()) {
    ASSIGN_OR_RETURN(Statement statement, PrepareLookup(columns));
    idle.push_back(std::move(statement));
  }
  RETURN_IF_ERROR(idle.back().Bind(values));
  return std::make_unique<StoredRows>(shared_from_this(), &idle);
}

}  // namespace barnabas::cli
