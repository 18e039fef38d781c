#include "tools/cli/output/table.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/cell_pattern.h"
#include "tools/cli/output/terminal.h"

namespace barnabas::cli {
namespace {

absl::StatusOr<size_t> ColumnOf(const Table& table, const std::string& name) {
  const std::string upper = absl::AsciiStrToUpper(name);
  for (size_t i = 0; i < table.columns.size(); ++i) {
    if (table.columns[i].name == upper) return i;
  }
  const std::string known = absl::StrJoin(ColumnNames(table), " ");
  return UsageError(absl::StrCat("unknown column \"", name, "\""),
                    absl::StrCat("columns: ", known));
}

// Parses "12", "-3.5" and "64MiB" as numbers.
std::optional<double> NumberOf(const std::string& cell) {
  double number = 0;
  if (absl::SimpleAtod(cell, &number)) return number;
  const absl::StatusOr<int64_t> size = ParseSize(cell);
  if (size.ok()) return static_cast<double>(*size);
  return std::nullopt;
}

bool Less(const std::string& a, const std::string& b) {
  const std::optional<double> left = NumberOf(a);
  const std::optional<double> right = NumberOf(b);
  if (left.has_value() && right.has_value()) return *left < *right;
  if (left.has_value() != right.has_value()) return left.has_value();
  return a < b;
}

// Longer signs come first.
constexpr std::string_view kSigns[] = {
    "==", "!=", "!~", "<=", ">=", "=", "~", "<", ">"};
constexpr char kFilterHint[] =
    "COLUMN, one of = != ~ !~ < <= > >=, and a value: NAME~^tmp";

struct Filter {
  size_t column = 0;
  std::string_view sign;
  std::string value;
  std::optional<CellPattern> pattern;

