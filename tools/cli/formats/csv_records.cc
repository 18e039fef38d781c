#include "tools/cli/formats/csv_records.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "re2/re2.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/formats/number_text.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

constexpr size_t kSampleRows = 20;
// The header must end within this part of the text.
constexpr size_t kSampleBytes = kMiB;
constexpr char kHeaderHint[] =
    "--names A,B,C if the file has no header, or --header-line N to select it";

// Returns the most frequent number of cells, the larger one in a tie, and the
// number of rows that have it.
std::pair<size_t, int> UsualSize(const std::vector<size_t>& sizes) {
  std::map<size_t, int> counts;
  for (const size_t size : sizes) ++counts[size];
  std::pair<size_t, int> usual;
  for (const auto& [size, count] : counts) {
    if (count >= usual.second) usual = {size, count};
  }
  return usual;
}

// Returns the separator with which the most rows have the same number of cells.
// A comma comes last, because it also appears in numbers and sentences.
char GuessSeparator(std::string_view sample, bool at_end, size_t rows_max) {
  char best = ',';
  int most = 0;
  for (const char separator : {'\t', ';', ',', '|'}) {
    std::vector<size_t> widths;
    for (const CsvRow& row :
         LeadingCsvRows(sample, at_end, CsvSplitter(separator), rows_max)) {
      if (row.width > 1 && row.fault.ok()) widths.push_back(row.width);
    }
    const int count = UsualSize(widths).second;
    if (count <= most) continue;
    most = count;
    best = separator;
  }
  return best;
}

// Returns the index of the first row that is neither blank nor a title.
size_t GuessHeader(const std::vector<CsvRow>& rows) {
  std::vector<size_t> sizes;
  for (const CsvRow& row : rows) {
    if (!row.cells.empty()) sizes.push_back(row.cells.size());
  }
  const size_t usual = UsualSize(sizes).first;
  size_t header = rows.size();
  for (size_t i = 0; i < rows.size(); ++i) {
    const size_t size = rows[i].cells.size();
    if (rows[i].IsBlank()) {
      header = rows.size();
    } else if (size >= usual || !rows[i].fault.ok()) {
      return std::min(header, i);
    } else if (size * 2 > usual) {
      header = std::min(header, i);
    }
  }
  return header;
}

// The first row of several cells is usually the header, whose spaces are never
// content.
bool IsPadded(const std::vector<CsvRow>& rows) {
  int64_t padded = 0;
  int64_t others = 0;
  for (const CsvRow& row : rows) {
    if (row.IsBlank() || row.width == 1) continue;
    if (row.padded && others == 0) return true;
    ++(row.padded ? padded : others);
  }
  return padded > 0 && padded >= others;
}

int64_t FilledCells(const CsvRow& row) {
  return std::count_if(row.cells.begin(), row.cells.end(),
                       [](const std::string& cell) { return !cell.empty(); });
}

// Whether the row is only spaces, or the Ctrl-Z with which old programs end a
// file.
bool IsPadding(const CsvRow& row) {
  return row.width == 1 && row.cells.size() == 1 &&
         row.cells[0].find_first_not_of(" \t\x1a") == std::string::npos;
}

// Files that were joined repeat their header, with its byte-order mark.
bool RepeatsHeader(const CsvRow& row, const CsvRow& header) {
  if (!row.fault.ok() || row.cells.empty() ||
      row.cells.size() != header.cells.size()) {
    return false;
  }
  absl::string_view first = row.cells[0];
  if (absl::ConsumePrefix(&first, "\xef\xbb\xbf") &&
      absl::ConsumePrefix(&first, "\"")) {
    absl::ConsumeSuffix(&first, "\"");
  }
  return first == header.cells[0] &&
         std::equal(row.cells.begin() + 1, row.cells.end(),
                    header.cells.begin() + 1);
}

// Whether the row has only numbers and dates, and therefore is no header.
bool IsData(const CsvRow& row) {
  static const RE2 kNumber(R"([-+\d\s.,:/]*)");
  return std::all_of(
      row.cells.begin(), row.cells.end(),
      [](const std::string& cell) { return RE2::FullMatch(cell, kNumber); });
}

