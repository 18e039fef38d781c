// WrongStateFaults: gives one node at a time wrong state, and checks what
// `cluster health` says about it (W4).
//
// The faults are an older copy of the disk or of one log, lost files, flipped
// bits, a wrong clock and a disk that hangs. A log becomes wrong only while
// another replica has all committed records and the cluster can know that. The
// faults of ReplicationFaults continue meanwhile. WrongControllerFaults has
// those of controllers.
//
// It also cuts a leader off from all other nodes, and checks P17.
#ifndef BARNABAS_TESTS_SIM_WRONG_STATE_FAULTS_H_
#define BARNABAS_TESTS_SIM_WRONG_STATE_FAULTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "storage/env/clock.h"
#include "tests/sim/controller_checker.h"
#include "tests/sim/replication_faults.h"
#include "tests/sim/wrong_controller_faults.h"

namespace barnabas::sim {

class WrongStateFaults {
 public:
  struct Counts {
    int64_t old_copies = 0;
    int64_t lost_files = 0;
    int64_t flipped_bits = 0;
    int64_t wrong_clocks = 0;
    int64_t stalled_disks = 0;
    int64_t wrong_controllers = 0;
    int64_t isolated_brokers = 0;
  };

  // The value of disk.stall.timeout.ms in the simulation.
  static constexpr absl::Duration kStallTimeout = absl::Milliseconds(500);
  // That of broker.session.timeout.ms.
  static constexpr absl::Duration kSessionTimeout = absl::Milliseconds(1500);

  // All arguments except `draw` must outlive this object.
  WrongStateFaults(const ReplicationFaults::Deps& deps, const env::Clock* clock,
                   ControllerChecker* violations,
                   absl::FunctionRef<int64_t(int64_t end)> draw);

  // Causes the faults of one step.
  void Step();
  // May change the disk of a broker that is about to start. Returns false if
  // the broker must stay down.
  bool BeforeStart(BrokerNode& broker);
  // May keep the result of a handover from the leader that proposes it.
  void OnProposed(const internal::v1::AlterPartitionsRequest& request);
  // A producer has got an acknowledgement.
  void OnReceipt(const TopicPartition& key, v1::Acks acks,
                 const broker::ProduceReceipt& receipt);
  bool has_wrong_clock() const { return wrong_clock_ != nullptr; }
  // Lets disks answer again. A wrong clock stays.
  void Heal();
  // Reads the wrong logs, as the background check does.
  void Verify();
  void CheckHealth();

  const Counts& counts() const { return counts_; }

 private:
  struct Rates {
    double old_disk = 0;
    double old_log = 0;
    double lost_files = 0;
    double flip = 0;
    double clock = 0;
    double stall = 0;
    double verify = 0;
    double slow_handover = 0;
    double isolate = 0;
  };

  void ChangeMachine(BrokerNode& broker);
  // Cuts the links of the isolated broker again, because other faults heal
  // them.
  void Isolate();
  // Whether the log of `broker` ends with records that were never committed.
  bool HasLeftover(BrokerNode& broker, const TopicPartition& key) const;
  // Whether no node has wrong state now.
  bool IsQuiet() const;
  // `convicts_itself`: the broker still has its exact high watermark.
  bool MayBeWrong(const BrokerNode& broker, const SimPartition& partition,
                  bool convicts_itself) const;
  void RemoveJournal(BrokerNode& broker);
  void RemoveFiles(BrokerNode& broker, const TopicPartition& key,
                   int64_t choice);
  void FlipBit(BrokerNode& broker, const TopicPartition& key, int64_t choice);
  // Returns what `cluster health` must name now, by kind and subject.
  std::set<std::pair<int, std::string>> Problems(
      const image::ClusterImage& image);

  const ReplicationFaults::Deps deps_;
  const env::Clock* const clock_;
  ControllerChecker* const violations_;

  WrongControllerFaults controllers_;
  Rates rates_;
  Counts counts_;
  BrokerNode* wrong_clock_ = nullptr;
  // The last wrong log has flipped bits, which only a reader finds.
  bool flipped_ = false;
  bool healed_ = false;
  absl::Duration others_wait_until_;
  BrokerNode* isolated_ = nullptr;
  absl::Duration isolated_since_;
  // Brokers whose copy has such a leftover, in the partition of this number.
  std::map<BrokerId, int64_t> leftovers_;
  // Since when each problem has lasted with all connections to one controller.
  std::map<std::pair<int, std::string>, absl::Duration> problems_;
  const ControllerNode* controller_ = nullptr;
  int64_t controller_life_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_WRONG_STATE_FAULTS_H_
