#include "metadata/schema/avro_schema.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/hash/hash.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/json_document.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::schema {
namespace {

constexpr std::array<const char*, 14> kAvroKindNames = {
    "null",   "boolean", "int", "long",  "float",  "double", "bytes",
    "string", "array",   "map", "union", "record", "enum",   "fixed"};
// Each type copies its namespace, so a long one would multiply the memory.
constexpr size_t kAvroNameBytesMax = 512;

// Java permits letters beyond ASCII.
absl::Status CheckAvroName(std::string_view name, const std::string& what) {
  const auto is_letter = [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || (c & 0x80) != 0;
  };
  if (!name.empty() && name.size() <= kAvroNameBytesMax &&
      !absl::ascii_isdigit(name[0]) && std::ranges::all_of(name, is_letter))
    return absl::OkStatus();
  return InvalidSchema(
      name.empty()
          ? what + " has no name"
          : absl::StrCat(what, " has the invalid name \"", Excerpt(name), "\""),
      "a name has up to 512 letters, digits and _, and does not begin with a "
      "digit");
}

std::string FullAvroName(const std::string& name, const std::string& space) {
  if (name.starts_with('.')) return name.substr(1);
  return space.empty() || absl::StrContains(name, '.') ? name
                                                       : space + "." + name;
}

absl::StatusOr<std::vector<std::string>> AvroStrings(const Json& owner,
                                                     const char* name) {
  const Json& list = Member(owner, name);
  if (list.is_null()) return std::vector<std::string>();
  if (list.is_array() &&
      std::all_of(list.begin(), list.end(),
                  [](const Json& each) { return each.is_string(); }))
    return list.get<std::vector<std::string>>();
  return InvalidSchema(absl::StrCat("\"", name, "\" of ",
                                    Shown(Member(owner, "name")),
                                    " is not an array of strings"));
}

// The specification says to ignore a logical type that is unknown or invalid.
void ReadLogicalType(const Json& json, AvroType& type) {
  using enum AvroType::Kind;
  using Time = TimeUnit::Kind;
  const std::string& name = StringOf(Member(json, "logicalType"));
  if (name.empty()) return;
  if (type.kind == kInt && name == "date") type.time = {Time::kDate};
  if (type.kind == kInt && name == "time-millis") type.time = {Time::kTime, 3};
  if (type.kind == kLong && name == "time-micros") type.time = {Time::kTime, 6};
  for (const auto& [unit, digits] :
       {std::pair("millis", 3), {"micros", 6}, {"nanos", 9}}) {
    if (type.kind != kLong) break;
    if (name == absl::StrCat("timestamp-", unit))
      type.time = {Time::kTimestamp, digits};
    if (name == absl::StrCat("local-timestamp-", unit))
      type.time = {Time::kLocalTimestamp, digits};
  }
  const Json& precision = Member(json, "precision");
  const Json scale = json.contains("scale") ? Member(json, "scale") : Json(0U);
  if (name == "decimal" && (type.kind == kBytes || type.kind == kFixed) &&
      type.size <= kDecimalBytesMax && precision.is_number_unsigned() &&
      scale.is_number_unsigned() &&
      precision.get<uint64_t>() <= kDecimalDigitsMax && scale <= precision) {
    type.precision = precision.get<int>();
    type.scale = scale.get<int>();
  }
}

// Builds the types, and gives the document its canonical form.
class AvroParser {
 public:
  using Result = absl::StatusOr<const AvroType*>;
  using Kind = AvroType::Kind;

  // With `unknown`, it lists undefined names there instead of refusing them.
  AvroParser(std::deque<AvroType>* types, std::vector<std::string>* unknown)
      : types_(*types), unknown_(unknown) {
    for (int i = 0; i <= static_cast<int>(Kind::kString); ++i)
      names_[kAvroKindNames[i]] = &New(static_cast<Kind>(i));
  }

  Result ReadDocument(Json& json) {
    // A document may repeat the types of its references.
    defined_.clear();
    return Read(json, "", 0);
  }

