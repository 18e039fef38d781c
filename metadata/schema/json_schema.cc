#include "metadata/schema/json_schema.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

constexpr std::pair<const char*, int> kJsonTypeNames[] = {
    {"null", kJsonNull},     {"boolean", kJsonBoolean},
    {"number", kJsonNumber}, {"integer", kJsonInteger},
    {"string", kJsonString}, {"array", kJsonArray},
    {"object", kJsonObject}};

constexpr JsonBound kJsonBounds[] = {
    {"maximum", kJsonNumber, true, false},
    {"minimum", kJsonNumber, false, false},
    {"exclusiveMaximum", kJsonNumber, true, true},
    {"exclusiveMinimum", kJsonNumber, false, true},
    {"maxLength", kJsonString, true, false},
    {"minLength", kJsonString, false, false},
    {"maxItems", kJsonArray, true, false},
    {"minItems", kJsonArray, false, false},
    {"maxProperties", kJsonObject, true, false},
    {"minProperties", kJsonObject, false, false}};

// Each $ref is joined with its base, so a long one would multiply the work.
constexpr size_t kUriBytesMax = 1024;

bool IsAmong(std::string_view word,
             std::initializer_list<std::string_view> words) {
  return std::ranges::count(words, word) > 0;
}

// Whether a keyword says nothing about which values are valid.
bool IsAnnotation(std::string_view keyword) {
  return IsAmong(keyword,
                 {"$anchor", "$comment", "$id", "$schema", "$dynamicAnchor",
                  "$recursiveAnchor", "default", "deprecated", "description",
                  "example", "examples", "id", "javaType", "readOnly", "title",
                  "writeOnly"}) ||
         keyword.starts_with("connect.") || keyword.starts_with("confluent:") ||
         keyword.starts_with("x-");
}

// RFC 3986, section 5.2, without fragments.
std::string JoinUri(const std::string& base, const std::string& relative) {
  if (relative.empty()) return base;
  if (relative.find(':') < relative.find('/')) return relative;
  const size_t host = base.find("//");
  const size_t kept = !relative.starts_with('/')  ? base.rfind('/') + 1
                      : host == std::string::npos ? 0
                                                  : base.find('/', host + 2);
  std::vector<std::string> parts;
  for (const auto part : absl::StrSplit(base.substr(0, kept) + relative, '/')) {
    if (part == ".." && !parts.empty() && parts.back() != "..") {
      parts.pop_back();
    } else if (part != ".") {
      parts.emplace_back(part);
    }
  }
  return absl::StrJoin(parts, "/");
}

// RFC 6901, section 6. Returns null if the document has no such place.
const Json* FollowPointer(const Json* json, const std::string& fragment) {
  std::string pointer;
  for (size_t i = 1; i < fragment.size(); ++i) {
    const bool escaped = fragment[i] == '%' &&
                         absl::ascii_isxdigit(fragment[i + 1]) &&
                         absl::ascii_isxdigit(fragment[i + 2]);
    pointer += escaped ? absl::HexStringToBytes(fragment.substr(i + 1, 2))[0]
                       : fragment[i];
    if (escaped) i += 2;
  }
  for (const auto step : absl::StrSplit(pointer, '/')) {
    size_t index = 0;
    json = json->is_array() && absl::SimpleAtoi(step, &index) &&
                   index < json->size()
               ? &(*json)[index]
               : &Member(*json,
                         absl::StrReplaceAll(step, {{"~1", "/"}, {"~0", "~"}}));
  }
  return json->is_null() ? nullptr : json;
}

class JsonSchemaParser {
 public:
  using Result = absl::StatusOr<const JsonNode*>;

  JsonSchemaParser(std::deque<JsonNode>* nodes,
                   std::deque<JsonKeywords>* keywords)
      : nodes_(*nodes), keywords_(*keywords) {}

  Result ReadDocument(const std::string& name, const Json& json) {
    const std::string& draft = StringOf(Member(json, "$schema"));
    const auto entry =
        places_.insert_or_assign(JoinUri("", name), Place{&json}).first;
    entry->second.scope = {&entry->first,
                           absl::StrContains(draft, "/draft/20")};
    return Read(json, entry->second.scope);
  }

