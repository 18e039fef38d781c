// BrokerNode: a simulated broker with its disk, over several runs.
//
// It runs the product's BrokerCore on simulated time, files and connections.
// SimMembership takes the place of the session with the controllers. A run ends
// with the death of the process, a power cut, which loses unsynced data, or a
// clean stop.
#ifndef BARNABAS_TESTS_SIM_BROKER_NODE_H_
#define BARNABAS_TESTS_SIM_BROKER_NODE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "broker/dispatch/dispatch_context.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/produced_batch.h"
#include "broker/transaction/transaction_records.h"
#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"
#include "proto/types/uuid.h"
#include "storage/env/corrected_clock.h"
#include "storage/log/log_directory.h"
#include "storage/object/object_store.h"
#include "tests/sim/controller_node.h"
#include "tests/sim/sim_follow_streams.h"
#include "tests/sim/sim_links.h"
#include "tests/sim/sim_membership.h"
#include "tests/storage/offsets/memory_offset_store.h"
#include "tests/support/fault_files.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
struct BrokerContext;
class Coordinator;
class QueueDispatcher;
class QueueRouter;
class RemoteAdmin;
}  // namespace barnabas::broker

namespace barnabas::sim {

class BrokerNode;

// All must outlive the node.
struct BrokerWorld {
  support::SimScheduler* scheduler = nullptr;
  SimLinks* links = nullptr;
  SimFollowStreams* streams = nullptr;
  // `loop` is set by the node.
  SimMembership::Deps membership;
  // Returns the controller with this address.
  std::function<ControllerNode*(const std::string& endpoint)> controller_at;
  std::vector<std::string> controller_endpoints;
  std::function<BrokerNode*(BrokerId)> broker_at;
  // Called when a broker acknowledges a marker of another one.
  std::function<void(BrokerNode&, const transaction::Call&)> on_marked;
  // Called when leaders propose changes to a controller.
  std::function<void(const internal::v1::AlterPartitionsRequest&)> on_proposed;
  // The longest time of a worker task, which determines the speed of the disk.
  absl::Duration disk_time_max;
  // So small that the ring wraps and fills.
  log::JournalShape journal_shape = {8 * kKiB, 64, kKiB};
  // Whether only the broker changes its files, apart from the methods below.
  bool has_sound_files = false;
  // Without it, queues have the limits of the product.
  std::optional<broker::QueueLimits> queue_limits;
  // Null in runs without tiered topics.
  object::ObjectStore* store = nullptr;
  // The size of the disk, which is otherwise unlimited.
  std::optional<int64_t> disk_bytes;
  // The number of loops for partitions, and also of loops for readers.
  int partition_loops = 1;
  // If true, the seed decides whether an idle loop accepts EventLoop::RunNow.
  bool runs_now = false;
  // Called with a description of each event.
  std::function<void(const std::string&)> note = [](const std::string&) {};
};

class BrokerNode {
 public:
  // It is also the size of a full bundle.
  static constexpr int64_t kChunkBytes = 4 * kKiB;

  struct Counts {
    // How often the DiskGuard has begun to refuse batches.
    int64_t full_disks = 0;
    // Evictions while the disk was so full that they ignore the retention.
    int64_t early_evictions = 0;
    // Tasks that a loop has accepted in RunNow.
    int64_t nested_tasks = 0;
  };

  // Formats the disk.
  BrokerNode(const BrokerWorld& world, BrokerId id);
  ~BrokerNode();

  BrokerId id() const { return id_; }
  bool up() const { return life_ != nullptr; }
  // Whether a clean stop has begun.
  bool stopping() const;
  // Number of starts.
  int64_t lives() const { return lives_; }
  // Whether the last run ended with a clean stop.
  bool stopped_cleanly() const { return stopped_cleanly_; }
  support::FaultFiles& files() { return *files_; }
  // The folder of a partition.
  static std::string PathOf(const TopicPartition& key);
  // Records that all runs removed, because another leader did not have them.
  int64_t truncated_records() const;
  // The tables of committed offsets, and how often all runs have rebuilt one.
  offsets::MemoryOffsetStore& store() { return *store_; }
  int64_t rebuilt_tables() const;
  // The sums of all runs.
  Counts counts() const;

  // Resizes the disk; nullopt makes it unlimited. Later disks get this size
  // too.
  void SetDiskBytes(std::optional<int64_t> bytes);
  // Another program fills the disk until at most `bytes` are free. Its files
  // vanish with nullopt, and when the disk is resized, replaced or loses power.
  void SetFreeBytes(std::optional<int64_t> bytes);
  int64_t used_bytes() const { return files_->disk().UsedBytes(); }
  // True if the node runs and its DiskGuard refuses batches.
  bool disk_full() const;

