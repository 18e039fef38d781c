// RequestGuard: decides which requests reach the API of the console. It is
// pure.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_REQUEST_GUARD_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_REQUEST_GUARD_H_

#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/console/web_server.h"

namespace barnabas::cli {

struct RequestGuard {
  // Empty in shared mode, where brokers check the token of each request.
  std::string key;
  // The names under which the console is reached, in lower case.
  std::set<std::string> hosts = {"127.0.0.1", "localhost", "[::1]"};
  // Those of --public-url. A proxy may replace the header Host.
  std::set<std::string> origins;

  // Returns a usage error unless it begins with http:// or https://.
  absl::Status AddPublicUrl(const std::string& url);
  // PERMISSION_DENIED for an unknown Host, or for the Origin of another site.
  absl::Status CheckSite(const WebRequest& request) const;
  // Returns the token for the brokers, which is empty in personal mode.
  absl::StatusOr<std::string> Identify(const WebRequest& request) const;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_REQUEST_GUARD_H_