  // With `unknown`, it lists missing documents there instead of refusing them.
  absl::Status ResolveReferences(std::set<std::string>* unknown) {
    // The target of a reference may add further ones.
    for (; !references_.empty(); references_.pop_front()) {
      const auto [node, place] = references_.front();
      const std::pair<std::string, std::string> uri =
          absl::StrSplit(StringOf(*place.json), absl::MaxSplits('#', 1));
      const std::string anchor =
          uri.second.empty() || uri.second[0] == '/' ? "" : "#" + uri.second;
      auto found = places_.find(JoinUri(*place.scope.base, uri.first) + anchor);
      if (found == places_.end())
        found = places_.find(JoinUri("", uri.first) + anchor);
      if (found == places_.end() && unknown != nullptr && !uri.first.empty()) {
        unknown->insert(uri.first);
        continue;
      }
      const Json* target =
          found == places_.end() ? nullptr : found->second.json;
      if (target != nullptr && uri.second.starts_with('/'))
        target = FollowPointer(target, uri.second);
      if (target == nullptr)
        return InvalidSchema(
            absl::StrCat("the $ref ", Shown(*place.json), " was not found"),
            "correct it, or register that file and add a reference; the "
            "registry fetches no URL");
      ASSIGN_OR_RETURN(node->parts.emplace_back(),
                       Read(*target, found->second.scope));
    }
    return absl::OkStatus();
  }

 private:
  using Kind = JsonNode::Kind;
  struct Scope {
    const std::string* base = nullptr;
    // From draft 2019-09 on, the keywords beside a $ref apply too.
    bool siblings_apply = false;
    int level = 0;
  };
  struct Place {
    const Json* json = nullptr;
    Scope scope = {};
  };

  static absl::Status Expect(bool holds, const std::string& keyword,
                             const char* what) {
    return holds ? absl::OkStatus()
                 : InvalidSchema(absl::StrCat("\"", Excerpt(keyword),
                                              "\" must be ", what));
  }

  Result Read(const Json& json, Scope scope) {
    if (json == true || (json.is_object() && json.empty())) return &AnyJson();
    if (const auto known = read_.find(&json); known != read_.end())
      return known->second;
    if (json == false) return NewPlain(0, AnyJson().keywords);
    if (!json.is_object())
      return InvalidSchema(Shown(json) + " is not a schema",
                           "write an object such as {\"type\": \"string\"}");
    if (scope.level++ > kSchemaLevelsMax) return NestedTooDeeply();
    JsonNode& node = nodes_.emplace_back(JsonNode{
        .kind = Kind::kAllOf, .has_default = json.contains("default")});
    read_[&json] = &node;
    const bool only_refers = json.contains("$ref") && !scope.siblings_apply;
    if (!only_refers || scope.level == 1)
      RETURN_IF_ERROR(ReadNames(json, scope));
    JsonKeywords* own = nullptr;
    for (auto each = json.begin(); each != json.end(); ++each) {
      const std::string& keyword = each.key();
      if (keyword == "$ref") {
        RETURN_IF_ERROR(Expect(each->is_string(), keyword, "a string"));
        references_.emplace_back(&node, Place{&*each, scope});
      } else if (keyword == "definitions" || keyword == "$defs") {
        RETURN_IF_ERROR(ReadNamed(keyword, *each, scope).status());
      } else if (only_refers || keyword == "type" || IsAnnotation(keyword)) {
        continue;
      } else if (IsAmong(keyword, {"allOf", "anyOf", "oneOf"})) {
        JsonNode& part =
            nodes_.emplace_back(JsonNode{keyword == "allOf"   ? Kind::kAllOf
                                         : keyword == "anyOf" ? Kind::kAnyOf
                                                              : Kind::kOneOf});
        ASSIGN_OR_RETURN(part.parts, ReadList(keyword, *each, scope));
        if (keyword != "allOf" || !part.parts.empty())
          node.parts.push_back(&part);
      } else {
        if (own == nullptr) own = &keywords_.emplace_back();
        RETURN_IF_ERROR(ReadKeyword(json, keyword, scope, *own));
      }
    }
    if (only_refers || (own == nullptr && !json.contains("type") &&
                        (json.contains("$ref") || !node.parts.empty())))
      return &node;
    ASSIGN_OR_RETURN(const JsonNode* const typed,
                     ReadTypes(Member(json, "type"),
                               own == nullptr ? AnyJson().keywords : own));
    node.parts.insert(node.parts.begin(), typed);
    return &node;
  }

