// CsvSplitter: splits text into the rows and cells of CSV, as spreadsheets save
// it.
//
// A row ends with a line feed, a carriage return or both. A cell in double
// quotes may contain separators and line ends, and "" for a quote. Spaces
// before the opening quote are dropped; all other text is kept, unless the
// caller asks for TrimSpaces. The text may arrive in pieces of any size, and
// each byte is read once.
//
// A faulty row is returned with its error and without cells. Use an object on
// one thread at a time.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_CSV_SPLITTER_H_
#define BARNABAS_TOOLS_CLI_FORMATS_CSV_SPLITTER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace barnabas::cli {

// The most columns that spreadsheets have.
inline constexpr size_t kCsvColumnsMax = 16'384;

struct CsvRow {
  // The line in which it begins, from 1.
  int64_t line = 1;
  // Without the empty cells at the end.
  std::vector<std::string> cells = {};
  // The number of cells, including the empty ones at the end.
  size_t width = 0;
  // INVALID_RECORD for an open quote or more than kCsvColumnsMax cells, and
  // BATCH_TOO_LARGE for more than kBatchBytesMax bytes.
  absl::Status fault = {};
  // False if the text ends within this row.
  bool has_line_end = true;
  // Whether a space follows each separator before a cell with text, or ends the
  // row.
  bool padded = false;

  bool IsBlank() const { return cells.empty() && fault.ok(); }
};

class CsvSplitter {
 public:
  // With `comments`, a line that begins with '#' is a blank row.
  explicit CsvSplitter(char separator, bool comments = false)
      : separator_(separator), comments_(comments) {}

  // Drops the spaces around each cell, but not those within its quotes.
  void TrimSpaces() { trims_ = true; }

  // Removes the bytes of the next row from `text` and returns the row. Returns
  // nullopt if `text` has ended before. `at_end` means that no text follows.
  std::optional<CsvRow> Next(std::string_view* text, bool at_end);

 private:
  enum class State { kCellStart, kPlain, kQuoted, kAfterQuote, kComment };

  // Returns whether `c` ends the row.
  bool Take(char c);
  absl::Status OpenQuote(int64_t last_line) const;
  void EndCell();
  // `last` is the character before the end of the line.
  CsvRow EndRow(char last);

  const char separator_;
  const bool comments_;

  bool trims_ = false;
  State state_ = State::kCellStart;
  // The size of `cell_` at its last quote.
  size_t quoted_bytes_ = 0;
  // What has followed the separators of this row so far.
  bool has_spaced_cell_ = false;
  bool has_unspaced_cell_ = false;
  CsvRow row_;
  std::string cell_;
  int64_t row_bytes_ = 0;
  int64_t line_ = 1;
  char last_ = '\0';
};

// Returns up to `rows_max` complete rows from the start of `text`, including
// blank ones.
std::vector<CsvRow> LeadingCsvRows(std::string_view text, bool at_end,
                                   CsvSplitter splitter, size_t rows_max);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_CSV_SPLITTER_H_
