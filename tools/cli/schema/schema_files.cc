#include "tools/cli/schema/schema_files.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "metadata/schema/json_document.h"
#include "proto/types/error.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

namespace fs = std::filesystem;

absl::StatusOr<v1::SchemaType> TypeOfFile(const std::string& path,
                                          const std::string& text) {
  const std::string extension =
      absl::AsciiStrToLower(fs::path(path).extension().string());
  if (extension == ".proto") return v1::SCHEMA_TYPE_PROTOBUF;
  if (extension == ".avsc" || extension == ".avro") return v1::SCHEMA_TYPE_AVRO;
  if (extension == ".avdl" || extension == ".avpr")
    return UsageError("protocols and the IDL of Avro are not schemas",
                      "convert it with avro-tools idl2schemata");
  if (extension != ".json" && extension != ".jsonschema")
    return UsageError("the name does not tell the type of the schema",
                      "use the extension .avsc, .proto or .json, or --type "
                      "(--schema-type for consume)");
  // Many Avro schemas are saved as .json.
  ASSIGN_OR_RETURN(const schema::Json json,
                   schema::ReadJsonSchemaText(schema::WithoutComments(text)));
  if (json.size() < 8 && schema::Member(json, "schema").is_string())
    return UsageError(
        "this is a request or response of the REST API, not a schema",
        "take the schema out with jq -r .schema");
  constexpr const char* kKeywords[] = {
      "$schema",    "$ref",  "$defs", "definitions", "type",
      "properties", "allOf", "anyOf", "oneOf",       "enum"};
  if (json.is_object() &&
      std::ranges::none_of(
          kKeywords, [&](const char* each) { return json.contains(each); }))
    return UsageError(
        "this looks like a record, not like a schema",
        "a schema has \"type\" or \"$schema\"; --type json takes it as it is");
  const schema::Json& type = schema::Member(json, "type");
  return json.is_array() || type == "record" || type == "enum" ||
                 type == "fixed"
             ? v1::SCHEMA_TYPE_AVRO
             : v1::SCHEMA_TYPE_JSON;
}

class SchemaFileReader {
 public:
  explicit SchemaFileReader(const SchemaFileFlags& flags)
      : flags_(flags), type_(flags.type) {}