  // Notes the names under which a $ref can find this schema.
  absl::Status ReadNames(const Json& json, Scope& scope) {
    std::pair<std::string, std::string> id = absl::StrSplit(
        StringOf(Member(json, json.contains("$id") ? "$id" : "id")),
        absl::MaxSplits('#', 1));
    if (!id.first.empty()) {
      const auto entry = places_
                             .insert_or_assign(JoinUri(*scope.base, id.first),
                                               Place{&json, scope})
                             .first;
      scope.base = entry->second.scope.base = &entry->first;
    }
    if (id.second.empty()) id.second = StringOf(Member(json, "$anchor"));
    if (!id.second.empty())
      places_[*scope.base + "#" + id.second] = {&json, scope};
    return Expect(scope.base->size() <= kUriBytesMax, "$id",
                  "at most 1,024 bytes long");
  }

  const JsonNode* NewPlain(int types, const JsonKeywords* keywords) {
    return &nodes_.emplace_back(JsonNode{.types = types, .keywords = keywords});
  }

  // A list of types becomes an anyOf, so that both forms can be compared.
  Result ReadTypes(const Json& type, const JsonKeywords* keywords) {
    if (type.is_null()) return NewPlain(kJsonAny, keywords);
    for (const auto& [name, types] : kJsonTypeNames) {
      if (StringOf(type) == name) return NewPlain(types, keywords);
    }
    if (!type.is_array() ||
        !std::all_of(type.begin(), type.end(),
                     [](const Json& each) { return each.is_string(); }))
      return InvalidSchema(
          Shown(type) + " is not a type of JSON Schema",
          "use null, boolean, integer, number, string, array or object");
    JsonNode& node = nodes_.emplace_back(JsonNode{Kind::kAnyOf});
    for (const Json& each : type) {
      ASSIGN_OR_RETURN(node.parts.emplace_back(), ReadTypes(each, keywords));
    }
    return &node;
  }

  absl::StatusOr<std::vector<const JsonNode*>> ReadList(
      const std::string& keyword, const Json& json, Scope scope) {
    RETURN_IF_ERROR(Expect(json.is_array(), keyword, "an array of schemas"));
    std::vector<const JsonNode*> list;
    for (const Json& each : json) {
      ASSIGN_OR_RETURN(list.emplace_back(), Read(each, scope));
    }
    return list;
  }

  absl::StatusOr<JsonKeywords::Named> ReadNamed(const std::string& keyword,
                                                const Json& json, Scope scope) {
    RETURN_IF_ERROR(Expect(json.is_object(), keyword, "an object"));
    JsonKeywords::Named named;
    for (auto each = json.begin(); each != json.end(); ++each) {
      // Only one of the two is a keyword in each draft.
      if (!each->is_object() && IsAmong(keyword, {"definitions", "$defs"}))
        continue;
      const Result node = Read(*each, scope);
      if (CodeOf(node.status()) == ErrorCode::kInvalidSchema)
        return WithContext(node.status(), Excerpt(each.key(), 30));
      ASSIGN_OR_RETURN(named[each.key()], node);
    }
    return named;
  }

  static absl::StatusOr<std::set<std::string>> ReadStrings(
      const std::string& keyword, const Json& json) {
    RETURN_IF_ERROR(Expect(
        json.is_array() &&
            std::all_of(json.begin(), json.end(),
                        [](const Json& each) { return each.is_string(); }),
        keyword, "an array of names"));
    return json.get<std::set<std::string>>();
  }

  // Returns the keyword of 2020-12 with the same effect, or "" if it has none.
  static std::string ModernKeyword(const Json& json,
                                   const std::string& keyword) {
    const bool tuple = Member(json, "items").is_array();
    if (keyword == "items") return tuple ? "prefixItems" : keyword;
    if (keyword == "additionalItems") return tuple ? "items" : "";
    if (!keyword.starts_with("unevaluated")) return keyword;
    for (const char* const other : {"$ref", "allOf", "anyOf", "oneOf", "if",
                                    "contains", "dependentSchemas"}) {
      if (json.contains(other)) return keyword;
    }
    if (keyword == "unevaluatedProperties")
      return json.contains("additionalProperties") ? ""
                                                   : "additionalProperties";
    if (keyword != "unevaluatedItems") return keyword;
    return json.contains(tuple ? "additionalItems" : "items") ? "" : "items";
  }

