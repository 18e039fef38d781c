#include "metadata/config/quantity.h"

#include <charconv>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "proto/types/unit_parser.h"

namespace barnabas::config {
namespace {

bool HasUnit(std::string_view text) {
  return !text.empty() && absl::ascii_isalpha(text.back());
}

}  // namespace

std::optional<double> ParseRatio(std::string_view text) {
  double value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  // The parser accepts "nan" and "inf", which are not valid ratios.
  if (error != std::errc() || stop != end || !(value - value == 0)) {
    return std::nullopt;
  }
  return value;
}

std::optional<int64_t> ParseInteger(std::string_view text) {
  int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

std::optional<int64_t> ParseMilliseconds(std::string_view text) {
  if (!HasUnit(text)) return ParseInteger(text);
  const std::optional<absl::Duration> duration = DurationFromText(text, "ms");
  if (!duration.has_value()) return std::nullopt;
  const int64_t milliseconds = absl::ToInt64Milliseconds(*duration);
  // The conversion truncates fractions and saturates.
  if (absl::Milliseconds(milliseconds) != *duration) return std::nullopt;
  return milliseconds;
}

std::optional<int64_t> ParseBytes(std::string_view text) {
  return HasUnit(text) ? SizeFromText(text) : ParseInteger(text);
}

}  // namespace barnabas::config
