// Compiles the RE2 expressions with which clients select topics.
//
// The time and memory for compiling an expression, and for matching it with one
// name, are bounded. The result matches ASCII names only, and is thread-safe.
#ifndef BARNABAS_PROTO_TYPES_NAME_REGEX_H_
#define BARNABAS_PROTO_TYPES_NAME_REGEX_H_

#include <re2/re2.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "proto/types/error_code.h"

namespace barnabas {

// Fails with `refusal` if the pattern is invalid or too complex. The caller
// limits its length.
absl::StatusOr<std::shared_ptr<const RE2>> CompileNameRegex(
    const std::string& pattern, ErrorCode refusal);

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_NAME_REGEX_H_
