// Spreads the replicas of a layout over racks, and makes their numbers equal.
//
// `partition reassign --over` and the automatic moves both use it. Only members
// give and get replicas, and all must have Standing::kReady. Each step strictly
// improves its measure and harms none of the earlier ones, so repeated calls
// end.
#ifndef BARNABAS_METADATA_PLACEMENT_LEVELING_H_
#define BARNABAS_METADATA_PLACEMENT_LEVELING_H_

#include "metadata/placement/replica_layout.h"

namespace barnabas::placement {

// Permits every step and applies it. Subclasses add their own conditions.
class StepRules {
 public:
  explicit StepRules(ReplicaLayout* layout) : layout_(layout) {}
  virtual ~StepRules() = default;

  ReplicaLayout& layout() const { return *layout_; }

  // These two are asked only about steps that would be an improvement.
  virtual bool MayMove(int /*partition*/, int /*from*/) { return true; }
  virtual bool Allows(const Step& /*step*/) { return true; }
  // The cheapest partitions move first.
  virtual double CostOf(int /*partition*/) const { return 0; }
  virtual void Take(const Step& step) { layout_->Apply(step); }
  // Whether enough steps have been taken for now.
  virtual bool HasEnough() const { return false; }

 private:
  ReplicaLayout* const layout_;
};

// Moves replicas that share a rack to racks with fewer of their partition.
void SpreadOverRacks(StepRules& rules);

// Moves replicas while two members differ by two, first of each topic and then
// in total.
void LevelReplicas(StepRules& rules);

// The same for preferred leaders, among the replicas of each partition.
void LevelLeaders(StepRules& rules);

}  // namespace barnabas::placement

#endif  // BARNABAS_METADATA_PLACEMENT_LEVELING_H_