 private:
  AvroType& New(Kind kind) {
    return types_.emplace_back(
        AvroType{kind, kAvroKindNames[static_cast<int>(kind)]});
  }

  absl::Status Invalid(const std::string& what,
                       const char* hint = "correct the schema") const {
    return InvalidSchema(
        field_.empty() ? what : absl::StrCat("field ", field_, ": ", what),
        hint);
  }

  Result Read(Json& json, const std::string& space, int level) {
    if (json.is_string()) return ReadName(json, space);
    if (json.is_array()) return ReadUnion(json, space, level);
    const std::string kind = StringOf(Member(json, "type"));
    if (kind.empty() ||
        (kind == "object" && !names_.contains(FullAvroName(kind, space)))) {
      return Invalid(
          Shown(json) + " is not a type of Avro",
          "a type is a name, an array of types, or an object with a name in "
          "\"type\"; a JSON Schema needs the schema type JSON");
    }
    const bool is_record = kind == "record" || kind == "error";
    const bool is_collection = kind == "array" || kind == "map";
    if ((is_record || is_collection) && ++level > kSchemaLevelsMax)
      return NestedTooDeeply();
    if (is_record) return ReadRecord(json, space, level);
    if (kind == "enum") return ReadEnum(json, space);
    if (kind == "fixed") return ReadFixed(json, space);
    if (is_collection) {
      const char* const member = kind == "map" ? "values" : "items";
      if (!json.contains(member))
        return Invalid(absl::StrCat("the ", kind, " has no \"", member, "\""));
      AvroType& type = New(kind == "map" ? Kind::kMap : Kind::kArray);
      ASSIGN_OR_RETURN(type.items.emplace_back(),
                       Read(json[member], space, level));
      return &type;
    }
    ASSIGN_OR_RETURN(const AvroType* const plain,
                     ReadName(json["type"], space));
    if (json.size() == 1) json = plain->name;
    if (plain->named() || !json.contains("logicalType")) return plain;
    AvroType& type = New(plain->kind);
    ReadLogicalType(json, type);
    return &type;
  }

  Result ReadName(Json& json, const std::string& space) {
    const std::string full = FullAvroName(StringOf(json), space);
    auto found = names_.find(StringOf(json));
    if (found == names_.end() ||
        (found->second->named() && names_.contains(full)))
      found = names_.find(full);
    if (found != names_.end()) {
      json = found->first;
      return found->second;
    }
    if (unknown_ == nullptr)
      return Invalid(absl::StrCat("the type ", Shown(json), " is not defined"),
                     "correct the name, define the type before its first use, "
                     "or add a reference");
    AvroType& type = New(Kind::kRecord);
    type.name = unknown_->emplace_back(full);
    return names_[full] = &type;
  }

  Result ReadUnion(Json& json, const std::string& space, int level) {
    AvroType& type = New(Kind::kUnion);
    std::set<std::pair<Kind, std::string_view>> seen;
    for (Json& each : json) {
      if (each.is_array()) return Invalid("a union contains another union");
      ASSIGN_OR_RETURN(const AvroType* const branch, Read(each, space, level));
      if (!seen.emplace(branch->kind, branch->name).second)
        return Invalid("a union has two branches of the type " + branch->name);
      type.items.push_back(branch);
    }
    return &type;
  }

  absl::StatusOr<AvroType*> Define(Kind kind, Json& json,
                                   const std::string& space) {
    AvroType& type = New(kind);
    const Json& own_space = Member(json, "namespace");
    const std::string what =
        "a type " +
        std::exchange(
            type.name,
            FullAvroName(StringOf(Member(json, "name")),
                         own_space.is_string() ? StringOf(own_space) : space));
    RETURN_IF_ERROR(CheckAvroName(
        type.name.size() > kAvroNameBytesMax ? type.name : type.ShortName(),
        what));
    const AvroType* const earlier = std::exchange(names_[type.name], &type);
    if (!defined_.insert(type.name).second ||
        (earlier != nullptr && !earlier->named()))
      return Invalid(absl::StrCat("the type ", type.name, " is defined twice"),
                     "write only its name the second time");
    ASSIGN_OR_RETURN(type.aliases, AvroStrings(json, "aliases"));
    json.erase("namespace");
    json["name"] = type.name;
    type.definition = &json;
    return &type;
  }

