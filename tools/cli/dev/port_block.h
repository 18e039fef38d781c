// PortBlock: reserves the ports of a cluster of `dev run`.
//
// The ports of a killed node look free. Each block of 100 ports is therefore
// reserved by a socket with an abstract name, until this object or the process
// ends. Such a name belongs to a network namespace, as a port does. Only other
// clusters of `dev run` respect the reservation.
#ifndef BARNABAS_TOOLS_CLI_DEV_PORT_BLOCK_H_
#define BARNABAS_TOOLS_CLI_DEV_PORT_BLOCK_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/dev/dev_state.h"

namespace barnabas::cli {

class PortBlock {
 public:
  PortBlock() = default;
  PortBlock(const PortBlock&) = delete;
  PortBlock& operator=(const PortBlock&) = delete;
  ~PortBlock();

  // Reserves the cluster id, or returns DIRECTORY_LOCKED if a copy of the data
  // is running. Nodes also call the earlier ports in their metadata, and cannot
  // distinguish a copy on those ports from their own cluster.
  absl::Status ExcludeCopies(const DevEnvironment& environment,
                             const DevCluster& cluster);

  // Gives the cluster a port base with free ports, and reserves them. It
  // prefers the base of an earlier run. Returns ADDRESS_IN_USE if no block is
  // free.
  absl::Status Choose(uint64_t seed, DevCluster* cluster);

  // Reserves the present ports of the cluster. Returns whether they were free.
  bool TryReserve(const DevCluster& cluster);

 private:
  void Release();

  std::vector<int> sockets_;
  std::vector<int> identity_sockets_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_PORT_BLOCK_H_
