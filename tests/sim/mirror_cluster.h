// MirrorCluster: a source, a target, runners and an operator.
//
// Each runner copies everything, as if it had lost contact with the others. A
// phase with faults comes first. Afterwards one runner must catch up, and each
// topic must be promoted, or fail over if its copy is unusable (M6).
#ifndef BARNABAS_TESTS_SIM_MIRROR_CLUSTER_H_
#define BARNABAS_TESTS_SIM_MIRROR_CLUSTER_H_

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "tests/sim/decisions.h"
#include "tests/sim/mirror_process.h"
#include "tests/sim/mirror_scheduler.h"
#include "tests/sim/mirror_source.h"
#include "tests/sim/mirror_target.h"
#include "tests/sim/mirror_workload.h"

namespace barnabas::sim {

class MirrorCluster {
 public:
  explicit MirrorCluster(const SimOptions& options);

  // `events` scales the phase with faults; 20,000 give about two minutes.
  MirrorOutcome Run(int64_t events);

 private:
  enum class Command { kPromote, kCancel, kFailOver, kResume, kAcceptLoss };
  struct Operation {
    MirrorProcess* process = nullptr;
    Command command = Command::kPromote;
    absl::Status result = {};
  };

  MirrorProcess* StartProcess(bool is_runner);
  MirrorProcess* StartRunner();
  void Disturb(MirrorProcess* process, int64_t number, double rate);
  void StepRunners();
  void RestoreSource();
  // Adds the faults that matter most when a command begins.
  void DisturbSwitch();
  void StepOperator();
  // An empty `topic` selects all that the command accepts.
  const Operation& Start(Command command, const std::string& topic);
  absl::Status Execute(const mirror::Link& link, Command command,
                       const std::string& topic);
  absl::Status Verify(const mirror::CopiedTopics& topics, bool only_ends);

  // The phase without faults.
  void Heal();
  // Accepts the loss of each topic that a restore has stopped, or fails it
  // over.
  void DecideAboutRestore();
  absl::Status Await(Command command, const std::string& topic);
  void Require(Command command, const std::string& topic);
  // Says what the runner still has to do, or returns an empty string.
  std::string Backlog();
  void PromoteAll();

  Decisions decisions_;
  MirrorScheduler scheduler_;
  MirrorSource source_;
  MirrorTarget target_{&scheduler_, &source_};
  MirrorWorkload workload_{&scheduler_, &decisions_, &source_};
  // A hasty operator starts commands while others run, and cancels often.
  const bool hasty_ = decisions_.Chance(0.4);
  const bool fails_over_ = decisions_.Chance(0.4);
  const bool restores_ = decisions_.Chance(0.3);

  // Also those that have ended.
  std::deque<MirrorProcess> processes_;
  std::deque<Operation> operations_;
  std::vector<MirrorProcess*> runners_;
  // The last runner learns that the others have left.
  bool runners_changed_ = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_CLUSTER_H_
