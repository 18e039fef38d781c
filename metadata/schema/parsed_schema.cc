#include "metadata/schema/parsed_schema.h"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/json_schema.h"
#include "metadata/schema/protobuf_schema.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::schema {

absl::StatusOr<const ValueCodec*> SingleValueSchema::CodecNamed(
    const std::string& message) const {
  if (message.empty()) return this;
  return MakeError(ErrorCode::kInvalidRequest,
                   "only Protobuf schemas have messages",
                   "leave out the name of the message");
}

absl::StatusOr<std::unique_ptr<ParsedSchema>> Parse(v1::SchemaType type,
                                                    const std::string& text,
                                                    const Imports& imports) {
  size_t total = text.size();
  RETURN_IF_ERROR(CheckSchemaSize(total, total, imports.size()));
  for (const v1::SchemaImport& each : imports) {
    total += each.text().size();
    RETURN_IF_ERROR(CheckSchemaSize(each.text().size(), total, 0));
  }
  if (absl::StripAsciiWhitespace(text).empty())
    return InvalidSchema("the schema is empty");
  if (type == v1::SCHEMA_TYPE_AVRO) return AvroSchema::Parse(text, imports);
  if (type == v1::SCHEMA_TYPE_JSON) return JsonSchema::Parse(text, imports);
  if (type == v1::SCHEMA_TYPE_PROTOBUF)
    return ProtobufSchema::Parse(text, imports);
  return InvalidSchema("the schema has no known type",
                       "set AVRO, PROTOBUF or JSON");
}

absl::StatusOr<std::vector<std::string>> ReferenceNames(
    v1::SchemaType type, const std::string& text) {
  RETURN_IF_ERROR(CheckSchemaSize(text.size(), 0, 0));
  if (type == v1::SCHEMA_TYPE_AVRO) return AvroSchema::ReferenceNames(text);
  if (type == v1::SCHEMA_TYPE_JSON) return JsonSchema::ReferenceNames(text);
  return ProtobufSchema::ReferenceNames(text);
}

absl::Status InvalidSchema(const std::string& what, std::string_view hint) {
  return MakeError(ErrorCode::kInvalidSchema, Excerpt(what, 600), hint);
}

absl::Status NestedTooDeeply() {
  return MakeError(
      ErrorCode::kLimitExceeded,
      absl::StrCat("the schema is nested more than ", kSchemaLevelsMax,
                   " levels deep"),
      "define the inner types separately, and refer to them by name");
}

absl::Status InvalidValue(const std::string& what) {
  return MakeError(ErrorCode::kInvalidRecord, Excerpt(what, 600),
                   "compare it with its schema: barnabas schema get SUBJECT");
}

std::string Excerpt(std::string_view text, size_t bytes_max) {
  return ToUtf8(text.substr(0, bytes_max)) +
         (text.size() > bytes_max ? "..." : "");
}

}  // namespace barnabas::schema
