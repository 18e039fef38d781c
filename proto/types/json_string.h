// Writes text as a string of JSON (RFC 8259, section 7).
#ifndef BARNABAS_PROTO_TYPES_JSON_STRING_H_
#define BARNABAS_PROTO_TYPES_JSON_STRING_H_

#include <string>
#include <string_view>

namespace barnabas {

enum class JsonEscapes {
  // Uses \n, \r and \t, and escapes only characters of ASCII.
  kShort,
  // Writes control characters as \uXXXX. It also escapes U+0085, U+2028 and
  // U+2029, at which some readers of logs end a line.
  kLogLine,
};

// Returns `text` in quotes. The result is valid JSON if `text` is UTF-8.
std::string JsonQuoted(std::string_view text,
                       JsonEscapes escapes = JsonEscapes::kShort);

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_JSON_STRING_H_
