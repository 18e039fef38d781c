// JsonSchema: a JSON Schema of the drafts 4 to 2020-12, as a graph of nodes.
//
// The parser gives the drafts one form, so the validator and the rules of
// compatibility know only the keywords of 2020-12. A $ref names a part of the
// schema or of a reference; no address is ever fetched.
#ifndef BARNABAS_METADATA_SCHEMA_JSON_SCHEMA_H_
#define BARNABAS_METADATA_SCHEMA_JSON_SCHEMA_H_

#include <re2/re2.h>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "metadata/schema/json_document.h"
#include "metadata/schema/parsed_schema.h"

namespace barnabas::schema {

struct JsonNode;

// Each is a bit. kFraction is a number that is no integer.
enum JsonType {
  kJsonNull = 1,
  kJsonBoolean = 2,
  kJsonInteger = 4,
  kJsonFraction = 8,
  kJsonString = 16,
  kJsonArray = 32,
  kJsonObject = 64
};
inline constexpr int kJsonNumber = kJsonInteger | kJsonFraction;
inline constexpr int kJsonAny = 127;
int JsonTypeOf(const Json& value);
std::string JsonTypesText(int types);

// A keyword that limits a number, or the size of a value.
struct JsonBound {
  const char* keyword;
  int types;
  bool upper;
  bool exclusive;
  const Json* limit = nullptr;

  bool Permits(long double measure) const {
    const auto bound = limit->get<long double>();
    return measure == bound ? !exclusive : (measure < bound) == upper;
  }
};

// The keywords of a schema, without its types and its combinations.
struct JsonKeywords {
  using Named = std::map<std::string, const JsonNode*>;

  std::optional<std::set<Json>> values;
  std::vector<JsonBound> bounds;
  // "pattern", "format", "multipleOf", "uniqueItems" and the like, and the
  // unknown keywords.
  std::map<std::string, const Json*> plain;
  // The keywords whose value is one schema, such as "items" and "not".
  Named single;
  Named properties;
  Named pattern_properties;
  Named dependent_schemas;
  std::vector<const JsonNode*> prefix_items;
  std::set<std::string> required;
  std::map<std::string, std::set<std::string>> dependent_required;

  // These return null or a null value for a keyword that is absent.
  const JsonNode* Single(const std::string& keyword) const;
  const Json& Plain(const std::string& keyword) const;
  const JsonNode* ItemAt(size_t index) const {
    return index < prefix_items.size() ? prefix_items[index] : Single("items");
  }
};

struct JsonNode {
  enum class Kind { kPlain, kAllOf, kAnyOf, kOneOf };
  Kind kind = Kind::kPlain;
  std::vector<const JsonNode*> parts = {};
  // For kPlain. Without any type, the node is the schema `false`.
  int types = kJsonAny;
  const JsonKeywords* keywords = nullptr;
  bool has_default = false;
};

// The schema `true`.
const JsonNode& AnyJson();

// Compiles patterns when they are needed. RE2 takes linear time, and therefore
// has no lookahead and no backreferences.
class JsonPatterns {
 public:
  absl::StatusOr<bool> Matches(const std::string& pattern,
                               const std::string& text);
  // The schemas that apply to a property. It is empty if any value is valid.
  absl::StatusOr<std::vector<const JsonNode*>> SchemasOf(
      const JsonKeywords& object, const std::string& name);

 private:
  std::map<std::string, std::unique_ptr<RE2>> compiled_;
};

// Returns INVALID_RECORD for an invalid value, and UNSUPPORTED_FEATURE if it
// cannot decide. `continues` is called for each step.
absl::Status ValidateJson(const JsonNode& node, const Json& value,
                          JsonPatterns& patterns,
                          absl::FunctionRef<bool()> continues);
bool IsMultipleOf(const Json& value, const Json& divisor);

class JsonSchema final : public SingleValueSchema {
 public:
  static absl::StatusOr<std::unique_ptr<JsonSchema>> Parse(
      const std::string& text, const Imports& imports);
  static absl::StatusOr<std::vector<std::string>> ReferenceNames(
      const std::string& text);

  std::string Canonical() const override { return documents_.back().dump(); }
  void CompareWithWriter(const ParsedSchema& writer,
                         Comparison& comparison) const override;
  // It checks only the syntax, and removes the white space.
  absl::Status Decode(std::string_view payload,
                      std::string* json) const override;
  absl::Status Encode(std::string_view json,
                      std::string* payload) const override;
  std::vector<Column> Columns() const override;

 private:
  // The last one is the schema itself.
  std::deque<Json> documents_;
  std::deque<JsonNode> nodes_;
  std::deque<JsonKeywords> keywords_;
  const JsonNode* root_ = nullptr;
  mutable JsonPatterns patterns_;
};

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_JSON_SCHEMA_H_
