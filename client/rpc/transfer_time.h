// The time that a large message between nodes may need on a slow link.
//
// gRPC delivers only whole messages, so its receiver cannot tell a slow link
// from a silent peer. The sender therefore announces the size of a large
// message in a small one. The receiver adds TransferTimeMax to its timeout for
// the next message.
#ifndef BARNABAS_CLIENT_RPC_TRANSFER_TIME_H_
#define BARNABAS_CLIENT_RPC_TRANSFER_TIME_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "proto/types/units.h"

namespace barnabas::rpc {

// A stream that carries less than this counts as broken.
inline constexpr int64_t kStreamBytesPerSecondMin = kLinkBytesPerSecondMin;

// Whether a message may need more than a second, which every timeout permits.
inline bool NeedsAnnouncement(uint64_t bytes) {
  return bytes > kStreamBytesPerSecondMin;
}

// `bytes` comes from the peer, and may have any value.
inline absl::Duration TransferTimeMax(uint64_t bytes) {
  return absl::Seconds(std::min<uint64_t>(bytes, kMessageBytesMax)) /
         kStreamBytesPerSecondMin;
}

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_RPC_TRANSFER_TIME_H_
