// MoveSchedule: which changes of a draft begin now, and why the others wait.
//
// A change waits for the mode, for stable brokers, for the copies of earlier
// goals, and for its targets to finish other copies.
#ifndef BARNABAS_CONTROLLER_BALANCE_MOVE_SCHEDULE_H_
#define BARNABAS_CONTROLLER_BALANCE_MOVE_SCHEDULE_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "controller/balance/plan_draft.h"

namespace barnabas::balance {

class MoveSchedule {
 public:
  // `draft` must outlive this object. It begins the rests of the partitions.
  explicit MoveSchedule(const PlanDraft& draft);

  const std::vector<PlannedMove>& moves() const { return moves_; }
  // Whether balance.mode includes the goal.
  bool IsOn(v1::BalanceGoal goal) const;
  // Not empty if too many brokers are down for any move that nobody asked for.
  const std::string& outage() const { return outage_; }
  // Why the first waiting change of a goal waits, or an empty text.
  std::string WaitOf(v1::BalanceGoal goal) const;

 private:
  struct Copies {
    int all = 0;
    int large = 0;
  };

  void ObserveBrokers();
  void CountCopy(int partition, BrokerId target, v1::BalanceGoal goal);
  // Returns why a change waits, or an empty text.
  std::string FindWait(const PlanDraft::Change& change,
                       const std::vector<BrokerId>& targets);
  void Add(const PlanDraft::Change& change);
  void FinishCopiedMoves();

  const ClusterModel& model_;

  std::string outage_;
  std::string instability_;
  // Whether one of the first three goals copies.
  bool repairing_ = false;
  std::map<BrokerId, Copies> copies_;
  std::map<v1::BalanceGoal, std::string> waits_;
  std::vector<PlannedMove> moves_;
};

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_MOVE_SCHEDULE_H_
