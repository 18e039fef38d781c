// Reads JSON with nlohmann-json, without exceptions and with bounded nesting.
//
// Objects are sorted by name. The variant that keeps the order of a text needs
// quadratic time for a large object.
#ifndef BARNABAS_METADATA_SCHEMA_JSON_DOCUMENT_H_
#define BARNABAS_METADATA_SCHEMA_JSON_DOCUMENT_H_

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/error_code.h"

namespace barnabas::schema {

using Json = nlohmann::json;

// Returns `code` with the line and column for invalid JSON, and LIMIT_EXCEEDED
// for more than `levels_max` open brackets.
absl::Status CheckJsonText(std::string_view text, int levels_max,
                           ErrorCode code);
absl::StatusOr<Json> ReadJson(std::string_view text, int levels_max,
                              ErrorCode code);
// The same with the limits and errors of a schema, and of a value.
absl::StatusOr<Json> ReadJsonSchemaText(std::string_view text);
absl::StatusOr<Json> ReadJsonValue(std::string_view text);

// Replaces // and /* */ comments with spaces, so that lines and columns stay.
// Avro's Java library permits them. An unfinished comment is left as it is.
std::string WithoutComments(std::string text);

// Returns a null value if `object` is no object or lacks the member.
const Json& Member(const Json& object, const std::string& name);
// Returns an empty text if `value` is no string.
const std::string& StringOf(const Json& value);
// A short text for messages. It does not show what objects and arrays contain.
std::string Shown(const Json& value);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_JSON_DOCUMENT_H_
