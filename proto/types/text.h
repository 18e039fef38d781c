// Converts between std::string_view and absl::string_view, and checks UTF-8.
//
// Debian builds Abseil with its own string_view type, so calls such as
// absl::StrCat need `AsAbsl(view)`. Interfaces of this project use
// std::string_view. These conversions copy no characters.
//
// A receiver cannot parse a protobuf message whose `string` field is not valid
// UTF-8. Data of clients and logs must therefore pass through ToUtf8 before it
// is stored in such a field.
#ifndef BARNABAS_PROTO_TYPES_TEXT_H_
#define BARNABAS_PROTO_TYPES_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/string_view.h"

namespace barnabas {

inline absl::string_view AsAbsl(std::string_view text) {
  return absl::string_view(text.data(), text.size());
}

inline std::string_view AsStd(absl::string_view text) {
  return std::string_view(text.data(), text.size());
}

// Whether `text` is valid UTF-8 (Unicode 15, table 3-7), without surrogates and
// overlong forms.
bool IsUtf8(std::string_view text);

// Returns `text` with U+FFFD for each invalid sequence.
std::string ToUtf8(std::string_view text);

// Appends a code point as UTF-8.
void AppendUtf8(uint32_t code, std::string* out);

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_TEXT_H_
