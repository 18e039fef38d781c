// Parses setting scopes: "cluster", "broker/ID", "topic/NAME" and "group/NAME".
//
// An empty text means the cluster. Errors are usage errors; client/NAME
// (quotas) is not supported yet.
#ifndef BARNABAS_TOOLS_CLI_CONFIG_CONFIG_SCOPE_H_
#define BARNABAS_TOOLS_CLI_CONFIG_CONFIG_SCOPE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/config_admin.pb.h"

namespace barnabas::cli {

absl::StatusOr<v1::ConfigScope> ParseScope(const std::string& text);
std::string ScopeText(const v1::ConfigScope& scope);

// Removes a scope from the front of `words`. If the first word is not a scope,
// it is a key of the cluster and stays.
absl::StatusOr<v1::ConfigScope> TakeScope(std::vector<std::string>* words);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONFIG_CONFIG_SCOPE_H_
