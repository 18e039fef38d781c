#include "tools/cli/sql/date_trunc.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "proto/types/text.h"
#include "tools/cli/sql/sql_syntax.h"

namespace barnabas::cli {
namespace {

std::optional<absl::Time> ParseIsoTime(std::string_view text) {
  constexpr size_t kTimeBytesMax = 48;
  constexpr size_t kDateBytes = 10;
  if (text.size() < kDateBytes || text.size() > kTimeBytesMax || text[4] != '-')
    return std::nullopt;
  std::string format = "%Y-%m-%d";
  if (text.size() > kDateBytes)
    format += text[kDateBytes] == ' ' ? " %H:%M" : "%ET%H:%M";
  if (text.size() > 16 && text[16] == ':') format += ":%E*S";
  if (text.find_first_of("Zz+-", kDateBytes) != text.npos) format += "%Ez";
  absl::Time time;
  if (!absl::ParseTime(format, AsAbsl(text), &time, nullptr))
    return std::nullopt;
  return time;
}

absl::CivilDay MondayOf(absl::CivilDay day) {
  return absl::PrevWeekday(day + 1, absl::Weekday::monday);
}

absl::Time StartOf(DatePart part, absl::Time time) {
  using enum DatePart;
  const absl::CivilDay day = absl::ToCivilDay(time, absl::UTCTimeZone());
  const auto start = [](absl::CivilSecond civil) {
    return absl::FromCivil(civil, absl::UTCTimeZone());
  };
  const auto years = [&](int count) {
    return start(absl::CivilYear(day.year() / count * count));
  };
  const auto floor = [&](absl::Duration unit) {
    return absl::UnixEpoch() + absl::Floor(time - absl::UnixEpoch(), unit);
  };
  switch (part) {
    case kMillennium:
      return years(1000);
    case kCentury:
      return years(100);
    case kDecade:
      return years(10);
    case kIsoYear:
      // A week belongs to the year of its Thursday, and 4 January is in week 1.
      return start(MondayOf(absl::CivilDay((MondayOf(day) + 3).year(), 1, 4)));
    case kYear:
      return years(1);
    case kQuarter:
      return start(absl::CivilMonth(day) - (day.month() - 1) % 3);
    case kMonth:
      return start(absl::CivilMonth(day));
    case kWeek:
      return start(MondayOf(day));
    case kDay:
      return start(day);
    case kHour:
      return floor(absl::Hours(1));
    case kMinute:
      return floor(absl::Minutes(1));
    case kSecond:
      return floor(absl::Seconds(1));
    case kMillisecond:
      return floor(absl::Milliseconds(1));
    case kMicrosecond:
      break;
  }
  return floor(absl::Microseconds(1));
}

}  // namespace

std::optional<DatePart> DatePartNamed(std::string_view name) {
  using enum DatePart;
  constexpr size_t kNameBytesMax = 16;
  constexpr std::pair<DatePart, std::string_view> kNames[] = {
      {kHour, "hour hours hr hrs h"},
      {kDay, "day days d"},
      {kMonth, "month months mon mons"},
      {kWeek, "week weeks w"},
      {kMinute, "minute minutes min mins m"},
      {kYear, "year years yr yrs y"},
      {kQuarter, "quarter quarters"},
      {kSecond, "second seconds sec secs s"},
      {kMillisecond, "millisecond milliseconds msec msecs ms"},
      {kMicrosecond, "microsecond microseconds usec usecs us"},
      {kIsoYear, "isoyear"},
      {kDecade, "decade decades"},
      {kCentury, "century centuries"},
      {kMillennium, "millennium millennia millenniums"}};
  const std::string lower =
      absl::AsciiStrToLower(AsAbsl(name.substr(0, kNameBytesMax)));
  for (const auto& [part, names] : kNames) {
    if (IsOneOf(lower, names)) return part;
  }
  return std::nullopt;
}

std::optional<std::string> TruncateTime(DatePart part, std::string_view text) {
  const std::optional<absl::Time> time = ParseIsoTime(text);
  if (!time.has_value()) return std::nullopt;
  return absl::FormatTime("%E4Y-%m-%d %H:%M:%E*S", StartOf(part, *time),
                          absl::UTCTimeZone());
}

}  // namespace barnabas::cli
