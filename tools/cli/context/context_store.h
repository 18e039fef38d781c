// ContextStore: the clusters that a user has given a name.
//
// They are in contexts.yaml in $XDG_CONFIG_HOME/barnabas or ~/.config/barnabas:
// names, bootstrap lists, users, paths of TLS, password and token files, the
// current and the previous context. The file contains no secrets. It is
// replaced atomically; if two processes write it, the last one wins.
//
// Errors: INVALID_REQUEST (exit 2) with line and column for a malformed file;
// NotFound (exit 4) for an unknown name; DIRECTORY_UNUSABLE if it cannot be
// written.
#ifndef BARNABAS_TOOLS_CLI_CONTEXT_CONTEXT_STORE_H_
#define BARNABAS_TOOLS_CLI_CONTEXT_CONTEXT_STORE_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client_options.h"
#include "tools/cli/frame/login_settings.h"

namespace barnabas::cli {

struct NamedContext {
  std::vector<std::string> bootstrap;
  std::string description;
  client::TlsOptions tls;
  LoginSettings login = {};
};

// A text among the TLS options, with its names in the file and in JSON.
struct TlsField {
  const char* key;
  const char* json_name;
  std::string client::TlsOptions::*member;
  bool is_path;
};

inline constexpr TlsField kTlsFields[] = {
    {"cacert", "cacert", &client::TlsOptions::ca_file, true},
    {"cert", "cert", &client::TlsOptions::certificate_file, true},
    {"key", "key", &client::TlsOptions::key_file, true},
    {"server_name", "serverName", &client::TlsOptions::server_name, false}};

struct Contexts {
  std::string current;
  std::string previous;
  std::map<std::string, NamedContext> named;

  // Makes `name` the current context. "-" selects the previous one.
  absl::Status Use(const std::string& name);
  // Returns the context, or NotFound with the most similar name.
  absl::StatusOr<NamedContext> Get(const std::string& name) const;
  // Gives the context `name` an unused name, which it returns.
  std::string MoveAside(const std::string& name);
  // Tells the user which cluster the next commands use.
  std::string SelectionText() const;
};

// Reads an environment variable.
using Environment =
    std::function<std::optional<std::string>(const std::string&)>;

std::string ContextsPath(const Environment& environment);
absl::StatusOr<Contexts> LoadContexts(const Environment& environment);
absl::Status SaveContexts(const std::string& path, const Contexts& contexts);

// Returns a warning if variables keep commands from using the context
// `selected`, and otherwise an empty text.
std::string OverrideWarning(const Environment& environment,
                            const std::string& selected);

// A name consists of letters, digits, '.', '_' and '-', and is not "-".
absl::Status CheckContextName(const std::string& name);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONTEXT_CONTEXT_STORE_H_
