// GlobalFlags: the flags that all commands have.
//
// The parser sets them. Errors are usage errors.
#ifndef BARNABAS_TOOLS_CLI_FRAME_GLOBAL_FLAGS_H_
#define BARNABAS_TOOLS_CLI_FRAME_GLOBAL_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/client_options.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/login_settings.h"
#include "tools/cli/output/document.h"

namespace barnabas::cli {

struct OutputFlags {
  int verbosity = 0;
  bool trace = false;
  bool quiet = false;
  bool no_colour = false;
  bool no_progress = false;
};

struct SafeWrites {
  // "", "server" or "client".
  std::string dry_run;
  bool yes = false;
  bool if_exists = false;
  bool if_not_exists = false;
  std::optional<int64_t> expect_version;
};

struct GlobalFlags {
  // "host:port" addresses. If empty, those of environment, context or default.
  std::vector<std::string> bootstrap;
  std::string context;
  // Only what the flags say; connect.h adds variables and the context.
  client::TlsOptions tls;
  LoginSettings login;
  // If not empty, the command calls peer listeners as the node of this file.
  std::string node_file;
  std::vector<std::pair<std::string, std::string>> overrides;
  bool list_overrides = false;

  FormOptions form;
  bool regex = false;
  // Zero if not watching.
  absl::Duration watch;

  std::optional<absl::Duration> timeout;
  int64_t retry = 0;
  bool version = false;

  SafeWrites writes;
  OutputFlags talk;
};

// Returns the flags that set `flags`, which must outlive them.
std::vector<Flag> GlobalFlagTable(GlobalFlags* flags);

// Applies -X key=value, unless the flag itself was given.
absl::Status ApplyOverrides(GlobalFlags* flags);

// Parses "json", "template=..." and so on.
absl::Status SetForm(const std::string& text, FormOptions* form);

// The keys of -X and their descriptions.
std::vector<std::pair<std::string, std::string>> OverrideKeys();

// Parses "h:p,h:p". The default port is 9292.
absl::StatusOr<std::vector<std::string>> ParseEndpoints(
    const std::string& text);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_GLOBAL_FLAGS_H_
