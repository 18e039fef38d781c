// Reads JSON without building a Tree, which needs 40 times the size of its
// text. Commands use this for the files of users.
//
// A value is a view of its text, as it was typed. CheckJson returns
// INVALID_REQUEST for invalid JSON and for nesting beyond 100 levels. The other
// functions take only what CheckJson or ForEachJsonItem has returned.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_JSON_READER_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_JSON_READER_H_

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

// Returns the value in `text`, without the white space around it.
absl::StatusOr<std::string_view> CheckJson(std::string_view text);

Tree::Kind KindOfJson(std::string_view value);

// Calls `take` for each field of an object, or with an empty name for each item
// of a list. It stops at the first error.
absl::Status ForEachJsonItem(
    std::string_view value,
    absl::FunctionRef<absl::Status(const std::string& name,
                                   std::string_view item)>
        take);

// Returns the content of a string, and any other value as it was typed.
std::string PlainJson(std::string_view value);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_JSON_READER_H_
