// RowStore: the rows of a topic in a table of SQLite, for joins and `latest`.
//
// It creates an index when a scan first compares some columns for equality. If
// a key is in several partitions, `latest` takes the one whose last record is
// newest.
#ifndef BARNABAS_TOOLS_CLI_SQL_ROW_STORE_H_
#define BARNABAS_TOOLS_CLI_SQL_ROW_STORE_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/sql/record_rows.h"

namespace barnabas::cli {

class RowStore : public std::enable_shared_from_this<RowStore> {
 public:
  struct Options {
    // Null for a temporary database of its own.
    Database* database = nullptr;
    std::string topic;
    std::vector<std::string> columns;
    // By column. They know which texts are nested JSON.
    std::vector<ValueWatch*> watches;
    // The other columns are not stored.
    ColumnMask used;
    // If set, the store has only the last record of each key, and counts the
    // records without a key here.
    RecordTally* keyless = nullptr;
  };

  // Creates the table unless it exists.
  static absl::StatusOr<std::shared_ptr<RowStore>> Open(Options options);

  // The rows of each partition must come in order.
  absl::Status Add(RowCursor& rows);
  // Restores the mark of JSON, which a table does not keep.
  SqlValue Marked(SqlValue value, int column) const;
  // The cursor keeps the store alive.
  absl::StatusOr<std::unique_ptr<RowCursor>> Scan(
      const ScanConditions& conditions);

 private:
  explicit RowStore(Options options);
  absl::StatusOr<Statement> PrepareLookup(const std::vector<int>& columns);

  Options options_;
  const std::string table_;

  std::unique_ptr<Database> own_;
  // Statements that no cursor uses, by the columns that they compare.
  std::map<std::vector<int>, std::vector<Statement>> idle_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_ROW_STORE_H_