// Whether the cell is a number, an amount, a time, an address or JSON.
bool LooksLikeValue(const std::string& cell) {
  static const RE2 kValue(
      R"([-+.$€£\s]*\d[-+\d\s.,:/TZ%€]*|\S+@\S+\.\w+|https?://.*|\[|\[?\{.*)");
  return RE2::FullMatch(cell, kValue);
}

bool HasValue(const CsvRow* row) {
  return std::any_of(row->cells.begin(), row->cells.end(), LooksLikeValue);
}

bool IsTotal(const CsvRow& row) {
  for (const std::string& cell : row.cells) {
    if (cell.empty()) continue;
    for (const char* label :
         {"total", "total:", "totals", "grand total", "sum"}) {
      if (absl::EqualsIgnoreCase(cell, label)) return true;
    }
    break;
  }
  return false;
}

bool FitsNumericColumn(const std::string& cell) {
  return cell.empty() || IsNumberText(cell);
}

// Appends `cell` as a JSON string, in pieces, because escapes make a text up to
// six times as long. It stops above kBatchBytesMax.
void AppendCsvCell(std::string_view cell, std::string* out) {
  constexpr size_t kPieceBytes = 64 * kKiB;
  out->push_back('"');
  while (!cell.empty() && static_cast<int64_t>(out->size()) <= kBatchBytesMax) {
    const size_t size = std::min(cell.size(), kPieceBytes);
    const std::string quoted = JsonQuoted(cell.substr(0, size));
    out->append(quoted, 1, quoted.size() - 2);
    cell.remove_prefix(size);
  }
  out->push_back('"');
}

}  // namespace

absl::StatusOr<std::optional<CsvRecords>> CsvRecords::Begin(
    std::string_view text, bool at_end, const CsvOptions& options) {
  const std::string_view sample = text.substr(0, kSampleBytes);
  const bool complete = at_end || text.size() >= kSampleBytes;
  const bool whole = at_end && text.size() <= kSampleBytes;
  const bool declared = sample.starts_with("sep=") && sample.size() > 5 &&
                        (sample[5] == '\r' || sample[5] == '\n');
  const bool guessing =
      options.typed || !options.separator.has_value() ||
      (!options.header_line.has_value() && options.names.empty());
  const size_t rows_max = std::max<size_t>(
      1, options.header_line.value_or(0) + (guessing ? kSampleRows : 0));
  const char separator = options.separator.value_or(
      declared ? sample[4] : GuessSeparator(sample, whole, rows_max));
  CsvSplitter splitter(separator);
  std::vector<CsvRow> rows = LeadingCsvRows(sample, whole, splitter, rows_max);
  if (rows.size() < rows_max && !complete) return std::nullopt;
  if (options.trims_padding && IsPadded(rows)) {
    splitter.TrimSpaces();
    rows = LeadingCsvRows(sample, whole, splitter, rows_max);
  }
  if (declared && !rows.empty()) rows.front() = {};
  if (!options.names.empty() && !options.header_line.has_value()) {
    CsvRecords records(splitter,
                       {.line = declared ? 1 : 0, .cells = options.names});
    RETURN_IF_ERROR(records.NameColumns(options));
    records.ExamineSample(rows, /*header_guessed=*/false);
    return records;
  }
  auto header = rows.begin() + static_cast<std::ptrdiff_t>(GuessHeader(rows));
  if (options.header_line.has_value()) {
    header = std::find_if(rows.begin(), rows.end(), [&](const CsvRow& row) {
      return row.line == options.header_line && !row.IsBlank();
    });
  }
  if (header == rows.end()) {
    if (whole && text.find_first_not_of("\r\n") == std::string_view::npos) {
      return CsvRecords(splitter, {});
    }
    return UsageError("no header was found at the start of the CSV",
                      kHeaderHint);
  }
  const std::string place = absl::StrCat("line ", header->line);
  if (!header->fault.ok()) {
    return UsageError(absl::StrCat(place, ": ", header->fault.message()),
                      HintOf(header->fault));
  }
  if (!options.header_line.has_value() && IsData(*header)) {
    return UsageError(place + " has only numbers, so it is no header",
                      kHeaderHint);
  }
  if (!options.header_line.has_value() && header != rows.begin() &&
      FilledCells(header[-1]) > 1) {
    return UsageError(
        absl::StrCat("line ", header[-1].line, " has fewer names than ", place,
                     " has cells, so either may be the header"),
        "select it with --header-line N");
  }
  const bool titled = !std::all_of(
      rows.begin(), header, [](const CsvRow& row) { return row.IsBlank(); });
  CsvRecords records(splitter, *header);
  if (titled && !options.header_line.has_value()) {
    records.notices_.push_back(
        absl::StrCat(place,
                     " is the header, and the lines above it are not sent; "
                     "--header-line N selects another"));
  }
  RETURN_IF_ERROR(WithPrefix(records.NameColumns(options), place));
  records.ExamineSample(rows, !options.header_line.has_value());
  return records;
}