  absl::Status ReadKeyword(const Json& json, const std::string& written,
                           Scope scope, JsonKeywords& own) {
    const Json& value = Member(json, written);
    const std::string keyword = ModernKeyword(json, written);
    if (IsAmong(keyword, {"items", "additionalProperties", "not", "if", "then",
                          "else", "contains", "propertyNames"})) {
      ASSIGN_OR_RETURN(own.single[keyword], Read(value, scope));
    } else if (keyword == "prefixItems") {
      ASSIGN_OR_RETURN(own.prefix_items, ReadList(written, value, scope));
    } else if (keyword == "properties") {
      ASSIGN_OR_RETURN(own.properties, ReadNamed(keyword, value, scope));
    } else if (keyword == "patternProperties") {
      ASSIGN_OR_RETURN(own.pattern_properties,
                       ReadNamed(keyword, value, scope));
    } else if (keyword == "required") {
      ASSIGN_OR_RETURN(own.required, ReadStrings(keyword, value));
    } else if (IsAmong(keyword, {"dependencies", "dependentRequired",
                                 "dependentSchemas"})) {
      RETURN_IF_ERROR(Expect(value.is_object(), keyword, "an object"));
      for (auto each = value.begin(); each != value.end(); ++each) {
        if (each->is_array()) {
          ASSIGN_OR_RETURN(own.dependent_required[each.key()],
                           ReadStrings(each.key(), *each));
        } else {
          ASSIGN_OR_RETURN(own.dependent_schemas[each.key()],
                           Read(*each, scope));
        }
      }
    } else if (!keyword.empty()) {
      return ReadAssertion(json, keyword, own);
    }
    return absl::OkStatus();
  }

  static absl::Status ReadAssertion(const Json& json,
                                    const std::string& keyword,
                                    JsonKeywords& own) {
    const Json& value = Member(json, keyword);
    if (keyword == "const") {
      own.values.emplace().insert(value);
      return absl::OkStatus();
    }
    if (keyword == "enum") {
      std::set<Json> values(value.begin(), value.end());
      if (own.values.has_value())
        std::erase_if(values, [&](const Json& each) {
          return !own.values->contains(each);
        });
      own.values = std::move(values);
      return Expect(value.is_array(), keyword, "an array");
    }
    for (JsonBound bound : kJsonBounds) {
      if (keyword != bound.keyword) continue;
      // In draft 4, these two keywords are switches for the other two.
      if (bound.exclusive && value.is_boolean()) return absl::OkStatus();
      bound.exclusive |= bound.types == kJsonNumber &&
                         Member(json, bound.upper ? "exclusiveMaximum"
                                                  : "exclusiveMinimum") == true;
      bound.limit = &value;
      own.bounds.push_back(bound);
      return Expect(value.is_number(), keyword, "a number");
    }
    own.plain[keyword] = &value;
    if (keyword == "multipleOf")
      return Expect(value.is_number() && value.get<double>() > 0, keyword,
                    "a number above 0");
    if (IsAmong(keyword, {"minContains", "maxContains"}))
      return Expect(value.is_number(), keyword, "a number");
    return Expect(keyword != "pattern" || value.is_string(), keyword,
                  "a string");
  }

  std::deque<JsonNode>& nodes_;
  std::deque<JsonKeywords>& keywords_;

  // By URI.
  std::map<std::string, Place> places_;
  absl::flat_hash_map<const Json*, const JsonNode*> read_;
  std::deque<std::pair<JsonNode*, Place>> references_;
};

// The plain nodes of which a node is combined. Only columns depend on the
// result, so it may leave out the rest of a very large combination.
std::vector<const JsonNode*> PlainPartsOf(const JsonNode* node) {
  constexpr size_t kPartsMax = 256;
  std::vector<const JsonNode*> all = {node};
  for (size_t i = 0; i < all.size(); ++i) {
    for (const JsonNode* const part :
         absl::MakeSpan(all[i]->parts).subspan(0, kPartsMax - all.size())) {
      if (std::ranges::count(all, part) == 0) all.push_back(part);
    }
  }
  std::erase_if(all,
                [](const JsonNode* each) { return each->keywords == nullptr; });
  return all;
}

Column::Kind JsonColumnKind(const JsonNode* node) {
  int types = 0;
  for (const JsonNode* const part : PlainPartsOf(node))
    types |= part->types & ~kJsonNull;
  switch (types) {
    case kJsonInteger:
      return Column::Kind::kInteger;
    case kJsonNumber:
      return Column::Kind::kReal;
    case kJsonString:
      return Column::Kind::kText;
    case kJsonBoolean:
      return Column::Kind::kBoolean;
    case kJsonArray:
    case kJsonObject:
      return Column::Kind::kNested;
    default:
      return Column::Kind::kMixed;
  }
}

}  // namespace

