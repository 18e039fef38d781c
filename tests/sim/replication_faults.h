// ReplicationFaults: the faults and operations of a simulated cluster.
//
// The seed selects their kinds and frequency. Faults stay within what the
// guarantees cover: a broker may only lose records if another in-sync replica
// has all of them, and this one remains until the controllers know of the loss.
// With flush=os, the death of a process counts as such a loss, because the
// controllers cannot distinguish it from a power cut.
//
// Some runs have only planned changes: clean stops, moves, trims and new
// settings. They lose no record at all, also with acks=leader.
#ifndef BARNABAS_TESTS_SIM_REPLICATION_FAULTS_H_
#define BARNABAS_TESTS_SIM_REPLICATION_FAULTS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/sim/broker_node.h"
#include "tests/sim/controller_node.h"
#include "tests/sim/decisions.h"
#include "tests/sim/replication_checker.h"
#include "tests/sim/sim_links.h"
#include "tests/sim/sim_network.h"

namespace barnabas::sim {

class ReplicationFaults {
 public:
  // What happened in a run.
  struct Counts {
    int64_t crashes = 0;
    int64_t cut_links = 0;
    int64_t clean_stops = 0;
    int64_t lost_disks = 0;
    int64_t lost_logs = 0;
    int64_t full_disks = 0;
    int64_t trims = 0;
    int64_t moves = 0;
  };
  // All must outlive this object.
  struct Deps {
    Decisions* decisions = nullptr;
    const std::vector<std::unique_ptr<ControllerNode>>* controllers = nullptr;
    const std::vector<std::unique_ptr<BrokerNode>>* brokers = nullptr;
    const std::vector<SimPartition>* partitions = nullptr;
    // Between controllers, and between all other nodes.
    SimNetwork* quorum = nullptr;
    SimLinks* links = nullptr;
    ReplicationChecker* checker = nullptr;
    // A factor for the frequency of stops, crashes and cut links.
    double outages = 1;
    // Called when a broker is about to start; false keeps it down. May be null.
    // If it is set, all brokers are down more often.
    std::function<bool(BrokerNode&)> before_start = nullptr;
    // Whether a broker may lose its links to all controllers for long.
    bool deposes_unnoticed = false;
    // Whether it then also loses those to all brokers, for twice as long.
    bool isolates_deposed = false;
    // False if a partition has only one replica.
    bool replaces_disks = true;
    // It adds to the probability that all brokers end in one step.
    double all_down = 0;
    // The same for the move of a partition.
    double moves = 0;
    // A factor for the frequency of all moves.
    double move_factor = 1;
    // Whether brokers compact their logs.
    bool compacts = true;
    // The partition with this index often loses its oldest segment.
    std::optional<int64_t> loses_start = std::nullopt;
  };

  // `draw` returns a random number in [0, end).
  ReplicationFaults(const Deps& deps,
                    absl::FunctionRef<int64_t(int64_t end)> draw);

  // Causes the faults of one step.
  void Step();
  // Ends all faults and starts all nodes.
  void Heal();

  const Counts& counts() const { return counts_; }
  // Whether this run has only planned changes.
  bool planned_only() const { return planned_only_; }

  // Asks the leader for a trim. Returns false if the leader is down.
  static bool Trim(const Deps& deps, const TopicPartition& key, Offset target);

 private:
  // Probability of each fault in a step.
  struct Rates {
    double kill = 0;
    double power = 0;
    double stop = 0;
    double start = 0;
    double lost_disk = 0;
    double lost_log = 0;
    double full_disk = 0;
    double failed_journal = 0;
    double controller = 0;
    double cut = 0;
    double trim = 0;
    double compact = 0;
    double move = 0;
    double minimum = 0;
    double all_down = 0;
  };

  void EndAllBrokers();
  void OnBroker(BrokerNode& broker);
  void OnStoppedBroker(BrokerNode& broker);
  void OnController(ControllerNode& controller);
  void OnLinks();
  void DeposeUnnoticed();
  void OnPartition(const SimPartition& partition);
  void SetMinimum(const SimPartition& partition, int64_t minimum);
  void Move(const SimPartition& partition, int64_t first);

  // Whether another in-sync replica that runs has all committed records.
  bool IsCoveredWithout(const BrokerNode& broker,
                        const SimPartition& partition) const;
  bool MayEndUncleanly(const BrokerNode& broker) const;
  bool MayLoseLog(const BrokerNode& broker,
                  const SimPartition& partition) const;
  void NoteUncleanEnd(const BrokerNode& broker);

  const Deps deps_;

  Rates rates_;
  // The broker that reaches no controller, and for how many more steps.
  int32_t deposed_ = 0;
  int64_t deposed_steps_ = 0;
  bool planned_only_ = false;
  Counts counts_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_REPLICATION_FAULTS_H_
