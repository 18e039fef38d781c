#include "tools/cli/dev/port_block.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "tools/cli/dev/dev_nodes.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// The kernel gives the ports from 32768 on to outgoing connections.
constexpr int32_t kFirstBlock = 10000;
constexpr int32_t kBlockPorts = 100;
constexpr int32_t kBlocks = 220;

// Returns false if another socket has the abstract name.
bool HoldName(const std::string& name, std::vector<int>* sockets) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const size_t size =
      name.copy(address.sun_path + 1, sizeof(address.sun_path) - 1);
  // A sandbox may forbid such sockets. The cluster then runs unreserved.
  const int holder = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (holder < 0) return true;
  sockets->push_back(holder);
  return bind(holder, reinterpret_cast<const sockaddr*>(&address),
              offsetof(sockaddr_un, sun_path) + 1 + size) == 0 ||
         errno != EADDRINUSE;
}

bool CopyRunsInBackground(const DevEnvironment& environment,
                          const DevCluster& cluster) {
  const absl::StatusOr<DevCluster> other = LoadRunning(environment);
  return other.ok() && !other->foreground && other->data != cluster.data &&
         other->cluster_id == cluster.cluster_id &&
         std::ranges::any_of(other->nodes, [](const DevNode& node) {
           return StateOf(node) != ProcessState::kDead;
         });
}

}  // namespace

PortBlock::~PortBlock() {
  Release();
  for (const int holder : identity_sockets_) close(holder);
}

absl::Status PortBlock::ExcludeCopies(const DevEnvironment& environment,
                                      const DevCluster& cluster) {
  if (HoldName("barnabas-dev-cluster-" + cluster.cluster_id,
               &identity_sockets_) &&
      !CopyRunsInBackground(environment, cluster)) {
    return absl::OkStatus();
  }
  return WithExitCode(
      MakeError(ErrorCode::kDirectoryLocked,
                "another copy of the cluster in " + cluster.data +
                    " is running, and their nodes would connect to each other",
                "stop the other copy, or start a new cluster and produce the "
                "records again"),
      static_cast<int>(ExitCode::kConflict));
}

absl::Status PortBlock::Choose(uint64_t seed, DevCluster* cluster) {
  if (cluster->port_base != kDevPortBase && TryReserve(*cluster))
    return absl::OkStatus();
  const auto first = static_cast<int32_t>(seed % kBlocks);
  for (int32_t i = 0; i < kBlocks; ++i) {
    cluster->port_base = kFirstBlock + (first + i) % kBlocks * kBlockPorts;
    if (TryReserve(*cluster)) return absl::OkStatus();
  }
  return WithExitCode(
      MakeError(ErrorCode::kAddressInUse,
                absl::StrCat("all ", kBlocks, " blocks of ports from ",
                             kFirstBlock, " on are in use"),
                "run fewer clusters at once, or give --port-base"),
      static_cast<int>(ExitCode::kConflict));
}

bool PortBlock::TryReserve(const DevCluster& cluster) {
  Release();
  for (int32_t block = cluster.port_base / kBlockPorts * kBlockPorts;
       block <= cluster.HttpPort(cluster.nodes.back()); block += kBlockPorts) {
    if (!HoldName(absl::StrCat("barnabas-dev-ports-", block), &sockets_))
      return false;
  }
  return HasFreePorts(cluster);
}

void PortBlock::Release() {
  for (const int holder : sockets_) close(holder);
  sockets_.clear();
}

}  // namespace barnabas::cli
