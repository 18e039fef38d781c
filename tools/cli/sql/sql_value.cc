#include "tools/cli/sql/sql_value.h"

#include <sqlite3.h>

#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "proto/types/text.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

SqlValue SqlValue::OfBytes(std::optional<std::string_view> bytes) {
  if (!bytes.has_value()) return {};
  const bool text =
      IsUtf8(*bytes) && bytes->find('\0') == std::string_view::npos;
  return {.type = text ? Type::kText : Type::kBlob, .bytes = *bytes};
}

SqlValue SqlValue::OfJson(std::string_view json, std::string* buffer) {
  switch (KindOfJson(json)) {
    case Tree::Kind::kNull:
      return {};
    case Tree::Kind::kBool:
      return Integer(json == "true");
    case Tree::Kind::kList:
    case Tree::Kind::kObject:
      return Text(json);
    case Tree::Kind::kText:
      if (json.find('\\') == std::string_view::npos)
        return Text(json.substr(1, json.size() - 2));
      *buffer = PlainJson(json);
      return Text(*buffer);
    case Tree::Kind::kNumber:
      break;
  }
  if (int64_t whole = 0; absl::SimpleAtoi(AsAbsl(json), &whole))
    return Integer(whole);
  SqlValue value{Type::kReal};
  const bool fits = json.find_first_of(".eE") != std::string_view::npos &&
                    absl::SimpleAtod(AsAbsl(json), &value.real) &&
                    std::isfinite(value.real);
  return fits ? value : Text(json);
}

SqlValue SqlValue::Of(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_NULL) return {};
  if (type == SQLITE_INTEGER) return Integer(sqlite3_value_int64(value));
  if (type == SQLITE_FLOAT)
    return {.type = Type::kReal, .real = sqlite3_value_double(value)};
  const auto* const data = static_cast<const char*>(sqlite3_value_blob(value));
  return {.type = type == SQLITE_TEXT ? Type::kText : Type::kBlob,
          .bytes = data == nullptr
                       ? std::string_view()
                       : std::string_view(data, sqlite3_value_bytes(value))};
}

std::string SqlValue::Plain() const {
  if (is_null()) return "";
  if (type == Type::kInteger) return absl::StrCat(integer);
  if (type == Type::kReal) return absl::StrFormat("%.15g", real);
  if (type == Type::kText && IsUtf8(bytes)) return std::string(bytes);
  return absl::StrCat("x'", HexText(bytes), "'");
}

std::string SqlValue::Json() const {
  if (is_null()) return "null";
  if (!is_number()) return ToJson(BytesTree(std::string(bytes)), false);
  if (type == Type::kInteger) return Plain();
  if (std::isinf(real)) return real > 0 ? "9e999" : "-9e999";
  // The shortest text that reads back as the same number.
  std::array<char, 32> text;
  return std::string(text.data(),
                     std::to_chars(text.begin(), text.end(), real).ptr);
}

std::string SqlValue::Csv() const {
  if (is_null()) return "";
  if (is_number()) return Json();
  std::string text = Plain();
  const size_t first = text.find_first_not_of(' ');
  if (first != std::string::npos &&
      absl::StrContains("=+-@\t\r\n", text[first]))
    text.insert(0, "'");
  if (!text.empty() && text.find_first_of("\",;\t\r\n") == std::string::npos)
    return text;
  return absl::StrCat("\"", absl::StrReplaceAll(text, {{"\"", "\"\""}}), "\"");
}

void SqlValue::SetResult(sqlite3_context* context) const {
  // A null pointer would mean NULL.
  const char* const data = bytes.empty() ? "" : bytes.data();
  switch (type) {
    case Type::kNull:
      return sqlite3_result_null(context);
    case Type::kInteger:
      return sqlite3_result_int64(context, integer);
    case Type::kReal:
      return sqlite3_result_double(context, real);
    case Type::kText:
      return sqlite3_result_text64(context, data, bytes.size(),
                                   SQLITE_TRANSIENT, SQLITE_UTF8);
    case Type::kBlob:
      return sqlite3_result_blob64(context, data, bytes.size(),
                                   SQLITE_TRANSIENT);
  }
}

std::string SqlName(const std::string& name) {
  return absl::StrCat("\"", absl::StrReplaceAll(name, {{"\"", "\"\""}}), "\"");
}

std::string SqlText(const std::string& text) {
  return absl::StrCat("'", absl::StrReplaceAll(text, {{"'", "''"}}), "'");
}

}  // namespace barnabas::cli
