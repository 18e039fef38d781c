#include "tools/cli/formats/offset_file.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "re2/re2.h"
#include "tools/cli/formats/csv_splitter.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

constexpr char kForm[] =
    "write each line as topic,partition,offset: orders,0,1500";
// The longest part of a cell in a message.
constexpr size_t kShownBytesMax = 60;
// The first rows, which decide the separator and may contain the header.
constexpr size_t kLeadingRows = 50;
constexpr size_t kLeadingBytes = kMiB;

using Offsets = std::map<std::pair<std::string, int32_t>, FileOffset>;

std::string Shown(const std::string& cell) {
  return absl::StrCat("\"", ToUtf8(cell.substr(0, kShownBytesMax)), "\"");
}

// Accepts "1234", "1234.00", "1 234" and "1.234.567". "1.234" may be a
// fraction, and so may "1,234" unless commas separate the cells.
absl::StatusOr<int64_t> WholeNumber(const char* what, const std::string& cell,
                                    char separator, int64_t max) {
  static const RE2 kPlain(R"('?\+?(\d+)(?:[.,]00?)?)");
  static const RE2 kGrouped(R"(([1-9]\d{0,2}(?:[ '.,]\d{3})+)(?:[.,]00?)?)");
  std::string digits;
  const char mark =
      cell.size() > 4 && cell.size() < 8 ? cell[cell.size() - 4] : ' ';
  const bool ambiguous = mark == '.' || (mark == ',' && separator != ',');
  if (!RE2::FullMatch(cell, kPlain, &digits) &&
      (ambiguous || !RE2::FullMatch(cell, kGrouped, &digits))) {
    return UsageError(absl::StrCat("the ", what, " ", Shown(cell),
                                   " is not a plain whole number"),
                      "write it with digits only, such as 1500");
  }
  std::erase_if(digits, [](char c) { return !absl::ascii_isdigit(c); });
  const absl::StatusOr<int64_t> number = ParseInteger(digits, 0, max);
  if (number.ok()) return number;
  return UsageError(
      absl::StrCat("the ", what, " ", Shown(cell), " is above ", max), kForm);
}

// An offset as it stands in the file.
struct Fields {
  std::string topic;
  std::string partition;
  std::string offset;
  std::string metadata = {};
};

absl::Status Add(const Fields& fields, char separator, Offsets* offsets) {
  static const RE2 kTopic(R"('?([\w.-]+))");
  FileOffset one{.metadata = fields.metadata};
  if (!RE2::FullMatch(fields.topic, kTopic, &one.topic)) {
    return UsageError(
        absl::StrCat(Shown(fields.topic), " is not the name of a topic"),
        kForm);
  }
  ASSIGN_OR_RETURN(
      const int64_t partition,
      WholeNumber("partition", fields.partition, separator, INT32_MAX));
  one.partition = static_cast<int32_t>(partition);
  ASSIGN_OR_RETURN(one.offset,
                   WholeNumber("offset", fields.offset, separator, INT64_MAX));
  if (!IsUtf8(one.metadata) || one.metadata.size() > kCommitMetadataBytesMax) {
    return UsageError(absl::StrCat("the metadata is not UTF-8 of at most ",
                                   kCommitMetadataBytesMax, " bytes"),
                      "shorten it, and save the file as UTF-8");
  }
  const FileOffset& first =
      offsets->try_emplace({one.topic, one.partition}, one).first->second;
  if (first.offset != one.offset) {
    return UsageError(
        absl::StrCat(one.topic, "[", one.partition, "] has two offsets, ",
                     first.offset, " and ", one.offset),
        "remove one of them");
  }
  if (offsets->size() > kPartitionsPerGroupMax) {
    return UsageError(
        absl::StrCat("more than ", kPartitionsPerGroupMax, " offsets"),
        "split the file");
  }
  return absl::OkStatus();
}

