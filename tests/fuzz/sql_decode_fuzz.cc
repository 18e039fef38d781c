// Fuzzes how SQL, views and the console decode and print the value of a record.
//
// The first byte of an input is a limit for ShowBytes. The rest is the value.
// It is also parsed as a statement.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "proto/types/text.h"
#include "tests/fuzz/fuzz_input.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/records/record_decoder.h"
#include "tools/cli/sql/sql_syntax.h"
#include "tools/cli/sql/sql_value.h"

namespace barnabas::fuzz {
namespace {

using cli::SqlValue;

// Returns the JSON on one line, or nothing if it is invalid.
std::string Normalized(std::string_view json) {
  const auto tree = cli::ParseJson(json);
  return tree.ok() ? cli::ToJson(*tree, false) : "";
}

std::string_view WithoutMark(std::string_view bytes) {
  return AsStd(absl::StripPrefix(AsAbsl(bytes), "\xEF\xBB\xBF"));
}

void CheckCsvOfBytes(const SqlValue& value) {
  std::string cell = value.Csv();
  if (cell.starts_with('"')) {
    cell = cell.substr(1, cell.size() - 2);
    if (absl::StrContains(absl::StrReplaceAll(cell, {{"\"\"", ""}}), '"'))
      Die("quotes in a cell are doubled");
    cell = absl::StrReplaceAll(cell, {{"\"\"", "\""}});
  } else if (cell.empty() ||
             cell.find_first_of("\",\r\n") != std::string::npos) {
    Die("a cell that is empty or has a separator is quoted");
  }
  if (cell != value.Plain() && cell != "'" + value.Plain())
    Die("a cell keeps its text");
  const size_t first = cell.find_first_not_of(' ');
  if (first != std::string::npos && absl::StrContains("=+-@", cell[first]) &&
      (cell[first] != '-' ||
       cell.find_first_not_of("0123456789.,% eE+-") != std::string::npos))
    Die("a text does not become a formula");
}

void CheckValue(const SqlValue& value) {
  const std::string json = value.Json();
  if (!IsUtf8(json) || !IsUtf8(value.Plain()) || !cli::CheckJson(json).ok())
    Die("a value is printed as UTF-8 and as valid JSON");
  std::string buffer;
  const SqlValue again = SqlValue::OfJson(json, &buffer);
  if (value.type == SqlValue::Type::kReal) {
    if (std::strtod(json.c_str(), nullptr) != value.real)
      Die("a real number reads back exactly");
  } else if (value.is_null() || value.is_number()) {
    if (again.type != value.type || again.integer != value.integer)
      Die("NULL and integers read back exactly");
  } else if (value.nested) {
    if (Normalized(json) != Normalized(value.bytes))
      Die("nested JSON stays JSON");
  } else {
    if (IsUtf8(value.bytes) && again.bytes != value.bytes)
      Die("a text reads back exactly");
    CheckCsvOfBytes(value);
  }
}

void CheckFields(std::string_view bytes) {
  std::vector<std::pair<std::string, std::string_view>> fields;
  const absl::Status status = cli::DecodeFields(
      bytes, [&fields](const std::string& name, std::string_view json) {
        std::string buffer;
        CheckValue(SqlValue::OfJson(json, &buffer));
        fields.emplace_back(name, json);
      });
  const auto tree = cli::ParseJson(WithoutMark(bytes));
  // DecodeFields counts levels from the fields, so it accepts one more.
  if (absl::StrContains(tree.status().message(), "less nesting")) return;
  if (status.ok() !=
      (IsUtf8(bytes) && tree.ok() && tree->kind == cli::Tree::Kind::kObject))
    Die("exactly the JSON objects have fields");
  if (!status.ok()) return;
  if (fields.size() != tree->keys.size()) Die("every field is decoded once");
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].first != tree->keys[i] ||
        Normalized(fields[i].second) != cli::ToJson(tree->items[i], false))
      Die("a field has the name and the value that the parser finds");
  }
}

void CheckShown(std::string_view bytes, size_t bytes_max) {
  const cli::ShownBytes shown =
      cli::ShowBytes(bytes, bytes_max, /*indent=*/true);
  const std::string_view format = shown.format;
  if (!IsUtf8(shown.text)) Die("shown text is UTF-8");
  if (shown.cut != (bytes.size() > bytes_max)) Die("a cut is reported");
  if (format == "text" &&
      (shown.text.size() > bytes_max || !bytes.starts_with(shown.text)))
    Die("shown text is a prefix within the limit");
  if (format == "json" && !cli::CheckJson(shown.text).ok())
    Die("only valid JSON is shown as JSON");
  if (format == "json" &&
      Normalized(shown.text) != Normalized(WithoutMark(bytes)))
    Die("indentation does not change JSON");
}

size_t CountNodes(const cli::SqlNode& node, int depth = 1) {
  if (depth > cli::SqlNode::kHeightMax) Die("a tree has a bounded height");
  if (node.kind == cli::SqlNode::Kind::kOperator && node.items.empty())
    Die("an operator has an operand");
  size_t count = 1;
  for (const auto& item : node.items) count += CountNodes(item, depth + 1);
  return count;
}

void CheckSyntax(std::string_view sql) {
  std::string commented;
  for (const std::string_view token : cli::SqlTokens(sql))
    commented.append(" /* ( */ ").append(token);
  const auto tree = cli::ParseSql(sql);
  const auto again = cli::ParseSql(commented);
  if ((tree ? CountNodes(*tree) : 0) != (again ? CountNodes(*again) : 0))
    Die("comments between the tokens do not change the tree");
}

void CheckRecord(FuzzInput input) {
  const auto bytes_max = input.Number<uint8_t>();
  const std::string_view bytes = input.Rest();
  CheckValue(SqlValue::OfBytes(bytes));
  CheckFields(bytes);
  CheckSyntax(bytes);
  CheckShown(bytes, bytes_max);
  CheckShown(bytes, bytes.size());
}

}  // namespace
}  // namespace barnabas::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  barnabas::fuzz::CheckRecord({data, size});
  return 0;
}
