#include "proto/types/unit_parser.h"

#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "proto/types/text.h"

namespace barnabas {
namespace {

static_assert(std::numeric_limits<long double>::digits >= 64,
              "a long double must represent every int64_t exactly");

constexpr std::pair<std::string_view, long double> kSizeUnits[] = {
    {"", 1},        {"k", 1e3},     {"m", 1e6},     {"g", 1e9},    {"t", 1e12},
    {"ki", 0x1p10}, {"mi", 0x1p20}, {"gi", 0x1p30}, {"ti", 0x1p40}};

constexpr std::pair<std::string_view, absl::Duration> kDurationUnits[] = {
    {"us", absl::Microseconds(1)}, {"ms", absl::Milliseconds(1)},
    {"s", absl::Seconds(1)},       {"m", absl::Minutes(1)},
    {"h", absl::Hours(1)},         {"d", absl::Hours(24)}};

struct NumberWithUnit {
  long double number = 0;
  std::string_view unit;
};

std::optional<NumberWithUnit> SplitUnit(std::string_view text) {
  const std::string_view digits =
      text.substr(0, text.find_first_not_of("-.0123456789"));
  if (digits.empty()) return std::nullopt;
  const char* const end = digits.data() + digits.size();
  long double number = 0;
  const auto [stop, error] = std::from_chars(digits.data(), end, number);
  if (error != std::errc() || stop != end) return std::nullopt;
  // Rounding could give -1, which means "no limit" in settings.
  if (number < 0 && number != std::trunc(number)) return std::nullopt;
  return NumberWithUnit{number, text.substr(digits.size())};
}

bool FitsInt64(long double number) {
  return number >= -0x1p63L && number < 0x1p63L;
}

}  // namespace

std::optional<int64_t> SizeFromText(std::string_view text) {
  const std::optional<NumberWithUnit> parts = SplitUnit(text);
  if (!parts.has_value()) return std::nullopt;
  std::string unit = absl::AsciiStrToLower(AsAbsl(parts->unit));
  if (unit.ends_with('b')) unit.pop_back();
  for (const auto& [name, factor] : kSizeUnits) {
    if (name != unit) continue;
    const long double bytes = std::round(parts->number * factor);
    if (FitsInt64(bytes)) return static_cast<int64_t>(bytes);
  }
  return std::nullopt;
}

std::optional<absl::Duration> DurationFromText(std::string_view text,
                                               std::string_view default_unit) {
  const std::optional<NumberWithUnit> parts = SplitUnit(text);
  if (!parts.has_value()) return std::nullopt;
  for (const auto& [name, length] : kDurationUnits) {
    if (name != (parts->unit.empty() ? default_unit : parts->unit)) continue;
    const long double whole = std::trunc(parts->number);
    if (!FitsInt64(whole))
      return whole < 0 ? -absl::InfiniteDuration() : absl::InfiniteDuration();
    return length * static_cast<int64_t>(whole) +
           length * static_cast<double>(parts->number - whole);
  }
  return std::nullopt;
}

}  // namespace barnabas
