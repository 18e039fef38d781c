// AvroSchema: a schema of Apache Avro 1.12, as a graph of types.
//
// In JSON, a union is the plain value of its branch, bytes are base64, and
// decimals and times are text. An invalid default is no error, because
// registries hold many; its field counts as one without a default.
#ifndef BARNABAS_METADATA_SCHEMA_AVRO_SCHEMA_H_
#define BARNABAS_METADATA_SCHEMA_AVRO_SCHEMA_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "metadata/schema/parsed_schema.h"
#include "metadata/schema/value_text.h"

namespace barnabas::schema {

struct AvroType {
  // The primitive kinds come first, and the numbers are in the order in which
  // they can be promoted.
  enum class Kind {
    kNull,
    kBoolean,
    kInt,
    kLong,
    kFloat,
    kDouble,
    kBytes,
    kString,
    kArray,
    kMap,
    kUnion,
    kRecord,
    kEnum,
    kFixed
  };
  struct Field {
    std::string name;
    std::vector<std::string> aliases;
    const AvroType* type = nullptr;
    const nlohmann::json* default_value = nullptr;
  };

  Kind kind = Kind::kNull;
  // The full name, or that of the kind.
  std::string name = {};
  // The object that defines a named type, with full names.
  const nlohmann::json* definition = nullptr;
  // The other names of a named type, as they were written.
  std::vector<std::string> aliases = {};
  // The branches of a union, or the one type in an array or map.
  std::vector<const AvroType*> items = {};
  // For a union: whether a branch is a record with the field names of another
  // one. Its JSON then has the member "@type".
  std::vector<bool> ambiguous = {};
  std::vector<Field> fields = {};
  std::vector<std::string> symbols = {};
  // The position of each field or symbol.
  absl::flat_hash_map<std::string, int> positions = {};
  bool has_default_symbol = false;
  int64_t size = 0;
  // Logical types. A decimal has a precision above 0.
  std::optional<TimeUnit> time = std::nullopt;
  int precision = 0;
  int scale = 0;

  bool named() const { return kind >= Kind::kRecord; }
  std::string_view ShortName() const {
    return std::string_view(name).substr(name.rfind('.') + 1);
  }
};

class AvroSchema final : public SingleValueSchema {
 public:
  static absl::StatusOr<std::unique_ptr<AvroSchema>> Parse(
      const std::string& text, const Imports& imports);
  static absl::StatusOr<std::vector<std::string>> ReferenceNames(
      const std::string& text);

  std::string Canonical() const override;
  Meaning FindMeaning() const override;
  void CompareWithWriter(const ParsedSchema& writer,
                         Comparison& comparison) const override;
  absl::Status Decode(std::string_view payload,
                      std::string* json) const override;
  absl::Status Encode(std::string_view json,
                      std::string* payload) const override;
  std::vector<Column> Columns() const override;

  // Decodes only some fields, if the root is a record. `wanted` has one element
  // for each field. Those that are not null get the JSON of their field.
  absl::Status DecodeFields(std::string_view payload,
                            absl::Span<std::string* const> wanted) const;

  // Prints the schema with the types of its references, and with only the
  // members that Avro's Java library keeps. It fails if the result would be
  // nested too deeply.
  absl::StatusOr<std::string> ResolvedText() const;

  // The fields whose default is not a value of their type.
  std::vector<std::string> InvalidDefaults() const;
  const AvroType& root() const { return *root_; }

 private:
  // The last one is the schema itself, with full names.
  std::vector<std::shared_ptr<nlohmann::json>> documents_;
  std::deque<AvroType> types_;
  const AvroType* root_ = nullptr;
};

// Whether the field has a default that is a value of its type.
bool HasValidDefault(const AvroType::Field& field);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_AVRO_SCHEMA_H_
