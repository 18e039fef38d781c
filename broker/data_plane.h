// DataPlane: the partitions of a broker and the gRPC services on them.
//
// BrokerProcess creates and stops it. When it stops, it acknowledges all
// accepted batches and then closes the logs.
#ifndef BARNABAS_BROKER_DATA_PLANE_H_
#define BARNABAS_BROKER_DATA_PLANE_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/broker_threads.h"
#include "broker/disk_watch.h"
#include "broker/partition/background_check.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/compactor.h"
#include "broker/partition/disk_guard.h"
#include "broker/partition/heartbeat_exchange.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/replication_metrics.h"
#include "broker/requests/batch_validator.h"
#include "broker/requests/buffer_pool.h"
#include "broker/requests/produce_intake.h"
#include "broker/requests/replica_fallback.h"
#include "broker/routing/leader_connections.h"
#include "broker/service/open_streams.h"
#include "broker/service/service_context.h"
#include "broker/service/service_metrics.h"
#include "client/serving/call_metrics.h"
#include "client/serving/health.h"
#include "client/serving/peer_memory_usage.h"
#include "proto/types/ids.h"
#include "storage/env/clock.h"
#include "storage/env/corrected_clock.h"
#include "storage/env/file.h"
#include "storage/env/idle_memory_trimmer.h"
#include "storage/env/metrics.h"
#include "storage/env/posix_file.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class DataPlane {
 public:
  struct Deps {
    BrokerId self;
    std::string incarnation;
    env::CorrectedClock* clock = nullptr;
    BrokerThreads* threads = nullptr;
    log::LogDirectory* directory = nullptr;
    rpc::HealthRegistry* health = nullptr;
    env::Registry* registry = nullptr;
    // Full names of the services.
    std::vector<std::string> services;
    // For clusters whose brokers copy records to each other.
    ReplicaNetwork* network = nullptr;
    PartitionReporter* reporter = nullptr;
    env::PosixFileSystem* files = nullptr;
    BrokerTls tls;
  };

  explicit DataPlane(const Deps& deps);

  PartitionTable* table() { return &table_; }
  const ServiceContext* context() const { return &context_; }
  const BatchCache* cache() const { return &cache_; }
  // Completes the context. Groups are created later, since they use partitions.
  void SetCoordinator(GroupRouter* groups, TransactionCalls* transactions,
                      TransactionWriter* writer) {
    context_.groups = groups;
    context_.transactions = transactions;
    context_.writer = writer;
    table_.SetTransactions(transactions);
  }
  void SetQueues(QueueRouter* queues, QueueDispatcher* dispatcher) {
    context_.queues = queues;
    context_.dispatcher = dispatcher;
  }
  void SetRemote(std::function<RemoteAdmin*()> remote) {
    context_.remote = std::move(remote);
  }
  rpc::CallMetrics* calls() { return service_metrics_.calls(); }
  DiskGuard* disk() { return &disk_; }
  HeartbeatExchange* heartbeats() { return &heartbeats_; }
  ClockWatch* clock_watch() { return &clock_watch_; }

  // Sends GoAway on all streams and waits up to `patience` until they have
  // ended. Then it ends the relayed calls.
  void DrainStreams(absl::Duration patience);
  // Closes all logs. Returns false if one could not be closed, or if it takes
  // longer than `patience`.
  bool CloseLogs(absl::Duration patience);

 private:
  // Number of batches and reads so far, to detect idle periods.
  int64_t Events() const;
  // Returns unused memory to the kernel, on a worker.
  void Trim();

  const Deps deps_;
  ReplicationMetrics replication_metrics_;
  ServiceMetrics service_metrics_;
  // Must outlive the partitions, which have pointers to unanswered calls.
  rpc::PeerMemoryUsage held_;
  DiskGuard disk_;
  ClockWatch clock_watch_;
  BatchCache cache_{{}};
  PartitionTable table_;
  HeartbeatExchange heartbeats_;
  DiskWatch watch_;
  Compactor compactor_;
  BackgroundCheck background_check_;
  ReplicaFallback fallback_;
  ProduceIntake intake_;
  BatchValidator validator_;
  BufferPool buffers_;
  OpenStreams streams_;
  LeaderConnections leaders_;
  ServiceContext context_;
  env::IdleMemoryTrimmer idle_trim_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DATA_PLANE_H_