void CsvRecords::ExamineSample(const std::vector<CsvRow>& rows,
                               bool header_guessed) {
  const std::vector<std::string>& names = header_.cells;
  std::vector<const CsvRow*> data;
  std::string value;
  for (const std::string& name : names) {
    if (value.empty() && LooksLikeValue(name)) value = name;
  }
  for (const CsvRow& row : rows) {
    if (Skips(row) || row.cells.size() > fields_.size()) continue;
    data.push_back(&row);
    for (size_t i = 0; i < row.cells.size(); ++i) {
      fields_[i].numeric =
          fields_[i].numeric && FitsNumericColumn(row.cells[i]);
      // A name is rarely a value of its own column.
      if (value.empty() && i < names.size() && row.cells[i] == names[i])
        value = names[i];
    }
  }
  if (data.size() > 2 && !HasValue(data.front()) &&
      std::all_of(data.begin() + 1, data.end(), HasValue)) {
    notices_.push_back(
        absl::StrCat("line ", data.front()->line,
                     " is sent as a record, but it looks like names or units; "
                     "remove it, or make it the header with --header-line ",
                     data.front()->line));
  }
  if (!header_guessed || value.empty()) return;
  notices_.push_back(absl::StrCat(
      "line ", header_.line, " is taken as the header and is not sent, but ",
      JsonQuoted(ToUtf8(value.substr(0, 40))), " looks like data; pass ",
      kHeaderHint));
}

std::set<std::string> CsvRecords::TextColumns() const {
  std::set<std::string> names;
  for (const Field& field : fields_) {
    if (!field.numeric) names.insert(field.name);
  }
  return names;
}

absl::Status CsvRecords::NameColumns(const CsvOptions& options) {
  const std::string& key_column = options.key_column;
  const std::vector<std::string>& given =
      options.names.empty() ? header_.cells : options.names;
  width_min_ = given.size();
  std::vector<std::string> names;
  std::set<std::string> seen;
  for (size_t i = 0; i < std::max(header_.width, given.size()); ++i) {
    std::string name;
    if (i < given.size()) name = given[i];
    absl::StripAsciiWhitespace(&name);
    if (!IsUtf8(name))
      return UsageError("the text is not UTF-8", kEncodingHint);
    const bool named = !name.empty();
    if (!named) name = "column";
    // A name that exists gets the number of its column, until it is unique.
    if (!named || seen.contains(name)) {
      do absl::StrAppend(&name, "_", i + 1);
      while (seen.contains(name));
    }
    seen.insert(name);
    const std::string quoted = JsonQuoted(name);
    fields_.push_back(
        {quoted, named,
         options.typed && !options.text_columns.contains(quoted)});
    names.push_back(std::move(name));
  }
  if (key_column.empty()) return absl::OkStatus();
  auto key = std::find(names.begin(), names.end(), key_column);
  if (key == names.end()) {
    key =
        std::find_if(names.begin(), names.end(), [&](const std::string& name) {
          return absl::EqualsIgnoreCase(name, key_column);
        });
  }
  if (key == names.end()) {
    return UsageError(
        absl::StrCat("the header has no column ", JsonQuoted(key_column)),
        absl::StrCat("--key-column with one of: ",
                     absl::StrJoin(names, ", ").substr(0, 400)));
  }
  key_ = key - names.begin();
  return absl::OkStatus();
}

