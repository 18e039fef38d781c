// Converts single fields of records to and from text.
//
// These are hex, base64, JSON and plain forms of bytes, headers and times.
// INVALID_RECORD if a text is malformed.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_FIELD_TEXT_H_
#define BARNABAS_TOOLS_CLI_FORMATS_FIELD_TEXT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

// The most headers of a record in the input. Each needs 100 bytes of memory.
inline constexpr size_t kInputHeadersMax = 100'000;

// The hint for input that is not UTF-8.
inline constexpr char kEncodingHint[] =
    "name the encoding of the input, such as --encoding windows-1252";

using HeaderList =
    std::vector<std::pair<std::string, std::optional<std::string>>>;

// Converts bytes to JSON: a string if they are UTF-8, otherwise {"base64":
// ...}; null if absent.
Tree BytesTree(const std::optional<std::string>& bytes);
// The reverse, for a checked value (json_reader.h). Any other object, a list, a
// number and a boolean stand for their own text, as it was typed.
absl::StatusOr<std::optional<std::string>> BytesOfJson(std::string_view value);

std::string HexText(std::string_view bytes);
absl::StatusOr<std::string> HexBytes(std::string_view text);
absl::StatusOr<std::string> Base64Bytes(std::string_view text);

std::string HeadersText(const HeaderList& headers);
absl::StatusOr<HeaderList> HeadersOf(std::string_view text);
Tree HeadersTree(const HeaderList& headers);
absl::StatusOr<HeaderList> HeadersOfJson(std::string_view value);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_FIELD_TEXT_H_