  absl::Status Read(const std::string& name, const std::string& path) {
    ASSIGN_OR_RETURN(const std::string text, ReadTextFile(path));
    SchemaFile file{name, SubjectOf(name), InputName(path), {}};
    file.schema.set_text(
        absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}}));
    open_.insert(name);
    const absl::Status status = ReadReferences(path, file.schema);
    if (!status.ok()) return WithPrefix(status, file.path);
    open_.erase(name);
    files_.push_back(std::move(file));
    return absl::OkStatus();
  }

  std::vector<SchemaFile> TakeFiles() { return std::move(files_); }

 private:
  // Clients put the subject into a URL, where dots would change the path.
  static std::string SubjectOf(absl::string_view name) {
    while (absl::ConsumePrefix(&name, "./") ||
           absl::ConsumePrefix(&name, "../"))
      continue;
    return std::string(name);
  }

  absl::Status ReadReferences(const std::string& path, v1::Schema& schema) {
    const std::string& text = schema.text();
    if (text.starts_with("Obj\1"))
      return UsageError("this is a data file of Avro",
                        "take its schema out with avro-tools getschema");
    RETURN_IF_ERROR(schema::CheckSchemaSize(text.size(), bytes_ += text.size(),
                                            files_.size() + open_.size() - 1));
    if (!IsUtf8(text))
      return UsageError("the text is not UTF-8", "save it as UTF-8");
    if (type_ == v1::SCHEMA_TYPE_UNSPECIFIED) {
      ASSIGN_OR_RETURN(type_, TypeOfFile(path, text));
    }
    schema.set_type(type_);
    ASSIGN_OR_RETURN(const auto names, schema::ReferenceNames(type_, text));
    for (const std::string& name : names) {
      const auto given = std::ranges::find(flags_.references, name,
                                           &v1::SchemaReference::name);
      if (given != flags_.references.end()) {
        *schema.add_references() = *given;
        continue;
      }
      if (open_.contains(name))
        return UsageError(name + " uses itself through other files",
                          "put these types into one file");
      const absl::StatusOr<std::string> found = Locate(name, path);
      // One file of Avro may define several types.
      if (!found.ok() && type_ == v1::SCHEMA_TYPE_AVRO && names.size() > 1)
        continue;
      RETURN_IF_ERROR(found.status());
      const auto known =
          std::ranges::find(files_, SubjectOf(name), &SchemaFile::subject);
      std::error_code error;
      if (known != files_.end() && !fs::equivalent(known->path, *found, error))
        return UsageError(
            absl::StrCat(name, " means both ", known->path, " and ", *found),
            "rename one of them");
      if (std::ranges::count(files_, name, &SchemaFile::name) == 0)
        RETURN_IF_ERROR(Read(name, *found));
      v1::SchemaReference& reference = *schema.add_references();
      reference.set_name(name);
      reference.set_subject(SubjectOf(name));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::string> Locate(const std::string& name,
                                     const fs::path& user) const {
    std::vector<fs::path> folders(flags_.folders.begin(), flags_.folders.end());
    // A $ref is relative to its own file, and an import to the root of a tree.
    folders.insert(
        type_ == v1::SCHEMA_TYPE_JSON ? folders.begin() : folders.end(),
        user.parent_path());
    folders.insert(folders.end(), {fs::path(flags_.path).parent_path(), "."});
    for (const fs::path& folder : folders) {
      std::error_code error;
      if (type_ != v1::SCHEMA_TYPE_AVRO) {
        const fs::path path = folder / (absl::StrContains(name, "://")
                                            ? fs::path(name).filename()
                                            : fs::path(name).relative_path());
        for (const char* const ending : {"", ".json"}) {
          const std::string whole = path.lexically_normal().string() + ending;
          if (fs::is_regular_file(whole, error)) return whole;
        }
        continue;
      }
      const fs::path nested =
          folder / (absl::StrReplaceAll(name, {{".", "/"}}) + ".avsc");
      if (fs::is_regular_file(nested, error)) return nested.string();
      std::set<std::string> found;
      for (fs::directory_iterator each(folder / ".", error), end; each != end;
           each.increment(error)) {
        if (each->path().extension() == ".avsc" &&
            DefinesAvroType(each->path(), name))
          found.insert(each->path().lexically_normal());
      }
      if (found.size() == 1) return *found.begin();
      if (!found.empty())
        return UsageError(
            absl::StrCat(absl::StrJoin(found, " and "), " define ", name),
            "keep one of them in that folder");
    }
    return MakeError(
        ErrorCode::kInvalidSchema,
        absl::StrCat("no file was found for ",
                     type_ == v1::SCHEMA_TYPE_AVRO ? "the type " : "",
                     schema::Excerpt(name)),
        "correct the name, add its folder with -I, or name a registered schema "
        "with --reference NAME=SUBJECT");
  }

  // A file that cannot be read defines nothing.
  static bool DefinesAvroType(const fs::path& path, const std::string& name) {
    const auto json = schema::ReadJsonSchemaText(
        schema::WithoutComments(ReadTextFile(path).value_or("")));
    if (!json.ok()) return false;
    const std::string& own = schema::StringOf(schema::Member(*json, "name"));
    return own == name ||
           schema::StringOf(schema::Member(*json, "namespace")) + "." + own ==
               name;
  }

  const SchemaFileFlags& flags_;

  v1::SchemaType type_;
  std::vector<SchemaFile> files_;
  std::set<std::string> open_;
  size_t bytes_ = 0;
};

}  // namespace

std::vector<Flag> SchemaFileFlagsFor(SchemaFileFlags* flags,
                                     const char* type_flag) {
  const auto set_type = [flags](const std::string& name) {
    const auto type = schema::TypeNamed(name);
    if (!type.ok())
      return UsageError(AsStd(type.status().message()), HintOf(type.status()));
    flags->type = *type;
    return absl::OkStatus();
  };
  return {{.names = "-I,--import-path",
           .value = "FOLDER",
           .help = "A folder with files that the schema uses; may be repeated.",
           .set = AddText(&flags->folders),
           .completes = CompletionKind::kFile},
          {.names = type_flag,
           .value = "avro|protobuf|json",
           .help = "The type of the schema; default: that of its extension.",
           .set = set_type}};
}

absl::StatusOr<std::vector<SchemaFile>> ReadSchemaFiles(
    const SchemaFileFlags& flags) {
  SchemaFileReader reader(flags);
  RETURN_IF_ERROR(reader.Read("", flags.path));
  std::vector<SchemaFile> files = reader.TakeFiles();
  // A reference may also replace a built-in import, or define further types.
  for (const v1::SchemaReference& given : flags.references) {
    const bool used = std::ranges::any_of(files, [&](const SchemaFile& file) {
      return std::ranges::count(file.schema.references(), given.name(),
                                &v1::SchemaReference::name) > 0;
    });
    if (!used) *files.back().schema.add_references() = given;
  }
  return files;
}

schema::Imports ImportsBefore(const std::vector<SchemaFile>& files,
                              size_t index) {
  schema::Imports imports(index);
  for (size_t i = 0; i < index; ++i) {
    imports[i].set_name(files[i].name);
    imports[i].set_text(files[i].schema.text());
  }
  return imports;
}

}  // namespace barnabas::cli
