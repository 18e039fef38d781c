// Presents a source of records to SQLite as a virtual table that only reads.
#ifndef BARNABAS_TOOLS_CLI_SQL_VIRTUAL_TABLE_H_
#define BARNABAS_TOOLS_CLI_SQL_VIRTUAL_TABLE_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/sql/database.h"

namespace barnabas::cli {

// The columns that every topic has. Those of its fields follow.
enum RecordColumn : int {
  kPartitionColumn,
  kOffsetColumn,
  kTimeColumn,
  kKeyColumn,
  kValueColumn,
  kHeadersColumn,
  kErrorColumn,
  kFirstFieldColumn
};
inline constexpr const char* kRecordColumnNames[] = {
    "_partition", "_offset", "_time", "_key", "_value", "_headers", "_error"};

// SQLite's subtypes for the blobs of `_key` and `_value`.
inline constexpr unsigned kKeySubtype = 'K';
inline constexpr unsigned kValueSubtype = 'V';

// A set of columns, in which bit 63 stands for all further ones.
struct ColumnMask {
  uint64_t bits = ~uint64_t{0};
  bool Has(int column) const { return (bits >> std::min(column, 63) & 1) != 0; }
};

class RowCursor {
 public:
  virtual ~RowCursor() = default;
  virtual absl::StatusOr<bool> Next() = 0;
  // The value is valid until Next.
  virtual SqlValue Get(int column) = 0;
};

// All wanted rows meet these conditions. SQLite checks them again, so a source
// may return more rows.
struct ScanConditions {
  enum class Relation { kEqual, kAtLeast, kAtMost, kIn };
  struct Comparison {
    int column = 0;
    Relation relation = Relation::kEqual;
    SqlValue value = {};
  };

  // None has kIn.
  std::vector<Comparison> comparisons;
  // From `_partition IN (...)`.
  std::optional<std::set<int64_t>> partitions;
  // Whether the scan runs many times, like the inner loop of a join.
  bool repeated = false;
};

class TableSource {
 public:
  struct Costs {
    double scan = 0;
    double lookup = 0;
    // Appears in EXPLAIN QUERY PLAN, after a colon.
    const char* label = "";
  };

  virtual ~TableSource() = default;
  // The columns, as in CREATE TABLE.
  virtual std::string Declaration() const = 0;
  // Called while a statement is prepared that reads these columns.
  virtual absl::StatusOr<Costs> OnPlanned(ColumnMask columns) = 0;
  virtual absl::StatusOr<std::unique_ptr<RowCursor>> Scan(
      const ScanConditions& conditions) = 0;
};

// `name` is quoted and has a schema. `source` must outlive the statements that
// read it.
absl::Status CreateVirtualTable(Database& database, const std::string& name,
                                TableSource* source);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_VIRTUAL_TABLE_H_
