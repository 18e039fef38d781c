#include "proto/types/schema_names.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "proto/types/units.h"

namespace barnabas::schema {
namespace {

template <typename Enum>
absl::StatusOr<Enum> ValueNamed(const std::string& name, Enum last,
                                const char* what) {
  const std::string wanted =
      absl::StrReplaceAll(absl::AsciiStrToUpper(name), {{"-", "_"}});
  std::vector<std::string> known;
  for (int i = 1; i <= last; ++i) {
    if (known.emplace_back(TextOf(static_cast<Enum>(i))) == wanted)
      return static_cast<Enum>(i);
  }
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("\"", ToUtf8(name.substr(0, 100)), "\" is not ", what),
      "use one of " + absl::StrJoin(known, ", "));
}

}  // namespace

std::string TextOf(v1::SchemaType type) {
  return std::string(
      absl::StripPrefix(v1::SchemaType_Name(type), "SCHEMA_TYPE_"));
}

std::string TextOf(v1::CompatibilityLevel level) {
  return std::string(absl::StripPrefix(v1::CompatibilityLevel_Name(level),
                                       "COMPATIBILITY_LEVEL_"));
}

std::string TextOf(v1::SchemaMode mode) {
  return std::string(
      absl::StripPrefix(v1::SchemaMode_Name(mode), "SCHEMA_MODE_"));
}

absl::StatusOr<v1::SchemaType> TypeNamed(const std::string& name) {
  return ValueNamed(name, v1::SchemaType_MAX, "a type of schema");
}

absl::StatusOr<v1::CompatibilityLevel> LevelNamed(const std::string& name) {
  return ValueNamed(name, v1::CompatibilityLevel_MAX, "a compatibility level");
}

absl::StatusOr<v1::SchemaMode> ModeNamed(const std::string& name) {
  return ValueNamed(name, v1::SchemaMode_MAX, "a mode");
}

std::string GuidText(std::string_view bytes) {
  std::string text = absl::BytesToHexString(AsAbsl(bytes));
  for (const size_t at : {8, 13, 18, 23})
    text.insert(std::min(at, text.size()), "-");
  return text;
}

absl::StatusOr<std::string> GuidBytes(const std::string& text) {
  const std::string hex = absl::StrReplaceAll(text, {{"-", ""}});
  if (hex.size() == 2 * kGuidBytes &&
      std::ranges::all_of(hex, absl::ascii_isxdigit))
    return absl::HexStringToBytes(hex);
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("\"", ToUtf8(text.substr(0, 100)), "\" is not a UUID"),
      "write 32 hexadecimal digits, with or without hyphens");
}

absl::Status CheckSubject(const std::string& subject) {
  if (subject.empty() || subject.size() > kSubjectBytesMax || subject == "*" ||
      !IsUtf8(subject) || std::ranges::any_of(subject, absl::ascii_iscntrl)) {
    return MakeError(
        ErrorCode::kInvalidSubject,
        absl::StrCat(
            "the name of a subject must have 1 to ", kSubjectBytesMax,
            " bytes of UTF-8 without control characters, and must not be *"),
        "use a name such as orders-value");
  }
  if (!subject.starts_with(":.")) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidSubject,
      absl::StrCat("subject ", subject,
                   " names a schema context, and contexts are not supported"),
      "use a name that does not begin with \":.\"");
}

absl::Status CheckSchemaSize(size_t bytes, size_t total_bytes, size_t imports) {
  if (bytes > kSchemaBytesMax) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("the schema has ", bytes, " bytes; the limit is ",
                     kSchemaBytesMax / kMiB, " MiB"),
        "split it into files that refer to each other");
  }
  if (total_bytes <= kSchemaFilesBytesMax && imports <= kSchemaImportsMax)
    return absl::OkStatus();
  return MakeError(
      ErrorCode::kLimitExceeded,
      absl::StrCat("the schema and its references exceed the limit of ",
                   kSchemaFilesBytesMax / kMiB, " MiB or of ",
                   kSchemaImportsMax, " files"),
      "refer only to the files that it needs");
}

std::string TextOf(const v1::Incompatibility& found) {
  return absl::StrCat(found.field(), ": ", found.message(), "; ",
                      found.remedy());
}

}  // namespace barnabas::schema
