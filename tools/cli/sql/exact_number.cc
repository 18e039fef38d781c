#include "tools/cli/sql/exact_number.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/numeric/int128.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "glog/logging.h"
#include "proto/types/text.h"
#include "tools/cli/formats/number_text.h"

namespace barnabas::cli {
namespace {

constexpr __int128 PowerOfTen(int exponent) {
  return exponent == 0 ? 1 : 10 * PowerOfTen(exponent - 1);
}

constexpr __int128 kExactUnitsEnd = PowerOfTen(37);
constexpr __int128 kDoubleUnitsEnd = PowerOfTen(15);
// A double cannot be larger or smaller than this power of ten.
constexpr int kExactExponentMax = 400;

bool IsBelow(__int128 units, __int128 end) {
  return units < end && units > -end;
}

}  // namespace

std::optional<ExactNumber> ExactNumber::Parse(std::string_view text) {
  constexpr size_t kTextBytesMax = 4096;
  if (text.size() > kTextBytesMax || NotationOf(text) == Notation::kNone)
    return std::nullopt;
  int exponent = 0;
  if (const size_t at = text.find_first_of("eE"); at != text.npos) {
    if (!absl::SimpleAtoi(AsAbsl(text.substr(at + 1)), &exponent) ||
        exponent < -kExactExponentMax || exponent > kExactExponentMax)
      return std::nullopt;
    text = text.substr(0, at);
  }
  const size_t end = text.find_last_not_of("-0.") + 1;
  if (end == 0) return ExactNumber(0);
  __int128 units = 0;
  for (const char digit : text.substr(0, end)) {
    if (digit == '-' || digit == '.') continue;
    units = 10 * units + (digit - '0');
    if (units >= kExactUnitsEnd) return std::nullopt;
  }
  const size_t point = std::min(text.find('.'), text.size());
  const int scale = static_cast<int>(end) - static_cast<int>(point) -
                    (end > point ? 1 : 0) - exponent;
  return ExactNumber(text[0] == '-' ? -units : units, scale);
}

std::optional<ExactNumber> ExactNumber::Of(const SqlValue& value) {
  if (value.type == SqlValue::Type::kInteger) return ExactNumber(value.integer);
  if (value.type != SqlValue::Type::kReal) return Parse(value.bytes);
  // When SQLite reads a number that lies nearly halfway between two doubles, it
  // may choose the wrong one.
  for (const double toward : {value.real, -HUGE_VAL, HUGE_VAL}) {
    const double near = std::nextafter(value.real, toward);
    std::array<char, 32> text;
    const char* const end = std::to_chars(text.begin(), text.end(), near,
                                          std::chars_format::scientific)
                                .ptr;
    const auto shortest = Parse(std::string_view(text.data(), end));
    if (!shortest.has_value() || !IsBelow(shortest->units_, kDoubleUnitsEnd))
      continue;
    if (near == value.real) return shortest;
    long double written = 0;
    std::from_chars(text.data(), end, written);
    if (std::abs(written - value.real) < 0.52L * std::abs(near - value.real))
      return shortest;
  }
  return std::nullopt;
}

bool ExactNumber::TryRescale(int scale) {
  for (; scale_ < scale; ++scale_) {
    units_ *= 10;
    if (!IsBelow(units_, kExactUnitsEnd)) return false;
  }
  return true;
}

ExactNumber ExactNumber::WithoutZeros() const {
  if (units_ == 0) return ExactNumber(0);
  ExactNumber result = *this;
  for (; result.units_ % 10 == 0; --result.scale_) result.units_ /= 10;
  return result;
}

std::optional<ExactNumber> ExactNumber::Plus(ExactNumber other) const {
  ExactNumber sum = *this;
  if (!sum.TryRescale(other.scale_) || !other.TryRescale(sum.scale_))
    return std::nullopt;
  sum.units_ += other.units_;
  if (!IsBelow(sum.units_, kExactUnitsEnd)) return std::nullopt;
  return sum;
}

std::optional<ExactNumber> ExactNumber::Times(const ExactNumber& other) const {
  if (other.units_ != 0 &&
      !IsBelow(units_, kExactUnitsEnd / std::max(other.units_, -other.units_)))
    return std::nullopt;
  return ExactNumber(units_ * other.units_, scale_ + other.scale_);
}

bool ExactNumber::FitsDouble() const {
  // Near the limits of its exponent, a double has fewer digits or overflows.
  constexpr int kScaleMax = 290;
  const ExactNumber number = WithoutZeros();
  return IsBelow(number.units_, kDoubleUnitsEnd) &&
         std::abs(number.scale_) <= kScaleMax;
}

double ExactNumber::ToDouble() const {
  double result = 0;
  CHECK(absl::SimpleAtod(
      absl::StrFormat("%de%d", absl::int128(units_), -scale_), &result))
      << "digits with an exponent are a number";
  return result;
}

std::optional<int64_t> ExactNumber::ToInteger() const {
  ExactNumber whole = WithoutZeros();
  if (whole.scale_ > 0 || !whole.TryRescale(0) || whole.units_ < INT64_MIN ||
      whole.units_ > INT64_MAX)
    return std::nullopt;
  return static_cast<int64_t>(whole.units_);
}

}  // namespace barnabas::cli
