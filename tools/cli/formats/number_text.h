// Decides which texts are numbers, for `produce --typed` and for SQL.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_NUMBER_TEXT_H_
#define BARNABAS_TOOLS_CLI_FORMATS_NUMBER_TEXT_H_

#include <string_view>

namespace barnabas::cli {

// How a number of JSON is written (RFC 8259, section 6). With kBareExponent, it
// has neither a point nor a sign in the exponent, as in "12E3".
enum class Notation { kNone, kInteger, kFraction, kExponent, kBareExponent };
Notation NotationOf(std::string_view text);

// Whether `text` is a number of JSON that is unlikely to be a code or an id.
// "1.10" and "1e-05" are numbers. "007", "12E3" and whole numbers beyond 2^53,
// which a double would round, are not.
bool IsNumberText(std::string_view text, Notation notation);
inline bool IsNumberText(std::string_view text) {
  return IsNumberText(text, NotationOf(text));
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_NUMBER_TEXT_H_
