// The command "schema" and its subcommands; see command.h.
#ifndef BARNABAS_TOOLS_CLI_SCHEMA_COMMANDS_H_
#define BARNABAS_TOOLS_CLI_SCHEMA_COMMANDS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

Command SchemaCommands();

Command SchemaRegisterCommand();
Command SchemaCheckCommand();
Command SchemaExportCommand();
Command SchemaImportCommand();

// The first argument of most subcommands.
Argument SubjectArgument(std::string* subject, bool required = true);
// Takes a number or "latest", which is -1.
absl::StatusOr<int32_t> ParseSchemaVersion(const std::string& text);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SCHEMA_COMMANDS_H_
