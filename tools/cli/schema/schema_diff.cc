#include "tools/cli/schema/schema_diff.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "proto/types/status_macros.h"
#include "tools/cli/records/record_decoder.h"

namespace barnabas::cli {

std::string ComparableText(const v1::Schema& schema) {
  return std::string(absl::StripTrailingAsciiWhitespace(absl::StrReplaceAll(
      ShowBytes(schema.text(), SIZE_MAX, /*indent=*/true).text, {{"\r", ""}})));
}

absl::StatusOr<std::string> ComparableText(client::SchemaAdmin& admin,
                                           const std::string& subject,
                                           int32_t version,
                                           bool with_references) {
  v1::GetSchemaRequest request;
  request.set_subject(subject);
  request.set_version(version);
  request.set_include_deleted(version > 0);
  request.set_format(v1::SCHEMA_FORMAT_SOURCE);
  ASSIGN_OR_RETURN(const auto response, admin.GetSchema(request));
  std::string text = ComparableText(response.found().schema());
  for (const v1::SchemaReference& each :
       response.found().schema().references()) {
    if (with_references)
      absl::StrAppend(&text, "\n// ", each.name(), " is version ",
                      each.version(), " of ", each.subject());
  }
  return text;
}

std::vector<std::string> DiffLines(const std::string& before,
                                   const std::string& after) {
  constexpr size_t kCellsMax = 16'000'000;
  const std::vector<absl::string_view> left = absl::StrSplit(before, '\n');
  const std::vector<absl::string_view> right = absl::StrSplit(after, '\n');
  const size_t head = std::ranges::mismatch(left, right).in1 - left.begin();
  size_t rows = left.size() - head;
  size_t columns = right.size() - head;
  for (; rows > 0 && columns > 0 &&
         left[head + rows - 1] == right[head + columns - 1];
       --columns)
    --rows;
  // The length of the longest common subsequence from each pair of lines on.
  std::vector<uint16_t> cells(rows * columns > kCellsMax ? 0 : rows * columns);
  const auto common = [&](size_t i, size_t j) {
    return i < rows && j < columns && !cells.empty() ? cells[i * columns + j]
                                                     : 0;
  };
  for (size_t cell = cells.size(); cell-- > 0;) {
    const size_t i = cell / columns;
    const size_t j = cell % columns;
    cells[cell] = left[head + i] == right[head + j]
                      ? common(i + 1, j + 1) + 1
                      : std::max(common(i + 1, j), common(i, j + 1));
  }
  std::vector<std::string> lines;
  for (size_t i = 0, j = 0; i < left.size() || j < right.size();) {
    const bool left_open = i < head + rows;
    const bool right_open = j < head + columns;
    if (left_open == right_open && left[i] == right[j]) {
      lines.push_back(absl::StrCat(" ", left[i++]));
      ++j;
    } else if (left_open &&
               (!right_open || common(i + 1 - head, j - head) >=
                                   common(i - head, j + 1 - head))) {
      lines.push_back(absl::StrCat("-", left[i++]));
    } else {
      lines.push_back(absl::StrCat("+", right[j++]));
    }
  }
  return lines;
}

}  // namespace barnabas::cli
