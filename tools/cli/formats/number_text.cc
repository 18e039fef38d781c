#include "tools/cli/formats/number_text.h"

#include <charconv>
#include <cstdint>
#include <system_error>

#include "absl/strings/ascii.h"

namespace barnabas::cli {

Notation NotationOf(std::string_view text) {
  size_t at = 0;
  const auto take = [&](char c) {
    if (at == text.size() || text[at] != c) return false;
    ++at;
    return true;
  };
  const auto take_digits = [&] {
    const size_t begin = at;
    while (at < text.size() && absl::ascii_isdigit(text[at])) ++at;
    return at > begin;
  };
  take('-');
  if (!take('0') && !take_digits()) return Notation::kNone;
  const bool has_point = take('.');
  if (has_point && !take_digits()) return Notation::kNone;
  if (at == text.size())
    return has_point ? Notation::kFraction : Notation::kInteger;
  if (!take('e') && !take('E')) return Notation::kNone;
  const bool has_sign = take('+') || take('-');
  if (!take_digits() || at < text.size()) return Notation::kNone;
  return has_point || has_sign ? Notation::kExponent : Notation::kBareExponent;
}

bool IsNumberText(std::string_view text, Notation notation) {
  if (notation == Notation::kNone || notation == Notation::kBareExponent)
    return false;
  // Each number with so few digits is in range.
  if (notation != Notation::kExponent && text.size() <= 15) return text != "-0";
  const char* const end = text.data() + text.size();
  if (notation != Notation::kInteger) {
    double real = 0;
    return std::from_chars(text.data(), end, real).ec == std::errc();
  }
  constexpr int64_t kExactMax = int64_t{1} << 53;
  int64_t whole = 0;
  return std::from_chars(text.data(), end, whole).ec == std::errc() &&
         whole >= -kExactMax && whole <= kExactMax;
}

}  // namespace barnabas::cli