absl::StatusOr<Offsets> FromJson(std::string_view text) {
  constexpr char kHint[] =
      "barnabas group offsets export GROUP -o json shows the form";
  const absl::StatusOr<std::string_view> root = CheckJson(text);
  if (!root.ok()) return UsageError(AsStd(root.status().message()), kHint);
  std::string_view list = *root;
  RETURN_IF_ERROR(ForEachJsonItem(
      *root, [&](const std::string& name, std::string_view value) {
        if (name == "offsets") list = value;
        return absl::OkStatus();
      }));
  if (KindOfJson(list) != Tree::Kind::kList) {
    return UsageError("the list \"offsets\" is missing", kHint);
  }
  Offsets offsets;
  int64_t entries = 0;
  const auto add = [&](const auto&, std::string_view entry) -> absl::Status {
    Fields fields;
    RETURN_IF_ERROR(ForEachJsonItem(
        entry, [&](const std::string& name, std::string_view value) {
          if (KindOfJson(value) == Tree::Kind::kNull) return absl::OkStatus();
          if (name == "topic") fields.topic = PlainJson(value);
          if (name == "partition") fields.partition = PlainJson(value);
          if (name == "offset") fields.offset = PlainJson(value);
          if (name == "metadata") fields.metadata = PlainJson(value);
          return absl::OkStatus();
        }));
    ++entries;
    const absl::Status added = Add(fields, ' ', &offsets);
    if (added.ok()) return added;
    return UsageError(absl::StrCat("entry ", entries, ": ", added.message()),
                      kHint);
  };
  RETURN_IF_ERROR(ForEachJsonItem(list, add));
  return offsets;
}

// Returns the next row with content, without spaces around its cells.
std::optional<CsvRow> NextRow(CsvSplitter* splitter, std::string_view* text) {
  while (std::optional<CsvRow> row = splitter->Next(text, /*at_end=*/true)) {
    std::vector<std::string>& cells = row->cells;
    for (std::string& cell : cells) {
      absl::StrReplaceAll({{"\u00a0", " "}, {"\u202f", " "}, {"\u2019", "'"}},
                          &cell);
      absl::StripAsciiWhitespace(&cell);
    }
    while (!cells.empty() && cells.back().empty()) cells.pop_back();
    if (!row->IsBlank() && (cells.empty() || !cells[0].starts_with("sep="))) {
      return row;
    }
  }
  return std::nullopt;
}

// Returns the rows that decide the separator and may contain the header.
std::vector<CsvRow> LeadingRows(std::string_view text, char separator) {
  CsvSplitter splitter(separator, /*comments=*/true);
  const size_t size = text.size();
  std::vector<CsvRow> rows;
  while (rows.size() < kLeadingRows &&
         (rows.empty() || size - text.size() < kLeadingBytes)) {
    std::optional<CsvRow> row = NextRow(&splitter, &text);
    if (!row.has_value()) break;
    rows.push_back(*std::move(row));
  }
  return rows;
}

absl::Status CheckRow(const CsvRow& row) {
  if (row.fault.ok()) return row.fault;
  return UsageError(absl::StrCat("line ", row.line, ": ", row.fault.message()),
                    kForm);
}

// Returns the separator with which the most rows have enough cells.
char SeparatorOf(std::string_view text) {
  char best = ',';
  int64_t most = 0;
  for (const char separator : {'\t', ';', '|', ','}) {
    const std::vector<CsvRow> rows = LeadingRows(text, separator);
    const int64_t count =
        std::count_if(rows.begin(), rows.end(),
                      [](const CsvRow& row) { return row.cells.size() >= 3; });
    if (count <= most) continue;
    most = count;
    best = separator;
  }
  return best;
}

// The indexes of the columns, and of the first row with an offset.
struct Layout {
  std::optional<size_t> group;
  size_t topic = 0;
  size_t partition = 0;
  size_t offset = 0;
  size_t width = 0;
  size_t first_row = 0;
};