int JsonTypeOf(const Json& value) {
  if (value.is_number())
    return std::trunc(value.get<double>()) == value.get<double>()
               ? kJsonInteger
               : kJsonFraction;
  if (value.is_structured()) return value.is_array() ? kJsonArray : kJsonObject;
  return value.is_string() ? kJsonString
         : value.is_null() ? kJsonNull
                           : kJsonBoolean;
}

std::string JsonTypesText(int types) {
  for (const auto& [name, bits] : kJsonTypeNames) {
    if (types == bits) return absl::StrCat("the type ", name);
  }
  return types == 0 ? "no value" : "any type";
}

const JsonNode* JsonKeywords::Single(const std::string& keyword) const {
  const auto found = single.find(keyword);
  return found == single.end() ? nullptr : found->second;
}

const Json& JsonKeywords::Plain(const std::string& keyword) const {
  static const Json& none = *new Json();
  const auto found = plain.find(keyword);
  return found == plain.end() ? none : *found->second;
}

const JsonNode& AnyJson() {
  static const JsonNode& node = *new JsonNode{.keywords = new JsonKeywords()};
  return node;
}

absl::StatusOr<std::unique_ptr<JsonSchema>> JsonSchema::Parse(
    const std::string& text, const Imports& imports) {
  auto schema = std::make_unique<JsonSchema>();
  JsonSchemaParser parser(&schema->nodes_, &schema->keywords_);
  const auto add = [&](const std::string& name,
                       const std::string& document) -> absl::Status {
    ASSIGN_OR_RETURN(schema->documents_.emplace_back(),
                     ReadJsonSchemaText(document));
    ASSIGN_OR_RETURN(schema->root_,
                     parser.ReadDocument(name, schema->documents_.back()));
    return parser.ResolveReferences(nullptr);
  };
  for (const v1::SchemaImport& each : imports)
    RETURN_IF_ERROR(
        WithContext(add(each.name(), each.text()), Excerpt(each.name())));
  RETURN_IF_ERROR(add("", text));
  return schema;
}

absl::StatusOr<std::vector<std::string>> JsonSchema::ReferenceNames(
    const std::string& text) {
  ASSIGN_OR_RETURN(const Json json, ReadJsonSchemaText(text));
  JsonSchema schema;
  JsonSchemaParser parser(&schema.nodes_, &schema.keywords_);
  RETURN_IF_ERROR(parser.ReadDocument("", json).status());
  std::set<std::string> names;
  RETURN_IF_ERROR(parser.ResolveReferences(&names));
  return std::vector(names.begin(), names.end());
}

absl::Status JsonSchema::Decode(std::string_view payload,
                                std::string* json) const {
  RETURN_IF_ERROR(
      CheckJsonText(payload, kValueLevelsMax, ErrorCode::kInvalidRecord));
  bool quoted = false;
  for (size_t i = payload.starts_with("\xEF\xBB\xBF") ? 3 : 0;
       i < payload.size(); ++i) {
    if (payload[i] == '"') quoted = !quoted;
    if (payload[i] == '\\') json->push_back(payload[i++]);
    if (quoted || !absl::ascii_isspace(payload[i])) json->push_back(payload[i]);
  }
  return absl::OkStatus();
}

absl::Status JsonSchema::Encode(std::string_view json,
                                std::string* payload) const {
  ASSIGN_OR_RETURN(const Json value, ReadJsonValue(json));
  int64_t steps = 100'000 + 100 * std::ssize(json);
  RETURN_IF_ERROR(
      ValidateJson(*root_, value, patterns_, [&] { return --steps > 0; }));
  payload->append(json);
  return absl::OkStatus();
}

std::vector<Column> JsonSchema::Columns() const {
  std::vector<Column> columns;
  std::set<const JsonKeywords*> seen;
  for (const JsonNode* const part : PlainPartsOf(root_)) {
    if (!seen.insert(part->keywords).second) continue;
    for (const auto& [name, node] : part->keywords->properties)
      columns.push_back(
          {name, JsonColumnKind(node),
           std::ranges::any_of(PlainPartsOf(node), [](const JsonNode* each) {
             return each->types == kJsonNull;
           })});
  }
  return columns;
}

}  // namespace barnabas::schema
