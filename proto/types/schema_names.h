// The names of the registry's values as text, and the limits of a schema.
//
// The command line and Confluent's REST API use the same names.
#ifndef BARNABAS_PROTO_TYPES_SCHEMA_NAMES_H_
#define BARNABAS_PROTO_TYPES_SCHEMA_NAMES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.pb.h"
#include "proto/types/units.h"

namespace barnabas::schema {

inline constexpr size_t kSubjectBytesMax = 255;
inline constexpr int64_t kSchemaBytesMax = kMiB;
// A schema together with all that it refers to.
inline constexpr int64_t kSchemaFilesBytesMax = 4 * kMiB;
inline constexpr int kSchemaImportsMax = 100;
// The beginning of the message of LIMIT_EXCEEDED for the whole registry.
inline constexpr char kRegistryIsFull[] = "the registry is full";
inline constexpr size_t kGuidBytes = 16;

// For example "AVRO", "FULL_TRANSITIVE" and "READONLY".
std::string TextOf(v1::SchemaType type);
std::string TextOf(v1::CompatibilityLevel level);
std::string TextOf(v1::SchemaMode mode);
// These ignore case, and return INVALID_REQUEST with the known names.
absl::StatusOr<v1::SchemaType> TypeNamed(const std::string& name);
absl::StatusOr<v1::CompatibilityLevel> LevelNamed(const std::string& name);
absl::StatusOr<v1::SchemaMode> ModeNamed(const std::string& name);

// Converts between 16 bytes and the text of a UUID (RFC 4122, section 3).
std::string GuidText(std::string_view bytes);
absl::StatusOr<std::string> GuidBytes(const std::string& text);

// Error: INVALID_SUBJECT.
absl::Status CheckSubject(const std::string& subject);
// Checks the size of one file, and the totals with it. Error: LIMIT_EXCEEDED.
absl::Status CheckSchemaSize(size_t bytes, size_t total_bytes, size_t imports);

// One sentence with the field, the earlier version and the remedy.
std::string TextOf(const v1::Incompatibility& found);

}  // namespace barnabas::schema

#endif  // BARNABAS_PROTO_TYPES_SCHEMA_NAMES_H_
