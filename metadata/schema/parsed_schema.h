// ParsedSchema: a schema of any type, and the conversion of its values.
//
// One thread at a time may use an object. Sizes and nesting are checked before
// a parser runs.
//
// Errors: INVALID_SCHEMA and LIMIT_EXCEEDED for schemas; INVALID_RECORD for
// values.
#ifndef BARNABAS_METADATA_SCHEMA_PARSED_SCHEMA_H_
#define BARNABAS_METADATA_SCHEMA_PARSED_SCHEMA_H_

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/schemas.pb.h"
#include "metadata/schema/meaning.h"
#include "proto/types/units.h"

namespace barnabas::schema {

inline constexpr int kSchemaLevelsMax = 64;
// A decoded value, as JSON.
inline constexpr size_t kValueBytesMax = 64 * kMiB;
inline constexpr int kValueLevelsMax = 100;

// Each file follows those that it uses itself.
using Imports = std::vector<v1::SchemaImport>;

// A top-level field of the values.
struct Column {
  // A decimal is a string of digits. kMixed has values of several kinds.
  enum class Kind {
    kInteger,
    kReal,
    kDecimal,
    kText,
    kTime,
    kBoolean,
    kNested,
    kMixed
  };
  std::string name;
  Kind kind = Kind::kMixed;
  bool nullable = false;
  // In Protobuf, a second name that the encoder accepts.
  std::string json_name = {};
};

// Converts the values of one type between their stored form and JSON.
class ValueCodec {
 public:
  virtual ~ValueCodec() = default;
  // Both append to their result, which has no meaning after an error.
  virtual absl::Status Decode(std::string_view payload,
                              std::string* json) const = 0;
  virtual absl::Status Encode(std::string_view json,
                              std::string* payload) const = 0;
  // Empty unless the values are objects.
  virtual std::vector<Column> Columns() const = 0;
  // Only Protobuf has these: a full name, and the indexes for a frame.
  virtual std::string MessageName() const { return ""; }
  virtual std::string Indexes() const { return ""; }
};

class Comparison;

class ParsedSchema {
 public:
  virtual ~ParsedSchema() = default;

  // Equal schemas have equal bytes here. Stored fingerprints depend on them.
  virtual std::string Canonical() const = 0;
  virtual Meaning FindMeaning() const { return {Canonical()}; }
  // Reports what this schema cannot read. `writer` has the same type.
  virtual void CompareWithWriter(const ParsedSchema& writer,
                                 Comparison& comparison) const = 0;

  // A codec lives as long as its schema. This function removes the message
  // indexes of Protobuf from the front of `indexes`.
  virtual absl::StatusOr<const ValueCodec*> CodecAt(
      std::string_view* indexes) const = 0;
  // `message` is the name of a Protobuf message, or empty for the first one.
  virtual absl::StatusOr<const ValueCodec*> CodecNamed(
      const std::string& message) const = 0;
};

// The base of the types whose schema describes one kind of value.
class SingleValueSchema : public ParsedSchema, public ValueCodec {
 public:
  absl::StatusOr<const ValueCodec*> CodecAt(std::string_view*) const final {
    return this;
  }
  absl::StatusOr<const ValueCodec*> CodecNamed(
      const std::string& message) const final;
};

absl::StatusOr<std::unique_ptr<ParsedSchema>> Parse(v1::SchemaType type,
                                                    const std::string& text,
                                                    const Imports& imports);

// The names of the references that a text needs, without built-in imports.
absl::StatusOr<std::vector<std::string>> ReferenceNames(
    v1::SchemaType type, const std::string& text);

// For the parsers and codecs.
absl::Status InvalidSchema(const std::string& what,
                           std::string_view hint = "correct the schema");
absl::Status NestedTooDeeply();
absl::Status InvalidValue(const std::string& what);
// Shortens a text of the user for a message.
std::string Excerpt(std::string_view text, size_t bytes_max = 100);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_PARSED_SCHEMA_H_
