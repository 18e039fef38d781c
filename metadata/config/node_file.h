// Parses node files: the settings that a server needs before it joins a
// cluster.
//
// The result is a validated BrokerNodeConfig or ControllerNodeConfig. Listeners
// that are not configured get their default address, and an empty `advertised`
// is set to `bind`. Node ids are 1 to 1,000,000, verbosity 0 to 9.
//
// INVALID_NODE_FILE lists all errors, each with file and line or with the
// override. An empty file is valid if overrides provide node id, data directory
// and cluster id. The caller reads the file.
#ifndef BARNABAS_METADATA_CONFIG_NODE_FILE_H_
#define BARNABAS_METADATA_CONFIG_NODE_FILE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"

namespace barnabas::config {

struct NodeFile {
  // The name for error messages.
  std::string name;
  std::string text;
  // Assignments like "a.b=c", applied in order after the text.
  std::vector<std::string> overrides;
  // For `node.id_base`.
  std::string host_name = "";
};

absl::StatusOr<v1::BrokerNodeConfig> ParseBrokerNode(const NodeFile& file);
absl::StatusOr<v1::ControllerNodeConfig> ParseControllerNode(
    const NodeFile& file);

// What a tool needs to reach the controllers as a node does.
struct NodeClusterAccess {
  v1::NodeCluster cluster;
  v1::NodeTls tls;
  // 0 if the file and the host name do not give a valid one.
  int32_t node_id = 0;
};
// Takes the file of a broker or a controller, and validates only these parts.
absl::StatusOr<NodeClusterAccess> ParseNodeCluster(const NodeFile& file);

// Converts an environment variable to an override:
// BARNABAS_CFG_LISTENERS__CLIENT__BIND=x becomes "listeners.client.bind=x".
// Returns nullopt for any other variable.
std::optional<std::string> OverrideOfVariable(std::string_view variable,
                                              std::string_view value);

// Adds overrides from environment variables (names and values) to `file`. The
// file's own overrides, which come from the command line, take precedence. A
// file without a name is called "the command line" in errors.
NodeFile WithVariables(
    NodeFile file,
    const std::vector<std::pair<std::string, std::string>>& variables);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_NODE_FILE_H_
