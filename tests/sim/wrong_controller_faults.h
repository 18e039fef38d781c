// WrongControllerFaults: gives one controller at a time wrong state.
//
// The faults are an older copy of the disk, a lost file, a flipped bit, a wrong
// clock and a disk that hangs. A disk becomes wrong only while the other two
// controllers have the same term and every entry, because Raft needs a majority
// that remembers its votes and entries.
#ifndef BARNABAS_TESTS_SIM_WRONG_CONTROLLER_FAULTS_H_
#define BARNABAS_TESTS_SIM_WRONG_CONTROLLER_FAULTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "absl/functional/function_ref.h"
#include "tests/sim/controller_node.h"
#include "tests/sim/replication_faults.h"

namespace barnabas::sim {

class WrongControllerFaults {
 public:
  WrongControllerFaults(const ReplicationFaults::Deps& deps,
                        absl::FunctionRef<int64_t(int64_t end)> draw);

  // Causes the faults of one step. A new one needs `may_begin`.
  void Step(bool may_begin);
  // Whether no controller has wrong state now.
  bool IsQuiet() const {
    return wrong_disk_ == nullptr && wrong_clock_ == nullptr &&
           stalled_ == nullptr;
  }
  // Null if all clocks are right.
  const ControllerNode* wrong_clock() const { return wrong_clock_; }
  bool has_stalled_disk() const { return stalled_ != nullptr; }
  // Lets the disk answer again.
  void Heal();

  int64_t count() const { return count_; }

 private:
  // Returns the end of the log of the other controllers, if they agree on it
  // and on their leader.
  std::optional<LogIndex> EndWithout(const ControllerNode& controller) const;
  void ChangeDisk(ControllerNode& controller, int64_t kind, int64_t choice);

  const ReplicationFaults::Deps deps_;
  const double rate_;

  std::map<NodeId, std::unique_ptr<support::FaultFiles>> copies_;
  ControllerNode* wrong_disk_ = nullptr;
  // Its disk counts as wrong until it has the entries below.
  LogIndex needed_end_;
  ControllerNode* wrong_clock_ = nullptr;
  ControllerNode* stalled_ = nullptr;
  int64_t count_ = 0;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_WRONG_CONTROLLER_FAULTS_H_
