#include "metadata/config/start_rule.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "proto/types/text.h"

namespace barnabas::config {
namespace {

// Removes a number and `letter` from the beginning of `text`, if it has both.
absl::Duration TakeDurationPart(absl::string_view& text, char letter,
                                absl::Duration unit) {
  const size_t digits = text.find_first_not_of("0123456789.");
  double number = 0;
  if (digits == text.npos || text[digits] != letter ||
      !absl::SimpleAtod(text.substr(0, digits), &number))
    return absl::ZeroDuration();
  text.remove_prefix(digits + 1);
  return number * unit;
}

}  // namespace

std::optional<StartRule> ParseStartRule(std::string_view text) {
  if (text == "earliest") return StartRule{StartRule::Kind::kEarliest};
  if (text == "latest") return StartRule{StartRule::Kind::kLatest};
  absl::string_view rest = AsAbsl(text);
  if (!absl::ConsumePrefix(&rest, "by_duration:")) return std::nullopt;
  const std::string upper = absl::AsciiStrToUpper(rest);
  rest = upper;
  if (!absl::ConsumePrefix(&rest, "P") || rest.empty() || rest.back() == 'T')
    return std::nullopt;
  absl::Duration age = TakeDurationPart(rest, 'D', absl::Hours(24));
  if (absl::ConsumePrefix(&rest, "T")) {
    age += TakeDurationPart(rest, 'H', absl::Hours(1));
    age += TakeDurationPart(rest, 'M', absl::Minutes(1));
    age += TakeDurationPart(rest, 'S', absl::Seconds(1));
  }
  if (!rest.empty()) return std::nullopt;
  return StartRule{StartRule::Kind::kByDuration,
                   absl::ToInt64Milliseconds(age)};
}

}  // namespace barnabas::config
