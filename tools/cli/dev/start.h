// The steps that `dev start` and `dev run` share: their flags, the plan of a
// cluster, and its start. The errors are those of dev_nodes.h, usage errors,
// and exit code 5 for flags that contradict an existing cluster.
#ifndef BARNABAS_TOOLS_CLI_DEV_START_H_
#define BARNABAS_TOOLS_CLI_DEV_START_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client_options.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

struct StartFlags {
  // Whether these are the flags of `dev run`.
  bool foreground = false;
  std::optional<int64_t> brokers;
  std::optional<int64_t> controllers;
  std::string data;
  std::optional<int64_t> port_base;
  std::optional<int32_t> kafka_port;
  int64_t snapshot_bytes = 0;
  std::optional<int64_t> racks;
  std::optional<int32_t> metadata_level;
  bool tls = false;
  bool no_tls = false;
  bool secure = false;
  bool for_restore = false;
};

// `flags` must outlive the result.
std::vector<Flag> StartFlagTable(StartFlags* flags);

// Returns the cluster in `data`, or a new one, with the flags applied.
absl::StatusOr<DevCluster> PlanCluster(const Session& session,
                                       const StartFlags& flags,
                                       const std::string& data);

// Starts the nodes that do not run, waits for all, and raises the features.
absl::Status StartCluster(Session& session, DevCluster* cluster);

// Returns options for changes of the cluster that no access rule refuses.
client::ClientOptions AdminOptionsOf(const DevCluster& cluster);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_START_H_
