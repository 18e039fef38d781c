// NodeLogs: reads the log files of a local cluster, for `dev logs` and `dev
// run`.
//
// Each line ends with a line break. A missing file counts as empty.
#ifndef BARNABAS_TOOLS_CLI_DEV_NODE_LOGS_H_
#define BARNABAS_TOOLS_CLI_DEV_NODE_LOGS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tools/cli/dev/dev_state.h"

namespace barnabas::cli {

class NodeLogs {
 public:
  // ReadNew begins at the present end of the files. `with_ids` puts the id of
  // the node before each line.
  NodeLogs(const DevCluster& cluster, bool with_ids);

  // Returns the last `lines` lines of each node.
  std::string Tails(const DevCluster& cluster, int lines) const;

  // Passes the new, complete lines to `take`. If it returns false, the next
  // call passes that line again.
  void ReadNew(const DevCluster& cluster,
               const std::function<bool(const std::string&)>& take);

 private:
  std::string Line(const DevNode& node, const std::string& text) const;

  const bool with_ids_;
  // The bytes that were read, by node id.
  std::map<int32_t, int64_t> positions_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_NODE_LOGS_H_
