// PlanDraft: the steps that the goals have taken, and the rules for further
// ones.
//
// The goals run one after the other. A partition changes for only one of them
// in a plan, so that each move can wait or begin by itself. The rules note why
// they have refused a step.
#ifndef BARNABAS_CONTROLLER_BALANCE_PLAN_DRAFT_H_
#define BARNABAS_CONTROLLER_BALANCE_PLAN_DRAFT_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/balance/cluster_model.h"
#include "metadata/placement/leveling.h"

namespace barnabas::balance {

// Why a step is refused. The first group concerns the partition, and the second
// one the broker that would get it.
enum class Obstacle {
  kNoLeader,
  kManualMove,
  kNoSize,
  kNoBroker,
  kStalled,
  kPaused,
  kPinned,
  kResting,

  kNoReport,
  kNoSpace,
  kFailedMove,
};

class PlanDraft : public placement::StepRules {
 public:
  // This bounds the time of one plan. The next ones continue.
  static constexpr int kChangesMax = 5000;
  // The share of a disk up to which a decommission may fill it, or a repair
  // without which producers are refused. Other moves keep the disk limit.
  static constexpr double kRepairShare = 0.95;

  enum class Kind {
    kOrdinary,
    // An operator has asked for it, so it begins in any mode.
    kRequested,
    // It adds a replica to a topic that was created with too few.
    kGrowth,
    // It takes back a part of a running move.
    kCancellation,
  };
  struct Change {
    int partition = 0;
    v1::BalanceGoal goal = v1::BALANCE_GOAL_UNSPECIFIED;
    Kind kind = Kind::kOrdinary;
  };
  struct Refusal {
    v1::BalanceGoal goal;
    Obstacle obstacle;
    // The number of a topic or a broker.
    int subject;

    auto operator<=>(const Refusal&) const = default;
  };
  struct Example {
    int partition = 0;
    Kind kind = Kind::kOrdinary;
  };
  // Why a disk stays above the limit. If neither of the first two fields is
  // set, no other broker has room.
  struct FullDisk {
    bool has_other_files = false;
    std::optional<Obstacle> obstacle = std::nullopt;
    // A partition with that obstacle.
    int partition = 0;
    // The smallest replica that could move.
    double smallest_bytes = 0;
  };

  explicit PlanDraft(ClusterModel* model);

  ClusterModel& model() const { return model_; }
  // The following steps belong to this goal.
  void Begin(v1::BalanceGoal goal);
  void set_kind(Kind kind) { kind_ = kind; }

  bool MayMove(int partition, int from) override;
  bool Allows(const Step& step) override;
  double CostOf(int partition) const override {
    return model_.partitions()[partition].bytes;
  }
  void Take(const Step& step) override;
  bool HasEnough() const override { return changes_.size() >= kChangesMax; }

  // The share of a disk up to which other moves may fill it.
  double TargetShare() const { return model_.settings().disk_share - 0.05; }
  // The share at which moves off a disk end.
  double RelievedShare() const { return model_.settings().disk_share - 0.1; }
  // The share of its disk that `to` uses at most after the step.
  double ShareAfter(const Step& step) const;
  // The conditions of MayMove, and those of Allows for the broker, without a
  // note.
  std::optional<Obstacle> CheckSource(int partition, int from) const;
  std::optional<Obstacle> CheckTarget(const Step& step) const;
  // Less load than this is no reason for a step.
  double load_min() const { return load_min_; }
  double mean_load() const { return mean_load_; }

  // Notes an obstacle, and returns false.
  bool Refuse(Obstacle obstacle, int partition, int broker = kNobody);
  // Notes a condition that will count if it lasts. The first one is shown.
  void Await(const std::string& what) { awaited_.emplace(goal_, what); }
  // Notes that the load of a broker is uneven, with or without steps.
  void NoteUnevenLoad(int broker) { uneven_loads_.insert(broker); }
  void NoteFullDisk(int broker, FullDisk why) { full_disks_[broker] = why; }
  // Notes a replica of a leaving broker for which no disk has room.
  void NoteUnplaced(int partition) { unplaced_.push_back(partition); }

  const std::vector<Change>& changes() const { return changes_; }
  const std::map<Refusal, Example>& refusals() const { return refusals_; }
  const std::map<v1::BalanceGoal, std::string>& awaited() const {
    return awaited_;
  }
  const std::set<int>& uneven_loads() const { return uneven_loads_; }
  const std::map<int, FullDisk>& full_disks() const { return full_disks_; }
  const std::vector<int>& unplaced() const { return unplaced_; }

 private:
  bool IsPinned(int partition, BrokerId source) const;
  bool Rests(int partition) const;
  // The share of its disk up to which the step may fill its target.
  double ShareMax(const Step& step) const;
  bool KeepsLoadEven(const Step& step) const;

  ClusterModel& model_;

  v1::BalanceGoal goal_ = v1::BALANCE_GOAL_UNSPECIFIED;
  Kind kind_ = Kind::kOrdinary;
  double mean_load_ = 0;
  double load_min_ = 0;

  std::vector<Change> changes_;
  // The position in `changes_` for each partition, or kNobody.
  std::vector<int> change_of_;
  std::map<Refusal, Example> refusals_;
  std::map<v1::BalanceGoal, std::string> awaited_;
  std::set<int> uneven_loads_;
  std::map<int, FullDisk> full_disks_;
  std::vector<int> unplaced_;
};

// The distance from the mean load at which a broker's load counts as uneven.
double LoadTolerance(double mean);

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_PLAN_DRAFT_H_
