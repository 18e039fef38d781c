#include "metadata/schema/confluent_json.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/parsed_schema.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

// Confluent's registry adds this property when a registration names its
// version.
constexpr char kVersionProperty[] = "confluent:version";

absl::StatusOr<int32_t> NumberIn(const Json& object, const char* name) {
  const Json& value = Member(object, name);
  int32_t number = 0;
  if (value.is_null() ||
      (absl::SimpleAtoi(value.is_string() ? StringOf(value) : Shown(value),
                        &number) &&
       number >= -1))
    return number;
  return InvalidSchema(absl::StrCat("\"", name, "\" is ", Shown(value)),
                       "send a positive number of 32 bits");
}

}  // namespace

Json ToConfluentJson(const v1::SchemaVersion& version) {
  Json json;
  json["subject"] = version.subject();
  json["version"] = version.version();
  json["id"] = version.id();
  json["guid"] = version.guid();
  json["schema"] = version.schema().text();
  if (version.schema().type() != v1::SCHEMA_TYPE_AVRO)
    json["schemaType"] = TextOf(version.schema().type());
  if (version.deleted()) json["deleted"] = true;
  for (const v1::SchemaReference& each : version.schema().references())
    json["references"].push_back({{"name", each.name()},
                                  {"subject", each.subject()},
                                  {"version", each.version()}});
  return json;
}

bool IsUnset(const Json& value) {
  if (value.is_structured())
    return std::all_of(value.begin(), value.end(), IsUnset);
  return value.is_null() || value == false || value == "";
}

std::vector<std::string> ContractMembers(const Json& json) {
  std::vector<std::string> names;
  for (const char* const name :
       {"metadata", "ruleSet", "schemaTagsToAdd", "schemaTagsToRemove"}) {
    Json value = Member(json, name);
    if (Member(value, "properties").is_object())
      value["properties"].erase(kVersionProperty);
    if (!IsUnset(value)) names.emplace_back(name);
  }
  return names;
}

absl::StatusOr<v1::SchemaVersion> FromConfluentJson(const Json& json) {
  if (!json.is_object())
    return MakeError(ErrorCode::kInvalidRequest,
                     Shown(json) + " is not an object",
                     "send an object with the member \"schema\"");
  const Json& references = Member(json, "references");
  if (!references.is_null() && !references.is_array())
    return MakeError(ErrorCode::kInvalidRequest,
                     "\"references\" is " + Shown(references),
                     "send an array, or leave it out");
  if (const auto contract = ContractMembers(json); !contract.empty())
    return MakeError(
        ErrorCode::kUnsupportedFeature,
        absl::StrCat("\"", contract.front(),
                     "\" belongs to data contracts, which are not supported"),
        "register the schema without it, or import it with --drop-contracts");
  if (!Member(json, "schema").is_string())
    return InvalidSchema("\"schema\" is missing, or is not a string",
                         "send the text of the schema as one string, for "
                         "example from jq -Rs '{schema: .}' FILE");
  v1::SchemaVersion version;
  v1::Schema& schema = *version.mutable_schema();
  schema.set_text(StringOf(Member(json, "schema")));
  const Json& type_name = Member(json, "schemaType");
  const auto type =
      TypeNamed(IsUnset(type_name) ? "AVRO" : StringOf(type_name));
  if (!type.ok())
    return InvalidSchema(std::string(type.status().message()),
                         HintOf(type.status()));
  schema.set_type(*type);
  RETURN_IF_ERROR(CheckSchemaSize(schema.text().size(), 0, references.size()));
  for (const Json& each : references) {
    v1::SchemaReference& reference = *schema.add_references();
    reference.set_name(StringOf(Member(each, "name")));
    reference.set_subject(StringOf(Member(each, "subject")));
    ASSIGN_OR_RETURN(const int32_t number, NumberIn(each, "version"));
    reference.set_version(number);
  }
  // Clients send -1 for a number that they do not know.
  ASSIGN_OR_RETURN(const int32_t id, NumberIn(json, "id"));
  ASSIGN_OR_RETURN(const int32_t number, NumberIn(json, "version"));
  version.set_id(std::max(id, 0));
  ASSIGN_OR_RETURN(const int32_t noted,
                   NumberIn(Member(Member(json, "metadata"), "properties"),
                            kVersionProperty));
  version.set_version(number > 0 ? number : std::max(noted, 0));
  version.set_subject(StringOf(Member(json, "subject")));
  version.set_guid(StringOf(Member(json, "guid")));
  version.set_deleted(Member(json, "deleted") == true);
  return version;
}

}  // namespace barnabas::schema
