// BrokerCore: the partitions, replication, coordinators, queues and tiering of
// a broker, connected to each other.
//
// It creates no thread, opens no connection and serves no protocol. Its owner
// supplies loops, workers, files, the object store and the calls to other
// nodes. BrokerProcess supplies real ones and adds the listeners and the
// membership; the simulator supplies simulated ones.
//
// The owner calls the methods in this order:
//
//   Start, StartLogMaintenance
//   OnRegistered and Apply, as the controllers send epochs and metadata
//   remote().Stop(), and then it stops the threads `groups` and `offsets`
//   table().Close()
//   reporter().Stop() and leaders().Stop(), each on its loop
//   Finish, after it has stopped all other threads
//
// All loops and workers must stop before the core is destroyed.
#ifndef BARNABAS_BROKER_BROKER_CORE_H_
#define BARNABAS_BROKER_BROKER_CORE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "broker/cluster/controller_choice.h"
#include "broker/cluster/saved_metadata.h"
#include "broker/coordinator/coordinator.h"
#include "broker/disk_watch.h"
#include "broker/dispatch/queue_router.h"
#include "broker/partition/heartbeat_exchange.h"
#include "broker/remote_plane.h"
#include "broker/replication/isr_reporter.h"
#include "broker/replication/leader_links.h"
#include "broker/requests/broker_context.h"
#include "broker/requests/metadata_notifier.h"
#include "proto/types/units.h"
#include "storage/env/corrected_clock.h"

namespace barnabas::broker {

class BrokerCore final : private MetadataWatcher {
 public:
  // BrokerThreads describes the purpose of each loop and pool.
  struct Threads {
    env::EventLoop* control = nullptr;
    std::shared_ptr<env::EventLoop> membership;
    std::shared_ptr<env::EventLoop> following;
    env::EventLoop* groups = nullptr;
    env::EventLoop* saving = nullptr;
    const DataLoops* partitions = nullptr;
    const DataLoops* reading = nullptr;
    env::WorkerPool* workers = nullptr;
    env::WorkerPool* journal = nullptr;
    env::WorkerPool* cleaner = nullptr;
    env::WorkerPool* checker = nullptr;
    env::WorkerPool* validators = nullptr;
    env::WorkerPool* offsets = nullptr;
  };
  struct Disk {
    env::FileSystem* files = nullptr;
    log::LogDirectory* directory = nullptr;
    // It changes whenever the machine starts.
    std::string boot_id;
    // True if the data directory is a copy.
    bool restored = false;
    // Returns how long the oldest unfinished write or sync has taken.
    std::function<absl::Duration()> longest_wait;
    decltype(Coordinator::Deps::open) open_offsets;
    // Called when the broker begins or ceases to refuse batches for lack of
    // space.
    std::function<void(bool full)> on_full;
  };
  struct Network {
    ControllerChoice* controllers = nullptr;
    decltype(IsrReporter::Deps::call) alter_partitions;
    CreateInternalTopic create_topic;
    LeaderLinks::Dial dial;
    PeerNetwork* peers = nullptr;
  };
  // The simulator lowers these limits, so that short runs reach them.
  struct Limits {
    BatchCache::Options cache = {};
    // The size of the unused read buffers that the broker keeps.
    int64_t pooled_bytes_max = 64 * kMiB;
    QueueLimits queues = {};
    absl::Duration inquiry_interval = Coordinator::Deps().inquiry_interval;
  };
  // All must outlive the core.
  struct Deps {
    BrokerId self;
    env::CorrectedClock* clock = nullptr;
    env::Registry* registry = nullptr;
    // Returns a random number. Only the constructor calls it.
    std::function<uint64_t()> draw;
    Threads threads;
    Disk disk;
    Network network;
    Limits limits;
  };

  // Blocks while it reads the saved metadata.
  BrokerCore(Deps deps, std::unique_ptr<RemoteFactory> remote);

  // Measures the disk, and starts the timers for disk space and retention.
  void Start();
  // Starts the periodic compaction and verification of logs. The simulator
  // chooses the times of this work itself.
  void StartLogMaintenance();
  // Call it on the membership loop.
  void OnRegistered(BrokerEpoch epoch);
  // Saves an image that metadata() has followed, and applies it to all
  // components. `done` runs on the control loop. Thread-safe.
  void Apply(const image::ClusterImage& image, env::Task done);
  // Closes the table of offsets and writes the newest metadata. The coordinator
  // and the queues do not exist afterwards. Blocks.
  void Finish();

  const BrokerContext& context() const { return context_; }
  MetadataNotifier& metadata() { return metadata_; }
  const ReplicationMetrics& metrics() const { return metrics_; }
  SavedMetadata& saved() { return saved_; }
  LeaderLinks& leaders() { return leaders_; }
  IsrReporter& reporter() { return reporter_; }
  BatchCache& cache() { return cache_; }
  PartitionTable& table() { return table_; }
  // The heartbeats include the findings of all components of the core.
  HeartbeatExchange& heartbeats() { return heartbeats_; }
  Coordinator& coordinator() { return *coordinator_; }
  QueueDispatcher& dispatcher() { return *dispatcher_; }
  QueueRouter& queues() { return *queues_; }
  RemotePlane& remote() { return *remote_; }

 private:
  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes) override;

  const Deps deps_;

  // The epoch of the last registration, or -1.
  std::atomic<int64_t> epoch_{-1};

  // The components, in order of their dependencies.
  MetadataNotifier metadata_;
  ReplicationMetrics metrics_;
  SavedMetadata saved_;
  LeaderLinks leaders_;
  IsrReporter reporter_;
  DiskGuard disk_;
  ClockWatch clock_watch_;
  BatchCache cache_;
  BufferPool buffers_;
  PartitionTable table_;
  HeartbeatExchange heartbeats_;
  DiskWatch disk_watch_;
  Compactor compactor_;
  BackgroundCheck background_check_;
  ReplicaFallback fallback_;
  ProduceIntake intake_;
  BatchValidator validator_;
  BrokerContext context_;
  // The unanswered calls of the coordinator refer to it, so it ends later.
  std::optional<RemotePlane> remote_;
  std::optional<Coordinator> coordinator_;
  std::optional<QueueDispatcher> dispatcher_;
  std::optional<QueueRouter> queues_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_BROKER_CORE_H_