  absl::StatusOr<bool> Keeps(const std::string& cell) {
    if (sign == "=" || sign == "==") return cell == value;
    if (sign == "!=") return cell != value;
    if (pattern.has_value()) {
      ASSIGN_OR_RETURN(const bool found, pattern->Search(cell));
      return found == (sign == "~");
    }
    // An unknown number is neither smaller nor larger.
    if (NumberOf(value).has_value() != NumberOf(cell).has_value()) return false;
    const bool less = Less(cell, value);
    const bool greater = Less(value, cell);
    if (!less && !greater) return sign.ends_with('=');
    return sign.starts_with('<') ? less : greater;
  }
};

absl::StatusOr<Filter> ParseFilter(const Table& table,
                                   const std::string& text) {
  const size_t at = std::min(text.find_first_of("=!~<>"), text.size());
  const auto* const sign = std::find_if(
      std::begin(kSigns), std::end(kSigns), [&](std::string_view one) {
        return std::string_view(text).substr(at).starts_with(one);
      });
  if (at == 0 || sign == std::end(kSigns)) {
    return UsageError(absl::StrCat("\"", text, "\" is not a filter"),
                      kFilterHint);
  }
  Filter filter;
  filter.sign = *sign;
  filter.value = text.substr(at + sign->size());
  ASSIGN_OR_RETURN(filter.column, ColumnOf(table, text.substr(0, at)));
  const bool is_order = sign->starts_with('<') || sign->starts_with('>');
  const bool is_pattern = sign->ends_with('~');
  // A variable that is not set would select every row. The first column has
  // names; other cells can be empty.
  if (filter.value.empty() && (is_order || is_pattern || filter.column == 0)) {
    return UsageError(absl::StrCat("the filter \"", text, "\" has no value"),
                      kFilterHint);
  }
  if (is_order && table.columns[filter.column].right &&
      !NumberOf(filter.value).has_value()) {
    return UsageError(absl::StrCat("\"", filter.value, "\" is not a number"),
                      kFilterHint);
  }
  if (is_pattern) {
    ASSIGN_OR_RETURN(filter.pattern, CellPattern::Compile(filter.value));
  }
  return filter;
}

Colour ColourOf(const std::string& cell) {
  if (cell == "OK" || cell == "MET" || cell == "RUNNING" || cell == "SERVING") {
    return Colour::kGreen;
  }
  if (cell == "FAILED" || cell == "DEAD" || cell == "NOT_SERVING") {
    return Colour::kRed;
  }
  if (cell == "FENCED" || cell == "DRAINING" || cell == "STOPPING" ||
      cell == "LEAVING" || cell == "BLOCKED" || cell == "PAUSED" ||
      cell == "STARTING") {
    return Colour::kYellow;
  }
  return Colour::kNone;
}

void AppendCell(const std::string& text, int width, bool right, bool last,
                Colour colour, bool painted, std::string* out) {
  const int fill = std::max(0, width - DisplayWidth(text));
  if (right) out->append(static_cast<size_t>(fill), ' ');
  out->append(Painted(text, colour, painted));
  if (!right && !last) out->append(static_cast<size_t>(fill), ' ');
  if (!last) out->append("  ");
}

}  // namespace

std::vector<std::string> ColumnNames(const Table& table) {
  std::vector<std::string> names;
  names.reserve(table.columns.size());
  for (const Column& column : table.columns) names.push_back(column.name);
  return names;
}

absl::StatusOr<std::vector<size_t>> KeptRows(const Table& table,
                                             const ShapeOptions& options) {
  std::vector<size_t> kept(table.rows.size());
  std::iota(kept.begin(), kept.end(), 0);
  if (!options.filter.empty()) {
    ASSIGN_OR_RETURN(Filter filter, ParseFilter(table, options.filter));
    kept.clear();
    for (size_t row = 0; row < table.rows.size(); ++row) {
      ASSIGN_OR_RETURN(const bool keeps,
                       filter.Keeps(table.rows[row][filter.column]));
      if (keeps) kept.push_back(row);
    }
  }
  if (!options.sort_by.empty()) {
    const bool down = options.sort_by[0] == '-';
    ASSIGN_OR_RETURN(
        const size_t column,
        ColumnOf(table, down ? options.sort_by.substr(1) : options.sort_by));
    std::stable_sort(kept.begin(), kept.end(), [&](size_t a, size_t b) {
      if (down) std::swap(a, b);
      return Less(table.rows[a][column], table.rows[b][column]);
    });
  }
  return kept;
}

absl::StatusOr<Table> Shape(const Table& table, const std::vector<size_t>& kept,
                            const ShapeOptions& options) {
  std::vector<size_t> columns;
  for (const std::string& name : options.columns) {
    ASSIGN_OR_RETURN(const size_t column, ColumnOf(table, name));
    columns.push_back(column);
  }
  if (options.columns.empty()) {
    for (size_t i = 0; i < table.columns.size(); ++i) {
      if (options.wide || !table.columns[i].wide) columns.push_back(i);
    }
  }
  Table shaped;
  for (const size_t column : columns) {
    shaped.columns.push_back(table.columns[column]);
  }
  for (const size_t row : kept) {
    shaped.rows.emplace_back();
    for (const size_t column : columns) {
      shaped.rows.back().push_back(table.rows[row][column]);
    }
  }
  return shaped;
}

std::string Render(const Table& table, bool headers, bool colour) {
  std::vector<int> widths;
  std::vector<std::string> names;
  for (size_t i = 0; i < table.columns.size(); ++i) {
    names.push_back(table.columns[i].name);
    int width = headers ? DisplayWidth(names.back()) : 0;
    for (const auto& row : table.rows) {
      width = std::max(width, DisplayWidth(Visible(row[i])));
    }
    widths.push_back(width);
  }
  std::string out;
  const auto line = [&](const std::vector<std::string>& cells, bool header) {
    for (size_t i = 0; i < cells.size(); ++i) {
      const std::string text = cells[i].empty() ? "-" : Visible(cells[i]);
      AppendCell(text, widths[i], table.columns[i].right, i + 1 == cells.size(),
                 header ? Colour::kBold : ColourOf(text), colour, &out);
    }
    out.push_back('\n');
  };
  if (headers) line(names, true);
  for (const auto& row : table.rows) line(row, false);
  return out;
}

}  // namespace barnabas::cli
