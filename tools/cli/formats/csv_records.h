// CsvRecords: converts the rows of CSV to records, for `produce -f csv`.
//
// The value of a record is a JSON object with the names of the header. Every
// cell is a string, so "007" and "1,50" stay as they are, unless the options
// ask for types. Blank rows and repetitions of the header are skipped.
//
// The first 20 rows determine the separator (comma, semicolon, tab or bar) and
// the header, unless the options name both. Rows above the header are titles if
// they have at most half of the usual number of cells, or fewer cells and a
// blank row below them. A title directly above the header must have one cell. A
// first line "sep=;" names the separator.
//
// Errors: Begin returns a usage error if there is no usable header. Next
// reports a row that cannot be converted, and continues after it. Use an object
// on one thread at a time.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_CSV_RECORDS_H_
#define BARNABAS_TOOLS_CLI_FORMATS_CSV_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/formats/csv_splitter.h"
#include "tools/cli/formats/record_format.h"

namespace barnabas::cli {

struct CsvOptions {
  // The name of the column with the keys. Empty for records without keys.
  std::string key_column = {};
  std::optional<char> separator = {};
  // From 1.
  std::optional<int64_t> header_line = {};
  // The names of the columns. Without `header_line`, the text has no header.
  std::vector<std::string> names = {};
  // Writes numbers without quotes and empty cells as null, except in columns of
  // text. These are the `text_columns`, and those in which the first rows or
  // the rows so far have any other cell.
  bool typed = false;
  std::set<std::string> text_columns = {};
  // Drops the spaces around all cells if the first row or at least half of the
  // first rows are padded, as in "1, tea, 2.50".
  bool trims_padding = false;

  bool operator==(const CsvOptions&) const = default;
};

class CsvRecords {
 public:
  // Examines the start of the text. Returns nullopt if it needs more of it.
  static absl::StatusOr<std::optional<CsvRecords>> Begin(
      std::string_view text, bool at_end, const CsvOptions& options);

  // Removes the next row from `text`, which first is the text given to Begin.
  // Returns nullopt if `text` has no complete row.
  absl::StatusOr<std::optional<FormatRecord>> Next(std::string_view* text,
                                                   bool at_end);

  // The line of the row that Next returned or refused last.
  int64_t line() const { return line_; }
  // Returns new warnings about text that may have been misread.
  std::vector<std::string> TakeNotices() { return std::exchange(notices_, {}); }
  // The value for CsvOptions::text_columns that fits the rows so far.
  std::set<std::string> TextColumns() const;

 private:
  struct Field {
    // As JSON, with quotes.
    std::string name;
    // A column without a name appears only in rows that have a value in it.
    bool named = true;
    bool numeric = false;
  };

  CsvRecords(CsvSplitter splitter, CsvRow header)
      : splitter_(std::move(splitter)), header_(std::move(header)) {}

  absl::Status NameColumns(const CsvOptions& options);
  // Finds the columns of text, and warns if the header looks like data.
  void ExamineSample(const std::vector<CsvRow>& rows, bool header_guessed);
  bool Skips(const CsvRow& row) const;
  absl::Status CheckWidth(const CsvRow& row);
  absl::StatusOr<FormatRecord> RecordOf(CsvRow row);

  CsvSplitter splitter_;
  CsvRow header_;
  std::vector<Field> fields_;
  std::optional<size_t> key_;
  // The number of cells up to the last column with a name.
  size_t width_min_ = 0;
  bool has_short_rows_ = false;
  bool ends_with_total_ = false;
  std::vector<std::string> notices_;
  int64_t line_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_CSV_RECORDS_H_
