// RunFlags: the settings of `dev run`, from flags, from the variables
// BARNABAS_DEV_…, and from the address file. All errors are usage errors.
#ifndef BARNABAS_TOOLS_CLI_DEV_RUN_FLAGS_H_
#define BARNABAS_TOOLS_CLI_DEV_RUN_FLAGS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/dev/start.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

struct RunFlags {
  RunFlags() { start.foreground = true; }

  StartFlags start;
  DevAddresses addresses;
  std::string address_file;
  // The number of partitions by name; nullopt for the cluster's default.
  std::map<std::string, std::optional<int32_t>> topics;
  bool until_stdin_closes = false;
  std::vector<std::string> command;
};

// `flags` must outlive the result.
std::vector<Flag> RunFlagTable(RunFlags* flags);

// Takes the settings without a flag from their variables, unless these are
// empty, and checks the combination.
absl::StatusOr<RunFlags> ApplyDevVariables(RunFlags flags,
                                           const DevEnvironment& environment);

// Replaces both advertised addresses by those in the text of an address file.
absl::StatusOr<DevAddresses> ApplyAddressFile(DevAddresses addresses,
                                              const std::string& text);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_RUN_FLAGS_H_
