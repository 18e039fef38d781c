#include "tools/cli/sql/sql_value.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "proto/types/text.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/formats/number_text.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

// The subtype with which SQLite's functions mark JSON.
constexpr unsigned kJsonSubtype = 'J';

SqlValue NumberIn(std::string_view text, Notation notation) {
  SqlValue value = SqlValue::Text(text);
  if (notation == Notation::kInteger) {
    if (absl::SimpleAtoi(AsAbsl(text), &value.integer))
      value.type = SqlValue::Type::kInteger;
  } else if (notation != Notation::kNone &&
             absl::SimpleAtod(AsAbsl(text), &value.real) &&
             std::isfinite(value.real)) {
    value.type = SqlValue::Type::kReal;
  }
  return value;
}

// Removes the white space between the tokens of valid JSON.
std::string CompactJson(std::string_view json) {
  std::string out;
  bool quoted = false;
  for (size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    if (c == '"') quoted = !quoted;
    if (quoted && absl::ascii_iscntrl(c)) {
      absl::StrAppend(&out, "\\u", absl::Hex(c, absl::kZeroPad4));
    } else if (quoted || !absl::ascii_isspace(c)) {
      out.push_back(c);
    }
    if (c == '\\') out.push_back(json[++at]);
  }
  return out;
}

// A spreadsheet reads such a text as a number, and not as a formula.
bool IsNegativeNumber(std::string_view text) {
  return NotationOf(text) != Notation::kNone ||
         (text.size() > 1 && text[0] == '-' &&
          text.find_first_not_of("0123456789.,% ", 1) ==
              std::string_view::npos);
}

}  // namespace

SqlValue SqlValue::OfNumber(std::string_view text) {
  return NumberIn(text, NotationOf(text));
}

SqlValue SqlValue::OfCell(std::string_view text) {
  const Notation notation = NotationOf(text);
  return IsNumberText(text, notation) ? NumberIn(text, notation) : Text(text);
}

int CompareSpelled(std::string_view a, std::string_view b) {
  if (a == b) return 0;
  const Notation of_a = NotationOf(a);
  const Notation of_b = NotationOf(b);
  // A double holds 15 digits exactly, so short numbers need no conversion.
  const auto is_plain = [](std::string_view text, Notation notation) {
    return (notation == Notation::kInteger ||
            notation == Notation::kFraction) &&
           text.size() <= 15 && text[0] != '-';
  };
  if (is_plain(a, of_a) && is_plain(b, of_b)) {
    const auto point = std::ranges::find(a, '.') - a.begin();
    if (const auto other = std::ranges::find(b, '.') - b.begin();
        point != other)
      return point < other ? -1 : 1;
    for (size_t i = 0; i < std::max(a.size(), b.size()); ++i) {
      const int difference =
          (i < a.size() ? a[i] : '0') - (i < b.size() ? b[i] : '0');
      if (difference != 0 && i != point) return difference;
    }
    return 0;
  }
  const SqlValue x = NumberIn(a, of_a);
  const SqlValue y = NumberIn(b, of_b);
  if (x.is_number() != y.is_number()) return x.is_number() ? -1 : 1;
  if (!x.is_number()) return a.compare(b);
  const auto exact = [](const SqlValue& number) {
    return static_cast<long double>(number.integer) + number.real;
  };
  return (exact(x) > exact(y)) - (exact(x) < exact(y));
}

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
      return {.type = Type::kText, .bytes = json, .nested = true};
    case Tree::Kind::kText:
      if (json.find('\\') == std::string_view::npos)
        return Text(json.substr(1, json.size() - 2));
      *buffer = PlainJson(json);
      return Text(*buffer);
    case Tree::Kind::kNumber:
      break;
  }
  return OfNumber(json);
}

SqlValue SqlValue::OfMarked(sqlite3_value* value) {
  SqlValue result = Of(value);
  result.nested =
      sqlite3_value_subtype(value) == kJsonSubtype && result.BeginsAsNested();
  return result;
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
  if (is_number() && !bytes.empty()) return std::string(bytes);
  if (type == Type::kInteger) return absl::StrCat(integer);
  if (type == Type::kReal) return absl::StrFormat("%.15g", real);
  if (type == Type::kText && IsUtf8(bytes)) return std::string(bytes);
  return absl::StrCat("x'", HexText(bytes), "'");
}

std::string SqlValue::Json() const {
  if (is_null()) return "null";
  if (nested && BeginsAsNested() && IsUtf8(bytes) && CheckJson(bytes).ok())
    return CompactJson(bytes);
  if (!is_number()) return ToJson(BytesTree(std::string(bytes)), false);
  if (type == Type::kInteger || !bytes.empty()) return Plain();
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
      absl::StrContains("=+-@\t\r\n", text[first]) &&
      !IsNegativeNumber(std::string_view(text).substr(first)))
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
      sqlite3_result_text64(context, data, bytes.size(), SQLITE_TRANSIENT,
                            SQLITE_UTF8);
      if (nested) sqlite3_result_subtype(context, kJsonSubtype);
      return;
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
