// ServiceContext: what the gRPC services of a broker use.
//
// BrokerProcess fills it once. All pointers are set, and everything outlives
// the services.
#ifndef BARNABAS_BROKER_SERVICE_SERVICE_CONTEXT_H_
#define BARNABAS_BROKER_SERVICE_SERVICE_CONTEXT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/access/buffer_pool.h"
#include "broker/access/produce_intake.h"
#include "broker/access/replica_fallback.h"
#include "broker/partition/background_check.h"
#include "broker/partition/compactor.h"
#include "broker/partition/data_loops.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/partition_table.h"
#include "broker/service/open_streams.h"
#include "broker/service/service_metrics.h"
#include "client/serving/peer_memory_usage.h"
#include "proto/types/error.h"
#include "proto/types/ids.h"
#include "storage/env/clock.h"

namespace barnabas::broker {

// Interval of the server's heartbeats on a stream.
inline constexpr absl::Duration kHeartbeat = absl::Seconds(5);
inline constexpr absl::Duration kHeartbeatMin = absl::Seconds(1);
inline constexpr absl::Duration kHeartbeatMax = absl::Seconds(60);
// Number of missed heartbeats after which a client counts as disconnected.
inline constexpr int kHeartbeatsMissed = 3;

inline constexpr char kClientListener[] = "client";
inline constexpr char kExternalListener[] = "external";

class GroupRouter;

struct ServiceContext {
  BrokerId self;
  const env::Clock* clock = nullptr;
  PartitionTable* table = nullptr;
  ProduceIntake* intake = nullptr;
  // Loops for reading, and for timers of streams and calls.
  const DataLoops* reading = nullptr;
  BufferPool* buffers = nullptr;
  OpenStreams* streams = nullptr;
  ServiceMetrics* metrics = nullptr;
  // Memory that calls use for their clients.
  rpc::PeerMemoryUsage* held = nullptr;
  Compactor* compactor = nullptr;
  BackgroundCheck* background_check = nullptr;
  // The thread that reads logs to check them.
  env::WorkerPool* checker = nullptr;
  ReplicaFallback* fallback = nullptr;
  const DiskGuard* disk = nullptr;
  std::string data_dir;
  // Identifies streams in logs and responses.
  std::string incarnation;
  GroupRouter* groups = nullptr;
  // The listener on which the services answer.
  std::string listener = kClientListener;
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

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_SERVICE_CONTEXT_H_
