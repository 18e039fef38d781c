// Reads a node file, so that a command can call the cluster as that node.
//
// Errors are INVALID_NODE_FILE with exit code 2, as for the servers.
#ifndef BARNABAS_TOOLS_CLI_FRAME_NODE_ACCESS_H_
#define BARNABAS_TOOLS_CLI_FRAME_NODE_ACCESS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client_options.h"
#include "metadata/config/address.h"
#include "metadata/config/node_file.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Returns the file with the BARNABAS_CFG_ variables and the host name.
absl::StatusOr<config::NodeFile> LoadNodeFile(const std::string& path);

// Converts an error of a node file to the error of a command.
absl::Status NodeFileError(const absl::Status& status);

// The controllers of a cluster and the way to call them.
struct ControllerAccess {
  std::string cluster_id;
  std::vector<config::ControllerAddress> controllers;
  client::ClientOptions options;
};

// Reads a node file of either role. The options connect as the node does,
// except where TLS flags are given. Contexts are not used, because they may
// name another cluster.
absl::StatusOr<ControllerAccess> LoadControllerAccess(const Session& session,
                                                      const std::string& path);

// The options of --node-file. Their addresses are those of --bootstrap, or the
// peer listeners of the brokers, or the controllers if no broker answers. In a
// cluster whose level has no access rules, they are the client listeners.
// Blocks for a few seconds if nodes are down.
absl::StatusOr<client::ClientOptions> OptionsOfNodeFile(const Session& session);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_NODE_ACCESS_H_
