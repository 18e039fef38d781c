// RestartWait: the waiting of `broker can-restart` and `quorum can-restart`.
//
// With --wait, the command asks until the node may stop or --timeout has
// passed. With --stop-hook, it runs as the preStop hook of a Kubernetes pod,
// whose timeout is days. It then also ends when waiting cannot help, and when
// the Service of the pod has been deleted, because all pods are then being
// removed. The name of the Service is the advertised host of the node without
// its first label.
#ifndef BARNABAS_TOOLS_CLI_NODE_FILE_RESTART_WAIT_H_
#define BARNABAS_TOOLS_CLI_NODE_FILE_RESTART_WAIT_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

struct RestartWait {
  enum class Answer { kYes, kNotYet, kNever };

  // Adds --wait and --stop-hook.
  void AddFlags(std::vector<Flag>* table);

  // Calls `ask` once, or repeatedly while waiting. `advertised` is the peer
  // address of the node, for a stop hook. The only error is an interruption.
  absl::Status Run(Session& session, const std::string& advertised,
                   absl::FunctionRef<Answer()> ask) const;

  bool waits() const { return wait || stop_hook; }

  bool wait = false;
  bool stop_hook = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_NODE_FILE_RESTART_WAIT_H_
