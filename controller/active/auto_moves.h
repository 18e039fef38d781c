// AutoMoves: the active controller's side of automatic moves.
//
// It keeps the brokers' reports, asks for one plan at a time, and turns the
// plan into records. A plan comes from an older image, so each move is checked
// again. Nothing here reads all partitions, and nothing is persistent.
#ifndef BARNABAS_CONTROLLER_ACTIVE_AUTO_MOVES_H_
#define BARNABAS_CONTROLLER_ACTIVE_AUTO_MOVES_H_

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "controller/balance/balance_planner.h"
#include "controller/planner/yield_planner.h"
#include "metadata/config/balance_settings.h"

namespace barnabas::active {

class AutoMoves {
 public:
  using Input = std::shared_ptr<const balance::BalanceInput>;
  using Plan = std::shared_ptr<const balance::BalancePlan>;
  struct Changes {
    planner::Records records;
    planner::Yields yields;
  };

  // `now` is the beginning of the term.
  explicit AutoMoves(absl::Duration now = absl::ZeroDuration()) : asked_(now) {}

  void OnHeartbeat(BrokerId broker,
                   const internal::v1::BrokerHeartbeat& heartbeat,
                   absl::Duration now);
  // Also drops the present plan.
  void OnManualMove(absl::Duration now) { manual_move_ = now; }
  // The next plan is due at once, and also hands partitions to their preferred
  // leaders among `steady`.
  void WantLeaders(std::set<BrokerId> steady) { steady_ = std::move(steady); }
  // Ignores a plan for which this object has not asked. `plan` is null if no
  // worker could make it.
  void OnPlanned(const Input& input, Plan plan, absl::Duration now);

  balance::BalanceInput InputFor(const image::ClusterImage& image,
                                 absl::Duration now) const;
  // When the next plan is due. It is infinite while one is being made.
  absl::Duration NextPlan(const image::ClusterImage& image,
                          const config::BalanceSettings& settings) const;
  Input Ask(const image::ClusterImage& image, absl::Duration now);

  bool HasChanges() const { return plan_ != nullptr; }
  // Returns the next part of the plan, which is small enough for the loop.
  Changes TakeChanges(const image::ClusterImage& image,
                      absl::FunctionRef<bool(BrokerId)> connected);

  const std::vector<v1::HealthFinding>& findings() const { return findings_; }
  const std::vector<v1::HealthFinding>& notes() const { return notes_; }

 private:
  std::map<BrokerId, balance::BrokerReport> reports_;
  absl::Duration manual_move_ = -absl::InfiniteDuration();
  std::shared_ptr<const balance::Observations> observations_;
  std::vector<v1::HealthFinding> findings_;
  std::vector<v1::HealthFinding> notes_;
  std::optional<std::set<BrokerId>> steady_;

  // The last request, and how long its plan took.
  Input awaited_;
  absl::Duration asked_;
  LogIndex version_{-1};
  absl::Duration took_;

  // The plan that is being applied, and its next move and yield.
  Plan plan_;
  size_t next_ = 0;
  size_t next_yield_ = 0;
};

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_AUTO_MOVES_H_
