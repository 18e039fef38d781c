#include "tools/cli/sql/dialect_checks.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"

namespace barnabas::cli {
namespace {

// Returns the literals that may be the value of an operand.
std::vector<SqlValue> LiteralsIn(const SqlOperand& operand, uint32_t kinds) {
  std::vector<SqlValue> texts;
  for (const ValueWatch* const watch : operand.origins) {
    if (watch->source() == ValueWatch::Source::kLiteral &&
        watch->HasSeen(kinds))
      texts.push_back(SqlValue::Text(watch->name()));
  }
  return texts;
}

absl::StatusOr<bool> GivesNull(Database& database, const std::string& call,
                               const SqlValue& argument) {
  ASSIGN_OR_RETURN(
      const auto rows,
      database.Query(absl::StrCat("SELECT 1 WHERE ", call, " IS NULL"),
                     {argument}));
  return !rows.empty();
}

absl::Status CheckTimeArguments(Database& database, const std::string& function,
                                const std::vector<SqlOperand>& arguments) {
  const size_t time = function == "strftime" ? 1 : 0;
  for (size_t i = 0; i < arguments.size(); ++i) {
    // The watch of a literal explains dates in another notation.
    const uint32_t kinds = i == time
                               ? ValueWatch::kOtherText | ValueWatch::kFormatted
                               : ValueWatch::kAnyText | ValueWatch::kAnyNumber;
    for (const SqlValue& text : LiteralsIn(arguments[i], kinds)) {
      // Each modifier accepts this number, including 'unixepoch'.
      ASSIGN_OR_RETURN(const bool unknown,
                       GivesNull(database,
                                 i < time    ? "strftime(?, 2461000)"
                                 : i == time ? "datetime(?)"
                                             : "datetime(2461000, ?)",
                                 text));
      if (!unknown) continue;
      const bool swapped = i >= time && text.bytes.find('%') != text.bytes.npos;
      database.checks().Warn(absl::StrCat(
          function, "() gives NULL, because SQLite does not know the ",
          i < time    ? "format "
          : i == time ? "time "
                      : "modifier ",
          ExampleText(text), "; ",
          swapped     ? "the format comes first, as in strftime('%H', COLUMN)"
          : i < time  ? "use %Y, %m, %d, %H, %M, %S, %f, %j, %s, %w and %W"
          : i == time ? "write 'now' or a time such as '2026-01-31T12:00:00'"
                      : "use one such as '+7 days' or 'start of month', or use "
                        "date_trunc()"));
    }
  }
  return absl::OkStatus();
}

void CheckFormatArguments(ValueChecks& checks, const std::string& function,
                          const std::vector<SqlOperand>& arguments) {
  static const RE2 kConversion(
      R"((?s)%[-+ #0,!]*(\*?)\d*(?:\.(\*?)\d*)?l{0,2}(.?))");
  for (const SqlValue& format :
       LiteralsIn(arguments[0], ValueWatch::kAnyText)) {
    re2::StringPiece rest(format.bytes.data(), format.bytes.size());
    size_t used = 0;
    bool known = true;
    for (std::string width, precision, type;
         RE2::FindAndConsume(&rest, kConversion, &width, &precision, &type);) {
      known &= absl::StrContains("%cdeEfgGinopqQsuwxXz", type);
      used += width.size() + precision.size() + (type == "%" ? 0 : 1);
    }
    // A statement may choose between formats that need different arguments.
    if (known &&
        (used + 1 >= arguments.size() || arguments[0].origins.size() > 1))
      continue;
    checks.Warn(absl::StrCat(
        function, "() ignores ", known ? "an argument" : "a part of its format",
        " with ", ExampleText(format),
        "; write %s, %d or %.2f for each argument, and %% for a percent sign"));
  }
}

}  // namespace

absl::Status CheckArguments(Database& database, const std::string& function,
                            const std::vector<SqlOperand>& arguments) {
  if (arguments.empty()) return absl::OkStatus();
  if (IsOneOf(function, "date time datetime julianday unixepoch strftime"))
    return CheckTimeArguments(database, function, arguments);
  if (IsOneOf(function, "printf format"))
    CheckFormatArguments(database.checks(), function, arguments);
  if (function != "round" || arguments.size() < 2) return absl::OkStatus();
  // The watch of a column explains its negative values.
  if (std::ranges::any_of(arguments[1].origins, [](const ValueWatch* watch) {
        return watch->source() == ValueWatch::Source::kUnobserved ||
               (watch->source() == ValueWatch::Source::kLiteral &&
                watch->name().starts_with('-'));
      }))
    database.checks().Warn(kNegativeDigitsWarning);
  return absl::OkStatus();
}

void CheckCastType(ValueChecks& checks, const std::string& type) {
  const std::string name = type.substr(0, type.find(' '));
  const std::string cast = "CAST AS " + absl::AsciiStrToUpper(name);
  if (IsOneOf(name, "decimal dec") ||
      (name == "numeric" && absl::StrContains(type, '(')))
    checks.Warn(cast +
                " ignores its digits, and leaves an integer an integer, whose "
                "division drops the remainder; use CAST AS REAL, and round()");
  if (IsOneOf(name,
              "bool boolean date datetime time timestamp timestamptz "
              "interval json string uuid"))
    checks.Warn(cast +
                " gives a number, because SQLite lacks that type; use CAST AS "
                "TEXT, date(), datetime(), json() or COLUMN != 0");
}

}  // namespace barnabas::cli
