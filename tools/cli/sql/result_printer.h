// ResultPrinter: prints the rows of a statement while it runs.
//
// Its memory is bounded, so the columns of a long table may widen on the way.
#ifndef BARNABAS_TOOLS_CLI_SQL_RESULT_PRINTER_H_
#define BARNABAS_TOOLS_CLI_SQL_RESULT_PRINTER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/output/text_sink.h"
#include "tools/cli/sql/database.h"

namespace barnabas::cli {

class ResultPrinter {
 public:
  // `format` is "table", "csv", "json" or "jsonl". `out` must outlive the
  // printer.
  ResultPrinter(TextSink* out, std::string format, bool headers,
                std::vector<std::string> columns);

  absl::Status Add(const Statement& row);
  // Prints the rows so far. More may follow.
  absl::Status Flush();
  absl::Status Finish();

  // Whether the next Add flushes.
  bool is_full() const;
  int64_t rows() const { return rows_; }

 private:
  void AlignPending();

  TextSink& out_;
  const std::string format_;
  // For JSON they are quoted and differ.
  std::vector<std::string> columns_;

  int64_t rows_ = 0;
  std::string text_;
  // Cells of a table that are not aligned yet, and their size.
  Database::TextRows pending_;
  size_t pending_bytes_ = 0;
  // By column: the widest cell so far, and whether all were numbers.
  std::vector<int> widths_;
  std::vector<bool> numeric_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_RESULT_PRINTER_H_
