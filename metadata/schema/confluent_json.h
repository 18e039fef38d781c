// Converts versions to and from the JSON of Confluent's REST API.
//
// Brokers serve this form, and `schema export` and `schema import` use it too.
#ifndef BARNABAS_METADATA_SCHEMA_CONFLUENT_JSON_H_
#define BARNABAS_METADATA_SCHEMA_CONFLUENT_JSON_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.pb.h"
#include "metadata/schema/json_document.h"

namespace barnabas::schema {

// It leaves out the type of Avro and empty references, as older clients expect.
Json ToConfluentJson(const v1::SchemaVersion& version);

// Only "schema" is required. Errors: INVALID_SCHEMA; UNSUPPORTED_FEATURE for
// the metadata and the rules of a data contract.
absl::StatusOr<v1::SchemaVersion> FromConfluentJson(const Json& json);

// The members of a version that belong to a data contract, and are set.
std::vector<std::string> ContractMembers(const Json& json);

// Whether a value is null, false or empty, or contains only such values.
// Clients send features that they do not use in all these forms.
bool IsUnset(const Json& value);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_CONFLUENT_JSON_H_
