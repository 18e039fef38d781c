// CsvRecords: converts the rows of CSV to records, for `produce -f csv`.
//
// The value of a record is a JSON object with the names of the header. Every
// cell is a string, so "007" and "1,50" stay as they are. Blank rows and
// repetitions of the header are skipped.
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
  // What the user should know about the header. May be empty.
  const std::string& notice() const { return notice_; }

 private:
  struct Field {
    // As JSON, with quotes.
    std::string name;
    // A column without a name appears only in rows that have a value in it.
    bool named = true;
  };

  CsvRecords(char separator, CsvRow header)
      : splitter_(separator), header_(std::move(header)) {}

  absl::Status NameColumns(const std::string& key_column);
  absl::StatusOr<FormatRecord> RecordOf(CsvRow row) const;

  CsvSplitter splitter_;
  CsvRow header_;
  std::vector<Field> fields_;
  std::optional<size_t> key_;
  std::string notice_;
  int64_t line_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_CSV_RECORDS_H_