absl::StatusOr<Layout> LayoutOf(const std::vector<CsvRow>& rows) {
  static const RE2 kDigits(R"(\d+)");
  for (size_t i = 0; i < rows.size(); ++i) {
    const std::vector<std::string>& cells = rows[i].cells;
    // A row with offsets is no title, even if a header follows.
    if (cells.size() >= 3 && RE2::FullMatch(cells.back(), kDigits)) break;
    std::map<std::string, size_t> columns;
    for (size_t column = 0; column < cells.size(); ++column) {
      const std::string name = absl::AsciiStrToLower(cells[column]);
      const bool known = name == "group" || name == "topic" ||
                         name == "partition" || name == "offset";
      if (known && !columns.emplace(name, column).second) {
        return UsageError(absl::StrCat("line ", rows[i].line,
                                       ": two columns are named ", name),
                          "remove or rename one of them");
      }
    }
    std::optional<size_t> group;
    if (const auto found = columns.extract("group")) group = found.mapped();
    if (columns.size() < 3) continue;
    return Layout{group,
                  columns["topic"],
                  columns["partition"],
                  columns["offset"],
                  cells.size(),
                  i + 1};
  }
  RETURN_IF_ERROR(CheckRow(rows.front()));
  const std::vector<std::string>& cells = rows.front().cells;
  size_t left = 0;
  while (cells[left].empty()) ++left;
  std::optional<size_t> group;
  if (cells.size() - left == 4) group = left++;
  return Layout{group, left, left + 1, left + 2, left + 3, 0};
}

absl::StatusOr<Offsets> FromCsv(std::string_view text,
                                const std::string& group) {
  const char separator = SeparatorOf(text);
  const std::vector<CsvRow> rows = LeadingRows(text, separator);
  Offsets offsets;
  if (rows.empty()) return offsets;
  ASSIGN_OR_RETURN(const Layout layout, LayoutOf(rows));
  const size_t last = std::max({layout.group.value_or(0), layout.topic,
                                layout.partition, layout.offset});
  CsvSplitter splitter(separator, /*comments=*/true);
  for (size_t i = 0; const auto row = NextRow(&splitter, &text); ++i) {
    RETURN_IF_ERROR(CheckRow(*row));
    if (i < layout.first_row) continue;
    const std::vector<std::string>& cells = row->cells;
    // Files that were joined repeat their header.
    if (layout.first_row > 0 && cells == rows[layout.first_row - 1].cells) {
      continue;
    }
    const std::string place = absl::StrCat("line ", row->line);
    if (cells.size() <= last || cells.size() > layout.width) {
      return UsageError(absl::StrCat(place, ": expected ", layout.width,
                                     " values, found ", cells.size()),
                        kForm);
    }
    if (layout.group.has_value() && cells[*layout.group] != group) {
      if (!cells[*layout.group].empty()) continue;
      return UsageError(absl::StrCat(place, ": the group is missing"),
                        "name the group in every line");
    }
    RETURN_IF_ERROR(
        WithPrefix(Add({cells[layout.topic], cells[layout.partition],
                        cells[layout.offset]},
                       separator, &offsets),
                   place));
  }
  if (offsets.empty() && layout.group.has_value()) {
    return UsageError(absl::StrCat("no line has the group ", Shown(group),
                                   " in column ", *layout.group + 1),
                      kForm);
  }
  return offsets;
}

}  // namespace

absl::StatusOr<std::vector<FileOffset>> ParseOffsetFile(
    std::string_view text, const std::string& group) {
  if (text.find('\0') != std::string_view::npos) {
    return UsageError("this is not a text file",
                      "unpack it, or save the sheet as CSV");
  }
  const std::string_view content =
      AsStd(absl::StripAsciiWhitespace(AsAbsl(text)));
  const bool json = content.starts_with('{') || content.starts_with('[');
  ASSIGN_OR_RETURN(Offsets offsets,
                   json ? FromJson(text) : FromCsv(text, group));
  if (offsets.empty()) return UsageError("there are no offsets", kForm);
  std::vector<FileOffset> ordered;
  ordered.reserve(offsets.size());
  for (auto& [partition, one] : offsets) ordered.push_back(std::move(one));
  return ordered;
}

std::string CsvLineOf(const FileOffset& offset) {
  // Of the characters that begin a formula, topics may contain only '-'.
  return absl::StrCat(offset.topic.starts_with('-') ? "'" : "", offset.topic,
                      ",", offset.partition, ",", offset.offset, "\n");
}

}  // namespace barnabas::cli
