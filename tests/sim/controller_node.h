// ControllerNode: a simulated controller with its disk, over several restarts.
//
// It runs the real quorum, log, driver and active controller on simulated time,
// files and network. A run ends with a power cut, which loses unsynced data, or
// with an error of the controller itself.
#ifndef BARNABAS_TESTS_SIM_CONTROLLER_NODE_H_
#define BARNABAS_TESTS_SIM_CONTROLLER_NODE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "controller/quorum/bootstrap.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/quorum/snapshot_taker.h"
#include "controller/service/active_driver.h"
#include "storage/env/corrected_clock.h"
#include "storage/log/log_directory.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/sim_network.h"
#include "tests/support/fault_files.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::sim {

// The partitions of __consumer_offsets. More would only make runs slower.
inline constexpr int32_t kSimOffsetsPartitions = 2;

// All must outlive the node.
struct ControllerWorld {
  support::SimScheduler* scheduler = nullptr;
  SimNetwork* network = nullptr;
  ControllerChecker* checker = nullptr;
  Uuid cluster;
  // The longest time of a worker task, which determines the speed of the disk.
  absl::Duration disk_time_max;
  // Level of the feature "metadata".
  int32_t metadata_level = 2;
  // Called with a description of each event.
  std::function<void(const std::string&)> note = [](const std::string&) {};
  quorum::SnapshotPolicy snapshots;
  // Called with the image after each committed entry, for each controller.
  std::function<void(const image::ClusterImage&)> on_committed =
      [](const image::ClusterImage&) {};
};

class ControllerNode {
 public:
  // Formats the disk. Without `voters`, the node joins later.
  ControllerNode(const ControllerWorld& world, const quorum::Voter& self,
                 const std::vector<quorum::Voter>& voters);
  ~ControllerNode();

  const quorum::Voter& self() const { return self_; }
  raft::ReplicaKey key() const { return {self_.id, self_.directory}; }

  void Start();
  // A power cut.
  void Crash();
  // Makes the disk hang, or continue.
  void SetStalled(bool stalled);
  // Flips a bit in the latest snapshot of a stopped node. Returns false if the
  // node could not recover with an older one and its log.
  bool DamageSnapshot(uint64_t where);
  // Starts the node with `disk` instead of its own. If it refuses to start with
  // that, it stays down and keeps its own.
  bool StartWith(std::unique_ptr<support::FaultFiles> disk);
  // Returns the disk as it would be after a power cut.
  std::unique_ptr<support::FaultFiles> CopyDisk();
  // The files of the data directory and of the folders in it.
  std::vector<std::string> Paths();
  void SetClockAhead(absl::Duration ahead);
  bool up() const { return life_ != nullptr; }
  // Number of starts.
  int64_t lives() const { return lives_; }
  // The driver of the present run.
  controller::ActiveDriver& driver();
  quorum::MetadataQuorum& quorum();
  support::SimEventLoop& loop();
  support::FaultFiles& files() { return *files_; }

  // Called after every task. Checks whether the node leads, and ends a run that
  // has failed.
  void Look();

 private:
  struct Life;

  absl::Status Open();

  const ControllerWorld world_;
  const quorum::Voter self_;

  env::CorrectedClock clock_{world_.scheduler->clock()};
  std::unique_ptr<support::FaultFiles> files_;
  std::unique_ptr<Life> life_;
  int64_t lives_ = 0;
  // The log start after the last run.
  LogIndex log_start_;
};

// Returns the node that leads in the latest term, or nullptr.
ControllerNode* LeaderAmong(
    const std::vector<std::unique_ptr<ControllerNode>>& nodes);

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_CONTROLLER_NODE_H_
