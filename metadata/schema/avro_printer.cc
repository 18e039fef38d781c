// Prints an Avro schema as one text, in the way of Avro's Java library.
#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/json_document.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

// Java keeps these members only where they have a meaning.
constexpr std::string_view kTypeMembers[] = {
    "aliases",   "doc",  "fields",  "items", "name",
    "namespace", "size", "symbols", "type",  "values"};
constexpr std::string_view kFieldMembers[] = {"aliases", "default", "doc",
                                              "name",    "order",   "type"};
constexpr std::string_view kPrimitiveNames[] = {
    "null", "boolean", "int", "long", "float", "double", "bytes", "string"};

std::string NamespaceOf(const std::string& name) {
  const size_t dot = name.rfind('.');
  return name.substr(0, dot == std::string::npos ? 0 : dot);
}

class AvroPrinter {
 public:
  using Kind = AvroType::Kind;

  // `json` is the place that names or defines `type`.
  absl::Status Print(const AvroType& type, const Json& json,
                     const std::string& space, int level) {
    if (type.named()) return PrintNamed(type, space, level);
    if (type.kind == Kind::kUnion) {
      text_ += '[';
      for (size_t i = 0; i < type.items.size(); ++i) {
        if (i > 0) text_ += ',';
        RETURN_IF_ERROR(Print(*type.items[i], json[i], space, level));
      }
      text_ += ']';
      return absl::OkStatus();
    }
    const std::string properties = Properties(json, kTypeMembers);
    if (type.items.empty() && properties.empty()) {
      text_ += Json(type.name).dump();
      return absl::OkStatus();
    }
    text_ += "{\"type\":" + Json(type.name).dump();
    if (!type.items.empty()) {
      if (++level > kSchemaLevelsMax) return NestedTooDeeply();
      const char* const member = type.kind == Kind::kMap ? "values" : "items";
      absl::StrAppend(&text_, ",\"", member, "\":");
      RETURN_IF_ERROR(
          Print(*type.items[0], Member(json, member), space, level));
    }
    text_ += properties + "}";
    return absl::OkStatus();
  }

  std::string TakeText() { return std::move(text_); }

 private:
  static std::string Properties(const Json& json,
                                absl::Span<const std::string_view> reserved) {
    std::string text;
    for (auto each = json.begin(); json.is_object() && each != json.end();
         ++each) {
      if (std::ranges::count(reserved, each.key()) == 0)
        absl::StrAppend(&text, ",", Json(each.key()).dump(), ":", each->dump());
    }
    return text;
  }

  void Add(const char* name, const Json& value) {
    absl::StrAppend(&text_, ",\"", name, "\":", value.dump());
  }

  void AddDoc(const Json& json) {
    if (Member(json, "doc").is_string()) Add("doc", Member(json, "doc"));
  }

  // The shortest text that means `name` within the namespace `space`.
  std::string Relative(const std::string& name,
                       const std::string& space) const {
    if (space.empty()) return name;
    if (!absl::StrContains(name, '.'))
      return printed_.contains(space + "." + name) ? "." + name : name;
    if (NamespaceOf(name) != space) return name;
    const std::string last = name.substr(space.size() + 1);
    return std::ranges::count(kPrimitiveNames, last) > 0 ? name : last;
  }

  absl::Status PrintNamed(const AvroType& type, const std::string& outer,
                          int level) {
    const Json& json = *type.definition;
    // A schema may repeat a type of its references. If the two definitions
    // differ, both are printed, so that no other schema has the same text.
    auto& same_name = printed_[type.name];
    const bool repeats =
        !same_name.insert(&type).second ||
        std::ranges::any_of(same_name, [&](const AvroType* other) {
          return other != &type && *other->definition == json;
        });
    if (repeats) {
      text_ += Json(Relative(type.name, outer)).dump();
      return absl::OkStatus();
    }
    const std::string space = NamespaceOf(type.name);
    text_ += "{\"type\":" + Member(json, "type").dump();
    Add("name", type.ShortName());
    if (space != outer) Add("namespace", space);
    AddDoc(json);
    if (type.kind == Kind::kFixed) Add("size", type.size);
    if (type.kind == Kind::kEnum) Add("symbols", type.symbols);
    if (type.kind == Kind::kRecord) {
      if (++level > kSchemaLevelsMax) return NestedTooDeeply();
      text_ += ",\"fields\":[";
      for (size_t i = 0; i < type.fields.size(); ++i) {
        if (i > 0) text_ += ',';
        RETURN_IF_ERROR(PrintField(type.fields[i], Member(json, "fields")[i],
                                   space, level));
      }
      text_ += ']';
    }
    if (type.kind == Kind::kEnum && !type.has_default_symbol) {
      Json without_null = json;
      without_null.erase("default");
      text_ += Properties(without_null, kTypeMembers);
    } else {
      text_ += Properties(json, kTypeMembers);
    }
    std::set<std::string> aliases;
    for (const std::string& alias : type.aliases)
      aliases.insert(NamespaceOf(alias) == space && !alias.starts_with('.')
                         ? alias.substr(alias.rfind('.') + 1)
                         : alias);
    if (!aliases.empty()) Add("aliases", aliases);
    text_ += '}';
    return absl::OkStatus();
  }

  // Java converts the text of a floating-point default to a number.
  static Json DefaultOf(const AvroType::Field& field) {
    double number = 0;
    const bool converts =
        (field.type->kind == Kind::kFloat ||
         field.type->kind == Kind::kDouble) &&
        absl::SimpleAtod(StringOf(*field.default_value), &number) &&
        std::isfinite(number);
    return converts ? Json(number) : *field.default_value;
  }

  absl::Status PrintField(const AvroType::Field& field, const Json& json,
                          const std::string& space, int level) {
    text_ += "{\"name\":" + Json(field.name).dump() + ",\"type\":";
    RETURN_IF_ERROR(Print(*field.type, Member(json, "type"), space, level));
    AddDoc(json);
    if (field.default_value != nullptr) Add("default", DefaultOf(field));
    const std::string order =
        absl::AsciiStrToLower(StringOf(Member(json, "order")));
    if (!order.empty() && order != "ascending") Add("order", order);
    if (!field.aliases.empty())
      Add("aliases", std::set(field.aliases.begin(), field.aliases.end()));
    text_ += Properties(json, kFieldMembers) + "}";
    return absl::OkStatus();
  }

  std::string text_;
  std::map<std::string, std::set<const AvroType*>> printed_;
};

}  // namespace

absl::StatusOr<std::string> AvroSchema::ResolvedText() const {
  AvroPrinter printer;
  RETURN_IF_ERROR(printer.Print(*root_, *documents_.back(), "", 0));
  return printer.TakeText();
}

Meaning AvroSchema::FindMeaning() const {
  absl::StatusOr<std::string> text = ResolvedText();
  if (text.ok()) return {*std::move(text)};
  // No client can send such a schema without its references.
  Meaning meaning;
  for (const auto& document : documents_)
    absl::StrAppend(&meaning.structure, document->dump(), "\n");
  return meaning;
}

}  // namespace barnabas::schema
