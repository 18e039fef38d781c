#include "tools/cli/security/commands.h"

namespace barnabas::cli {

Command SecurityCommands() {
  Command certs{.name = "certs",
                .summary = "Create and inspect certificates for TLS"};
  certs.details = "For an introduction, see: barnabas help tls";
  certs.children = {CertsInit(), CertsIssue(), CertsInspect()};
  return {.name = "security",
          .summary = "Manage certificates, users and access rules",
          .children = {SecurityWhoAmI(), SecurityStatus(), SecurityCan(),
                       AuthorizationCommands(), AclCommands(), UserCommands(),
                       RoleCommands(), TokenCommands(), certs}};
}

}  // namespace barnabas::cli
