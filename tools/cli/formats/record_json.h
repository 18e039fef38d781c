// Converts records to and from JSON objects. `consume -f json` prints one per
// line, and `produce -f json` reads them.
//
//   {"topic":"orders","partition":4,"offset":"17",
//    "timestampMs":"1714564800123","leaderEpoch":2,"key":"alice","value":null,
//    "headers":[{"name":"source","value":"web"}]}
//
// Texts that are not UTF-8 are written as {"base64":"..."}. Parsing a printed
// object therefore returns the same key, value, headers and timestamp, also if
// they are absent.
//
// The functions are pure. ParseRecordJson returns INVALID_RECORD for invalid
// input.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_RECORD_JSON_H_
#define BARNABAS_TOOLS_CLI_FORMATS_RECORD_JSON_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/cli/formats/record_format.h"

namespace barnabas::cli {

// Appends the object and a line feed. `meta_only` leaves out key, value and
// headers.
void AppendRecordJson(const FormatRecord& record, bool meta_only,
                      std::string* out);

// Returns key, value, headers and timestamp of one object. "value" is required
// but may be null; other fields may be missing. Topic, partition, offset and
// leader epoch are ignored, because the caller decides where the record is
// sent. A key or value that is not a string is taken as it was typed.
// `has_offset` is set if the object has an offset, as those of `consume` do.
absl::StatusOr<FormatRecord> ParseRecordJson(std::string_view text,
                                             bool* has_offset = nullptr);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_RECORD_JSON_H_
