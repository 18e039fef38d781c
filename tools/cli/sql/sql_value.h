// SqlValue: a value of SQLite, and its conversions. It does not own its bytes.
#ifndef BARNABAS_TOOLS_CLI_SQL_SQL_VALUE_H_
#define BARNABAS_TOOLS_CLI_SQL_SQL_VALUE_H_

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace barnabas::cli {

struct SqlValue {
  enum class Type { kNull, kInteger, kReal, kText, kBlob };

  Type type = Type::kNull;
  int64_t integer = 0;
  double real = 0;
  // For a number, this is its spelling in the record, or empty.
  std::string_view bytes = {};
  // Whether a text is an object or a list of JSON.
  bool nested = false;

  static SqlValue Integer(int64_t value) { return {Type::kInteger, value}; }
  static SqlValue Text(std::string_view text) {
    return {.type = Type::kText, .bytes = text};
  }
  // Text if the bytes are UTF-8 without NUL, at which SQLite's functions stop.
  static SqlValue OfBytes(std::optional<std::string_view> bytes);
  // Converts a checked JSON value. Objects, lists and numbers that do not fit
  // are text. The result refers to `json` or to `buffer`.
  static SqlValue OfJson(std::string_view json, std::string* buffer);
  // A number if `text` is a number of JSON that fits, and otherwise text.
  static SqlValue OfNumber(std::string_view text);
  // As OfNumber, but what IsNumberText refuses stays text.
  static SqlValue OfCell(std::string_view text);
  static SqlValue Of(sqlite3_value* value);
  // As Of, and sets `nested` if SQLite has marked the value as JSON.
  static SqlValue OfMarked(sqlite3_value* value);

  bool is_null() const { return type == Type::kNull; }
  bool is_number() const {
    return type == Type::kInteger || type == Type::kReal;
  }
  bool BeginsAsNested() const {
    return bytes.starts_with('{') || bytes.starts_with('[');
  }
  // For people: NULL is empty, and a blob is x'HEX'.
  std::string Plain() const;
  // Bytes that are not UTF-8 are {"base64":...}.
  std::string Json() const;
  // A spreadsheet runs no text as a formula. Empty text differs from NULL.
  std::string Csv() const;
  // Makes a copy the result of a function or a column.
  void SetResult(sqlite3_context* context) const;
};

// Orders two texts as SQLite orders their results of SqlValue::OfNumber.
int CompareSpelled(std::string_view a, std::string_view b);

// Quotes a name or a text for a statement.
std::string SqlName(const std::string& name);
std::string SqlText(const std::string& text);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_SQL_VALUE_H_
