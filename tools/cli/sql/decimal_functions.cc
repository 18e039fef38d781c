#include "tools/cli/sql/decimal_functions.h"

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/value_text.h"
#include "proto/types/text.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/records/record_decoder.h"
#include "tools/cli/sql/exact_number.h"

namespace barnabas::cli {
namespace {

// Returns the exact result if SQLite can hold it, and else warns and returns
// `rounded`.
void ReturnExact(sqlite3_context* context, const char* function,
                 const std::optional<ExactNumber>& exact, bool as_integer,
                 double rounded) {
  auto& checks = *static_cast<ValueChecks*>(sqlite3_user_data(context));
  if (exact.has_value()) {
    checks.decimals().NoteScale(exact->scale());
    if (const auto whole = as_integer ? exact->ToInteger() : std::nullopt)
      return sqlite3_result_int64(context, *whole);
    if (exact->FitsDouble())
      return sqlite3_result_double(context, exact->ToDouble());
  }
  checks.Warn(absl::StrCat("a number in ", function, kBeyondFifteenDigits));
  sqlite3_result_double(context, rounded);
}

template <char kOperator>
void ArithmeticFunction(sqlite3_context* context, int,
                        sqlite3_value** arguments) {
  const auto operand = [](sqlite3_value* value) {
    const auto exact = ExactNumber::Of(SqlValue::Of(value));
    // Other text counts as it does for the operators.
    return exact.has_value() || sqlite3_value_double(value) != 0
               ? exact
               : ExactNumber(0);
  };
  if (SqlValue::Of(arguments[0]).is_null() ||
      SqlValue::Of(arguments[1]).is_null())
    return;
  const auto a = operand(arguments[0]);
  const auto b = operand(arguments[1]);
  const double x = sqlite3_value_double(arguments[0]);
  const double y = sqlite3_value_double(arguments[1]);
  const bool whole =
      sqlite3_value_numeric_type(arguments[0]) == SQLITE_INTEGER &&
      sqlite3_value_numeric_type(arguments[1]) == SQLITE_INTEGER;
  const bool known = a.has_value() && b.has_value();
  if (kOperator == '+') {
    ReturnExact(context, "decimal_add()", known ? a->Plus(*b) : std::nullopt,
                whole, x + y);
  } else if (kOperator == '-') {
    ReturnExact(context, "decimal_sub()",
                known ? a->Plus(b->Negated()) : std::nullopt, whole, x - y);
  } else {
    ReturnExact(context, "decimal_mul()", known ? a->Times(*b) : std::nullopt,
                whole, x * y);
  }
}

// Kafka Connect stores the digits without the point, as an integer in two's
// complement. In Protobuf, a message holds these bytes and the scale. In JSON,
// only the schema has the scale.
struct ConnectDecimal {
  std::string base64;
  std::string scale;
};

// Returns the number as text, or nothing if it is malformed.
std::optional<std::string> DigitsOf(const ConnectDecimal& decimal, int scale) {
  std::string bytes;
  if (scale < -schema::kDecimalDigitsMax || scale > schema::kDecimalDigitsMax ||
      decimal.base64.size() % 4 != 0 ||
      !absl::Base64Unescape(decimal.base64, &bytes) ||
      bytes.size() > schema::kDecimalBytesMax)
    return std::nullopt;
  std::string quoted;
  schema::AppendDecimal(bytes, 0, &quoted);
  return absl::StrCat(PlainJson(quoted), "e", -scale);
}

std::optional<ConnectDecimal> ReadConnectDecimal(const SqlValue& value) {
  constexpr size_t kTextBytesMax = 4096;
  if (value.bytes.size() > kTextBytesMax) return std::nullopt;
  if (!value.bytes.starts_with('{'))
    return ConnectDecimal{std::string(value.bytes), ""};
  std::string_view base64;
  std::string_view scale;
  const absl::Status read = DecodeFields(
      value.bytes, [&](const std::string& name, std::string_view json) {
        if (name == "value") base64 = json;
        if (name == "scale") scale = json;
      });
  if (!read.ok() || !base64.starts_with('"') || scale.empty())
    return std::nullopt;
  return ConnectDecimal{PlainJson(base64), std::string(scale)};
}

void ConnectDecimalFunction(sqlite3_context* context, int count,
                            sqlite3_value** arguments) {
  auto& checks = *static_cast<ValueChecks*>(sqlite3_user_data(context));
  const SqlValue value = SqlValue::Of(arguments[0]);
  if (value.is_null()) return;
  // With decimal.format=NUMERIC, Connect writes a number.
  if (value.is_number())
    return ReturnExact(context, "connect_decimal()", ExactNumber::Of(value),
                       value.type == SqlValue::Type::kInteger,
                       sqlite3_value_double(arguments[0]));
  std::optional<ConnectDecimal> decimal = ReadConnectDecimal(value);
  if (decimal.has_value() && decimal->scale.empty()) {
    if (count < 2 || sqlite3_value_numeric_type(arguments[1]) != SQLITE_INTEGER)
      return sqlite3_result_error(
          context,
          "base64 does not include the scale; write connect_decimal(COLUMN, "
          "SCALE) with the scale from the schema's connect.parameters",
          -1);
    decimal->scale = SqlValue::Of(arguments[1]).Plain();
  } else if (decimal.has_value() && count == 2 &&
             decimal->scale != SqlValue::Of(arguments[1]).Plain()) {
    checks.Warn(
        "connect_decimal() ignores its second argument for a value that has "
        "another scale; remove that argument");
  }
  int scale = 0;
  double rounded = 0;
  const auto digits =
      decimal.has_value() && absl::SimpleAtoi(decimal->scale, &scale)
          ? DigitsOf(*decimal, scale)
          : std::nullopt;
  if (!digits.has_value() || !absl::SimpleAtod(*digits, &rounded))
    return checks.WarnOfValue(
        "connect_decimal() gives NULL for ", value,
        "it reads base64, or an object with base64 in 'value' and a 'scale'");
  ReturnExact(context, "connect_decimal()", ExactNumber::Parse(*digits),
              /*as_integer=*/scale <= 0, rounded);
}

}  // namespace

int AddDecimalFunctions(sqlite3* handle, ValueChecks* checks) {
  const auto add = [&](const char* name, int arguments, auto function) {
    return sqlite3_create_function(handle, name, arguments,
                                   SQLITE_UTF8 | SQLITE_DETERMINISTIC, checks,
                                   function, nullptr, nullptr);
  };
  for (const int code : {add("decimal_add", 2, ArithmeticFunction<'+'>),
                         add("decimal_sub", 2, ArithmeticFunction<'-'>),
                         add("decimal_mul", 2, ArithmeticFunction<'*'>),
                         add("connect_decimal", 1, ConnectDecimalFunction),
                         add("connect_decimal", 2, ConnectDecimalFunction)}) {
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

}  // namespace barnabas::cli