  void Start();
  // The process dies, and its files remain as they are.
  void Kill();
  // Unsynced data is lost, and the peers notice only the silence. Also for a
  // node that is down.
  void CutPower();
  // Hands over, closes all logs and ends. Look completes it.
  void BeginStop();
  // Replaces the disk of a node that is down by an empty one.
  void ReplaceDisk();
  // Removes the folder of a partition from a node that is down.
  void RemoveLog(const TopicPartition& key);
  // Returns false if the node, which is down, has no journal.
  bool RemoveJournal();
  // Whether a segment of the log on the disk has any bytes.
  bool HasRecords(const TopicPartition& key);

  // Keeps a copy of the disk, like a snapshot of a volume.
  void TakeCopy();
  bool has_copy() const { return copy_ != nullptr; }
  // Replace the disk, or one log, of a node that is down by the copy.
  void RestoreDisk();
  void RestoreLog(const TopicPartition& key);
  // Returns the paths of the files of a log that end with `suffix`.
  std::vector<std::string> FilesOf(const TopicPartition& key,
                                   std::string_view suffix = "");
  // Sets the wall clock of the machine, relative to the true time.
  void SetClockAhead(absl::Duration ahead);
  // Whether the disk of a running node hangs. It answers again after a restart.
  void SetStalled(bool stalled);
  bool stalled() const;

  // The following methods need a running node.
  broker::PartitionTable& table();
  broker::Coordinator& coordinator();
  support::SimEventLoop& coordinator_loop();
  support::SimWorkerPool& table_worker();
  broker::QueueRouter& queues();
  broker::QueueDispatcher& dispatcher();
  broker::RemoteAdmin& remote_admin();
  const broker::BrokerContext& context() const;
  // Moves only the clock of the RemoteAgent, so that no comparison of clocks
  // notices the error.
  void SetRemoteClockAhead(absl::Duration ahead);
  std::string RemoteProblems();
  // The number of tasks that the partition loops of this run have begun.
  int64_t partition_tasks() const;
  // Returns null if the broker does not have the partition.
  std::shared_ptr<broker::Partition> Find(const TopicPartition& key);
  const image::ClusterImage& image() const;
  // Whether the controllers know this run.
  std::optional<BrokerEpoch> epoch() const;
  // Passes the batch to its partition. It is always answered while the process
  // runs.
  void Produce(const TopicPartition& key, broker::ProducedBatch batch);
  // With `rolls`, a leader first closes its active segment.
  void Compact(const TopicPartition& key, bool rolls = true);
  // Removes the records below `offset`. `done` is called when no replica can
  // bring them back.
  void Trim(const TopicPartition& key, Offset offset,
            std::function<void(const absl::Status&)> done);

  // Called after every task. Checks evictions, and completes a clean stop.
  void Look();

 private:
  struct Life;

  void End(bool silently);
  log::LogDirectory::Options OptionsOn(env::FileSystem* files,
                                       const env::Clock* clock) const;
  // S1 and S2: a start finds all that the last run has called durable, and
  // nothing that it has removed.
  void CheckLastLogs();
  // O1: a replica evicts only records that the metadata on its disk knows to be
  // in the store.
  void CheckEvictions();
  void Mount(std::unique_ptr<support::FaultFiles> files);

  const BrokerWorld world_;
  const BrokerId id_;
  // The logs that were open when the last run ended.
  struct LastLog {
    log::PartitionLog::Facts facts;
    // It tells recovery whether the log may end after a gap.
    log::LogConfig config;
  };
  std::map<TopicPartition, LastLog> last_logs_;

  std::optional<int64_t> disk_bytes_ = world_.disk_bytes;
  std::unique_ptr<support::FaultFiles> files_;
  std::shared_ptr<offsets::MemoryOffsetStore> store_;
  std::unique_ptr<support::FaultFiles> copy_;
  env::CorrectedClock machine_clock_{world_.scheduler->clock()};
  int64_t boots_ = 0;
  std::unique_ptr<Life> life_;
  int64_t lives_ = 0;
  int64_t disks_ = 0;
  bool stopped_cleanly_ = false;
  // It lacks the nested tasks of the present run.
  Counts counts_;
  // Of the runs that have ended.
  int64_t truncated_records_ = 0;
  int64_t rebuilt_tables_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_BROKER_NODE_H_
