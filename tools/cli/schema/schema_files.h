// Reads a schema and the files that it uses.
//
// A file may have a byte order mark, UTF-16 or CRLF. Each error names its file.
#ifndef BARNABAS_TOOLS_CLI_SCHEMA_SCHEMA_FILES_H_
#define BARNABAS_TOOLS_CLI_SCHEMA_SCHEMA_FILES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "metadata/schema/parsed_schema.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

struct SchemaFileFlags {
  std::string path;
  // UNSPECIFIED means that of the extension.
  v1::SchemaType type = v1::SCHEMA_TYPE_UNSPECIFIED;
  std::vector<std::string> folders;
  // These names are not looked for as files.
  std::vector<v1::SchemaReference> references;
};

// -I, and the flag for the type with the given name.
std::vector<Flag> SchemaFileFlagsFor(SchemaFileFlags* flags,
                                     const char* type_flag);

struct SchemaFile {
  // The name under which other files use it, and the subject for that.
  std::string name;
  std::string subject;
  std::string path;
  // A reference to another of the files has the version 0.
  v1::Schema schema;
};

// Each file follows those that it uses, so the last one is the schema itself.
absl::StatusOr<std::vector<SchemaFile>> ReadSchemaFiles(
    const SchemaFileFlags& flags);
// The files before the one at `index`.
schema::Imports ImportsBefore(const std::vector<SchemaFile>& files,
                              size_t index);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SCHEMA_SCHEMA_FILES_H_
