#include "tools/cli/dev/port_block.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "tools/cli/dev/dev_nodes.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// The kernel gives the ports from 32768 on to outgoing connections.
constexpr int32_t kFirstBlock = 10000;
constexpr int32_t kBlockPorts = 100;
constexpr int32_t kBlocks = 220;

}  // namespace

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
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    const size_t size =
        absl::StrCat("barnabas-dev-ports-", block)
            .copy(address.sun_path + 1, sizeof(address.sun_path) - 1);
    // A sandbox may forbid such sockets. The cluster then runs unreserved.
    const int holder = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (holder < 0) break;
    sockets_.push_back(holder);
    if (bind(holder, reinterpret_cast<const sockaddr*>(&address),
             offsetof(sockaddr_un, sun_path) + 1 + size) != 0 &&
        errno == EADDRINUSE) {
      return false;
    }
  }
  return HasFreePorts(cluster);
}

void PortBlock::Release() {
  for (const int holder : sockets_) close(holder);
  sockets_.clear();
}

}  // namespace barnabas::cli
