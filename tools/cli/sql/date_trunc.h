// Computes date_trunc(), which sets the smaller parts of a time to their first
// values.
#ifndef BARNABAS_TOOLS_CLI_SQL_DATE_TRUNC_H_
#define BARNABAS_TOOLS_CLI_SQL_DATE_TRUNC_H_

#include <optional>
#include <string>
#include <string_view>

namespace barnabas::cli {

enum class DatePart {
  kMillennium,
  kCentury,
  kDecade,
  kIsoYear,
  kYear,
  kQuarter,
  kMonth,
  kWeek,
  kDay,
  kHour,
  kMinute,
  kSecond,
  kMillisecond,
  kMicrosecond,
};

// Accepts DuckDB's names and abbreviations in any letter case.
std::optional<DatePart> DatePartNamed(std::string_view name);

// Reads a date or a time of ISO 8601, and returns a time in UTC as SQLite's
// datetime() writes it. It returns nothing for other text.
std::optional<std::string> TruncateTime(DatePart part, std::string_view text);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_DATE_TRUNC_H_