  Result ReadRecord(Json& json, const std::string& space, int level) {
    ASSIGN_OR_RETURN(AvroType* const type, Define(Kind::kRecord, json, space));
    if (!Member(json, "fields").is_array())
      return Invalid(
          absl::StrCat("the record ", type->name, " has no array \"fields\""));
    const size_t dot = type->name.rfind('.');
    const std::string inner =
        type->name.substr(0, dot == std::string::npos ? 0 : dot);
    const std::string outer_field = field_;
    for (Json& each : json["fields"]) {
      AvroType::Field field;
      field.name = StringOf(Member(each, "name"));
      RETURN_IF_ERROR(CheckAvroName(field.name, "a field of " + type->name));
      field_ = absl::StrCat(AsAbsl(type->ShortName()), ".", field.name);
      if (!type->positions.emplace(field.name, type->fields.size()).second)
        return Invalid("the record has two fields with this name");
      if (!each.contains("type")) return Invalid("it has no \"type\"");
      ASSIGN_OR_RETURN(field.type, Read(each["type"], inner, level));
      ASSIGN_OR_RETURN(field.aliases, AvroStrings(each, "aliases"));
      if (each.contains("default")) field.default_value = &each["default"];
      // Libraries write these in different ways.
      if (Member(each, "order") == "ascending") each.erase("order");
      if ((field.type->kind == Kind::kFloat ||
           field.type->kind == Kind::kDouble) &&
          Member(each, "default").is_number())
        each["default"] = each["default"].get<double>();
      type->fields.push_back(std::move(field));
    }
    field_ = outer_field;
    return type;
  }

  Result ReadEnum(Json& json, const std::string& space) {
    ASSIGN_OR_RETURN(AvroType* const type, Define(Kind::kEnum, json, space));
    const std::string what = "the enum " + type->name;
    if (Member(json, "symbols").is_null())
      return Invalid(what + " has no \"symbols\"");
    ASSIGN_OR_RETURN(type->symbols, AvroStrings(json, "symbols"));
    for (const std::string& symbol : type->symbols) {
      RETURN_IF_ERROR(CheckAvroName(symbol, "a symbol of " + type->name));
      if (!type->positions.emplace(symbol, type->positions.size()).second)
        return Invalid(absl::StrCat(what, " has ", symbol, " twice"));
    }
    const Json& symbol = Member(json, "default");
    type->has_default_symbol = type->positions.contains(StringOf(symbol));
    if (!symbol.is_null() && !type->has_default_symbol)
      return Invalid(
          absl::StrCat("the default of ", what, " is not one of its symbols"));
    return type;
  }

  Result ReadFixed(Json& json, const std::string& space) {
    ASSIGN_OR_RETURN(AvroType* const type, Define(Kind::kFixed, json, space));
    const Json& size = Member(json, "size");
    if (!size.is_number_unsigned() || size.get<uint64_t>() > INT32_MAX)
      return Invalid(
          absl::StrCat("the type ", type->name, " has no valid \"size\""));
    type->size = size.get<int64_t>();
    ReadLogicalType(json, *type);
    return type;
  }

  std::deque<AvroType>& types_;
  std::vector<std::string>* const unknown_;