bool CsvRecords::Skips(const CsvRow& row) const {
  return row.line <= header_.line || row.IsBlank() || IsPadding(row) ||
         RepeatsHeader(row, header_);
}

absl::Status CsvRecords::CheckWidth(const CsvRow& row) {
  if (row.cells.size() > fields_.size()) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("the row has ", row.cells.size(),
                     " cells, but the header has ", fields_.size()),
        "put cells with the separator in quotes, or check "
        "--separator and --header-line");
  }
  // Some programs omit the empty cells at the end of each row.
  if (row.width >= width_min_ || std::exchange(has_short_rows_, true)) {
    return absl::OkStatus();
  }
  const std::string cells =
      absl::StrCat(row.width, " of ", width_min_, " cells");
  if (!row.has_line_end) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("the input ends after ", cells,
                     ", so it seems to be cut off"),
        "copy the file again, or end the line if the row is complete");
  }
  notices_.push_back(
      absl::StrCat("line ", row.line, " has only ", cells,
                   "; missing cells count as empty, also in later rows"));
  return absl::OkStatus();
}

absl::StatusOr<FormatRecord> CsvRecords::RecordOf(CsvRow row) {
  RETURN_IF_ERROR(row.fault);
  RETURN_IF_ERROR(CheckWidth(row));
  row.cells.resize(fields_.size());
  FormatRecord record;
  std::string& value = record.value.emplace("{");
  for (size_t i = 0; i < fields_.size(); ++i) {
    const std::string& cell = row.cells[i];
    if (!fields_[i].named && cell.empty()) continue;
    if (!IsUtf8(cell)) {
      return MakeError(
          ErrorCode::kInvalidRecord,
          absl::StrCat("column ", fields_[i].name, " is not UTF-8"),
          kEncodingHint);
    }
    absl::StrAppend(&value, value.size() > 1 ? "," : "", fields_[i].name, ":");
    if (fields_[i].numeric && !FitsNumericColumn(cell)) {
      fields_[i].numeric = false;
      notices_.push_back(absl::StrCat(
          "column ", fields_[i].name, " has text in line ", row.line,
          ", so its cells are strings from there on; pass a file instead of a "
          "pipe to get one type"));
    }
    if (fields_[i].numeric) {
      value.append(cell.empty() ? "null" : cell);
    } else {
      AppendCsvCell(cell, &value);
    }
  }
  value.push_back('}');
  if (static_cast<int64_t>(value.size()) > kBatchBytesMax) {
    return MakeError(ErrorCode::kBatchTooLarge,
                     absl::StrCat("as JSON, the row has more than ",
                                  kBatchBytesMax, " bytes"),
                     "split the row");
  }
  if (key_.has_value()) record.key = std::move(row.cells[*key_]);
  return record;
}

absl::StatusOr<std::optional<FormatRecord>> CsvRecords::Next(
    std::string_view* text, bool at_end) {
  while (std::optional<CsvRow> row = splitter_.Next(text, at_end)) {
    if (Skips(*row)) continue;
    line_ = row->line;
    ends_with_total_ = IsTotal(*row);
    ASSIGN_OR_RETURN(FormatRecord record, RecordOf(*std::move(row)));
    return record;
  }
  if (at_end && std::exchange(ends_with_total_, false)) {
    notices_.push_back(
        absl::StrCat("line ", line_,
                     " is sent as a record, but it looks like a total, which "
                     "sums over the topic would count too"));
  }
  return std::nullopt;
}

}  // namespace barnabas::cli
