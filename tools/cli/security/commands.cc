#include "tools/cli/security/commands.h"

namespace barnabas::cli {

Command SecurityCommands() {
  Command certs{.name = "certs",
                .summary = "Create and inspect certificates for TLS"};
  certs.details = "For an introduction, see: barnabas help tls";
  certs.children = {CertsInit(), CertsIssue(), CertsInspect()};
  Command security{.name = "security", .summary = "Manage certificates"};
  security.children = {certs};
  for (const char* name : {"user", "token", "acl", "role"}) {
    security.children.push_back(
        {.name = name,
         .summary = "Not supported yet",
         .refused =
             "limit access with client certificates: barnabas help tls"});
  }
  return security;
}

}  // namespace barnabas::cli