  absl::flat_hash_map<std::string, const AvroType*> names_;
  std::set<std::string> defined_;
  // The field that is being read, for messages.
  std::string field_;
};

void MarkAmbiguousBranches(std::deque<AvroType>& types) {
  // A hash of the field names of each record, in any order.
  absl::flat_hash_map<const AvroType*, size_t> shapes;
  for (const AvroType& type : types) {
    if (type.kind != AvroType::Kind::kRecord) continue;
    size_t& shape = shapes[&type];
    for (const AvroType::Field& field : type.fields)
      shape += absl::Hash<std::string>()(field.name);
  }
  for (AvroType& type : types) {
    absl::flat_hash_map<size_t, int> counts;
    for (const AvroType* const each : type.items) {
      if (shapes.contains(each)) ++counts[shapes[each]];
    }
    for (const AvroType* const each : type.items)
      type.ambiguous.push_back(shapes.contains(each) &&
                               counts[shapes[each]] > 1);
  }
}

Column::Kind AvroColumnKind(const AvroType& type) {
  using enum AvroType::Kind;
  if (type.time.has_value())
    return type.time->kind == TimeUnit::Kind::kTimestamp ? Column::Kind::kTime
                                                         : Column::Kind::kText;
  if (type.precision > 0) return Column::Kind::kDecimal;
  switch (type.kind) {
    case kBoolean:
      return Column::Kind::kBoolean;
    case kInt:
    case kLong:
      return Column::Kind::kInteger;
    case kFloat:
    case kDouble:
      return Column::Kind::kReal;
    case kBytes:
    case kString:
    case kEnum:
    case kFixed:
      return Column::Kind::kText;
    case kArray:
    case kMap:
    case kRecord:
      return Column::Kind::kNested;
    case kNull:
    case kUnion:
      break;
  }
  std::set<Column::Kind> kinds;
  for (const AvroType* const branch : type.items) {
    if (branch->kind != kNull) kinds.insert(AvroColumnKind(*branch));
  }
  return kinds.size() == 1 ? *kinds.begin() : Column::Kind::kMixed;
}

}  // namespace

absl::StatusOr<std::unique_ptr<AvroSchema>> AvroSchema::Parse(
    const std::string& text, const Imports& imports) {
  auto schema = std::make_unique<AvroSchema>();
  AvroParser parser(&schema->types_, nullptr);
  const auto add = [&](const std::string& document) -> absl::Status {
    Json& json = *schema->documents_.emplace_back(std::make_shared<Json>());
    ASSIGN_OR_RETURN(json, ReadJsonSchemaText(WithoutComments(document)));
    ASSIGN_OR_RETURN(schema->root_, parser.ReadDocument(json));
    return absl::OkStatus();
  };
  for (const v1::SchemaImport& each : imports)
    RETURN_IF_ERROR(WithContext(add(each.text()), Excerpt(each.name())));
  RETURN_IF_ERROR(add(text));
  MarkAmbiguousBranches(schema->types_);
  return schema;
}

absl::StatusOr<std::vector<std::string>> AvroSchema::ReferenceNames(
    const std::string& text) {
  ASSIGN_OR_RETURN(Json json, ReadJsonSchemaText(WithoutComments(text)));
  std::deque<AvroType> types;
  std::vector<std::string> names;
  RETURN_IF_ERROR(AvroParser(&types, &names).ReadDocument(json).status());
  return names;
}

std::vector<std::string> AvroSchema::InvalidDefaults() const {
  std::vector<std::string> names;
  for (const AvroType& type : types_) {
    for (const AvroType::Field& field : type.fields) {
      if (field.default_value != nullptr && !HasValidDefault(field))
        names.push_back(type.name + "." + field.name);
    }
  }
  return names;
}

std::string AvroSchema::Canonical() const { return documents_.back()->dump(); }

std::vector<Column> AvroSchema::Columns() const {
  std::vector<Column> columns;
  // A topic with several kinds of events has a union of records.
  for (const AvroType* const type : root_->kind == AvroType::Kind::kUnion
                                        ? root_->items
                                        : std::vector{root_}) {
    for (const AvroType::Field& field : type->fields)
      columns.push_back(
          {field.name, AvroColumnKind(*field.type),
           field.type->kind == AvroType::Kind::kUnion &&
               std::ranges::count(field.type->items, AvroType::Kind::kNull,
                                  &AvroType::kind) > 0});
  }
  return columns;
}

}  // namespace barnabas::schema
