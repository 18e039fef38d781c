// RequestGuard: decides which requests reach the API of the console. It is
// pure.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_REQUEST_GUARD_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_REQUEST_GUARD_H_

#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/serving/web_server.h"

namespace barnabas::cli {

// Whether a proxy uses the header Authorization for a password of its own. The
// page then sends its key or token in X-Barnabas-Authorization.
bool HasProxyPassword(const rpc::WebRequest& request);

struct RequestGuard {
  // Empty in shared mode, where brokers check the token of each request.
  std::string key;
  // The names under which the console is reached, in lower case.
  std::set<std::string> hosts = {"127.0.0.1", "localhost", "[::1]"};
  // The origins of --public-url, and its paths without the final slash.
  std::set<std::string> origins;
  std::set<std::string> prefixes;

  // Returns a usage error unless it begins with http:// or https://.
  absl::Status AddPublicUrl(const std::string& url);
  // Returns the path without a prefix that a proxy has left in it.
  std::string LocalPath(const rpc::WebRequest& request) const;
  // PERMISSION_DENIED for an unknown Host, or for the Origin of another site.
  absl::Status CheckSite(const rpc::WebRequest& request) const;
  // Returns the token for the brokers, which is empty in personal mode.
  absl::StatusOr<std::string> Identify(const rpc::WebRequest& request) const;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_REQUEST_GUARD_H_
