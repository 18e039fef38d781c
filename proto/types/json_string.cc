#include "proto/types/json_string.h"

#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace barnabas {

std::string JsonQuoted(std::string_view text, JsonEscapes escapes) {
  const bool is_short = escapes == JsonEscapes::kShort;
  std::string out = "\"";
  for (const char c : text) {
    if (!absl::ascii_iscntrl(c)) {
      if (c == '"' || c == '\\') out.push_back('\\');
      out.push_back(c);
    } else if (is_short && c == '\n') {
      out.append("\\n");
    } else if (is_short && c == '\t') {
      out.append("\\t");
    } else if (is_short && c == '\r') {
      out.append("\\r");
    } else {
      absl::StrAppend(&out, "\\u", absl::Hex(c, absl::kZeroPad4));
    }
  }
  out.push_back('"');
  if (!is_short) {
    absl::StrReplaceAll(
        {{"\u0085", "\\u0085"}, {"\u2028", "\\u2028"}, {"\u2029", "\\u2029"}},
        &out);
  }
  return out;
}

}  // namespace barnabas
