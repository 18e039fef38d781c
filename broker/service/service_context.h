// ServiceContext: what the gRPC services of a broker use.
//
// BrokerProcess fills it once. All pointers are set, and everything outlives
// the services.
#ifndef BARNABAS_BROKER_SERVICE_SERVICE_CONTEXT_H_
#define BARNABAS_BROKER_SERVICE_SERVICE_CONTEXT_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/routing/routing_context.h"
#include "broker/service/open_streams.h"
#include "broker/service/service_metrics.h"
#include "client/serving/peer_memory_usage.h"
#include "proto/types/error.h"

namespace barnabas::broker {

// Interval of the server's heartbeats on a stream.
inline constexpr absl::Duration kHeartbeat = absl::Seconds(5);
inline constexpr absl::Duration kHeartbeatMin = absl::Seconds(1);
inline constexpr absl::Duration kHeartbeatMax = absl::Seconds(60);
// Number of missed heartbeats after which a client counts as disconnected.
inline constexpr int kHeartbeatsMissed = 3;

class QueueRouter;
class RemoteAdmin;

struct ServiceContext : RoutingContext {
  OpenStreams* streams = nullptr;
  ServiceMetrics* metrics = nullptr;
  // Memory that calls use for their clients.
  rpc::PeerMemoryUsage* held = nullptr;
  // Identifies streams in logs and responses.
  std::string incarnation = {};
  QueueRouter* queues = nullptr;
  // Starts the work with the object store, unless it runs. Returns null while
  // the broker stops.
  std::function<RemoteAdmin*()> remote = nullptr;
};

// Returns the heartbeat interval for a requested `wanted_ms` (0 for the
// default).
inline absl::Duration HeartbeatFor(int64_t wanted_ms) {
  if (wanted_ms <= 0) return kHeartbeat;
  const absl::Duration wanted = absl::Milliseconds(wanted_ms);
  if (wanted < kHeartbeatMin) return kHeartbeatMin;
  return wanted > kHeartbeatMax ? kHeartbeatMax : wanted;
}

// Returns the error for a client that was silent for kHeartbeatsMissed
// intervals.
inline absl::Status SilentFor(absl::Duration heartbeat) {
  return MakeError(
      ErrorCode::kSessionExpired,
      absl::StrCat("the client was silent for ",
                   absl::FormatDuration(kHeartbeatsMissed * heartbeat)),
      "open a new stream, and send heartbeats when there are no other "
      "messages");
}

// How long a stream pauses for a debt of `wait`. Shorter pauses would give very
// small frames.
inline absl::Duration ReadPauseFor(absl::Duration wait) {
  return std::clamp(wait, absl::Milliseconds(10), kQuotaPatience);
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_SERVICE_CONTEXT_H_
