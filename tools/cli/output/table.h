// Table: rows with named columns.
//
// Commands fill it in; Shape selects, filters and sorts; Render prints it
// aligned. Every row has one cell per column. Minor releases never remove or
// rename a column, and `wide` only adds some. Errors: usage errors (exit 2) for
// an unknown column or invalid filter.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_TABLE_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_TABLE_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace barnabas::cli {

struct Column {
  // In capitals, with words joined by '-'.
  std::string name = {};
  // Aligned to the right, for numbers.
  bool right = false;
  // Shown only with -o wide and --columns.
  bool wide = false;
};

struct Table {
  std::vector<Column> columns = {};
  std::vector<std::vector<std::string>> rows = {};
};

std::vector<std::string> ColumnNames(const Table& table);

struct ShapeOptions {
  bool wide = false;
  bool no_headers = false;
  // Names, ignoring case. If empty, all normal columns.
  std::vector<std::string> columns = {};
  // "-NAME" sorts in descending order.
  std::string sort_by = {};
  // COLUMN=VALUE, !=, ~ (regular expression), < and > (numbers).
  std::string filter = {};
};

// Returns the indexes of the rows to show, in order.
absl::StatusOr<std::vector<size_t>> KeptRows(const Table& table,
                                             const ShapeOptions& options);

// Returns the table with the rows in `kept` and the selected columns.
absl::StatusOr<Table> Shape(const Table& table, const std::vector<size_t>& kept,
                            const ShapeOptions& options);

// Returns aligned text with a newline after each row. With `colour`, known
// states are coloured.
std::string Render(const Table& table, bool headers, bool colour);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_TABLE_H_
