#include "tools/cli/formats/number_text.h"

#include <charconv>
#include <cstdint>
#include <system_error>

#include "re2/re2.h"

namespace barnabas::cli {

bool IsNumberText(std::string_view text) {
  static const RE2 kForm(
      R"(-?(?:0|[1-9]\d*)(?:\.\d+(?:[eE][+-]?\d+)?|[eE][+-]\d+)?)");
  if (!RE2::FullMatch(text, kForm)) return false;
  const char* const end = text.data() + text.size();
  if (text.find_first_of(".eE") != std::string_view::npos) {
    double real = 0;
    return std::from_chars(text.data(), end, real).ec == std::errc();
  }
  constexpr int64_t kExactMax = int64_t{1} << 53;
  int64_t whole = 0;
  return std::from_chars(text.data(), end, whole).ec == std::errc() &&
         whole >= -kExactMax && whole <= kExactMax && text != "-0";
}

}  // namespace barnabas::cli
