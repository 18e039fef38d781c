// The goal "load".
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/balance/goals.h"

namespace barnabas::balance {
namespace {

class LoadLeveling {
 public:
  explicit LoadLeveling(PlanDraft& draft)
      : draft_(draft),
        model_(draft.model()),
        layout_(model_.layout()),
        mean_(draft.mean_load()),
        margin_(LoadTolerance(mean_) / 2) {
    for (const int member : model_.members()) Rank(member);
  }

  // With `gentle`, no step takes a broker out of the margin on the other side.
  void ChangeLeaders(bool gentle) {
    std::vector<std::pair<double, int>> busiest;
    for (int i = 0; i < layout_.size(); ++i) {
      const auto& replicas = layout_.ReplicasOf(i);
      if (replicas.size() > 1)
        busiest.emplace_back(-model_.LoadOf({i, replicas[0], replicas[1]}), i);
    }
    std::sort(busiest.begin(), busiest.end());
    for (const auto& [negative_load, partition] : busiest) {
      if (draft_.HasEnough() || -negative_load < draft_.load_min()) return;
      Step step{partition, layout_.ReplicasOf(partition)[0], kNobody};
      double limit = TargetLoadMax(step.from, -negative_load, gentle);
      for (const int each : layout_.ReplicasOf(partition)) {
        if (!layout_.IsMember(each) || LoadOf(each) > limit ||
            !(IsHot(step.from) || IsCold(each)) ||
            !draft_.Allows({partition, step.from, each}))
          continue;
        limit = LoadOf(each);
        step.to = each;
      }
      if (step.to != kNobody && draft_.MayMove(partition, kNobody)) Take(step);
    }
  }

  void MoveReplicas(bool gentle) {
    std::vector<std::tuple<double, int, int>> cheapest;
    for (int i = 0; i < layout_.size(); ++i) {
      for (const int from : layout_.ReplicasOf(i)) {
        const double load = model_.LoadOf({i, from, kNobody});
        if (load >= draft_.load_min() && LoadOf(from) > mean_)
          cheapest.emplace_back((draft_.CostOf(i) + 1) / load, i, from);
      }
    }
    std::sort(cheapest.begin(), cheapest.end());
    for (const auto& [cost, partition, from] : cheapest) {
      if (!draft_.HasEnough()) TryMove(partition, from, gentle);
    }
  }

 private:
  double LoadOf(int broker) const { return model_.brokers()[broker].load; }
  bool IsUneven(int broker) const {
    return model_.brokers()[broker].observed->load.counts();
  }
  bool IsHot(int broker) const {
    return IsUneven(broker) && LoadOf(broker) > mean_ + margin_;
  }
  bool IsCold(int broker) const {
    return IsUneven(broker) && LoadOf(broker) < mean_ - margin_;
  }

  // The most load that a broker may have to get `load` from `from`. It is
  // negative if none may. The difference of the two must shrink clearly.
  double TargetLoadMax(int from, double load, bool gentle) const {
    if (!layout_.IsMember(from) || LoadOf(from) <= mean_ ||
        (gentle && LoadOf(from) - load < mean_ - margin_))
      return -1;
    return std::min({IsHot(from) ? mean_ : mean_ - margin_,
                     LoadOf(from) - load / 0.75,
                     gentle ? mean_ + margin_ - load : mean_});
  }

  void TryMove(int partition, int from, bool gentle) {
    const double limit =
        TargetLoadMax(from, model_.LoadOf({partition, from, kNobody}), gentle);
    if (limit < 0) return;
    const placement::Rank bound{
        .same_rack = layout_.RackLimit(partition, from).same_rack,
        .total = static_cast<int64_t>(limit)};
    const int to =
        layout_.ChooseIn(by_load_, partition, from, bound, [&](int each) {
          return (IsHot(from) || IsCold(each)) &&
                 draft_.Allows({partition, from, each});
        });
    if (to != kNobody && draft_.MayMove(partition, from))
      Take({partition, from, to});
  }

  void Take(const Step& step) {
    draft_.Take(step);
    Rank(step.from);
    Rank(step.to);
  }

  void Rank(int broker) {
    by_load_.Set(broker, layout_.brokers()[broker].rack,
                 {.total = static_cast<int64_t>(LoadOf(broker))});
  }

  PlanDraft& draft_;
  const ClusterModel& model_;
  const planner::ImageLayout& layout_;
  const double mean_;
  const double margin_;

  placement::BrokerRanking by_load_;
};

}  // namespace

void PlanLoad(PlanDraft& draft) {
  const ClusterModel& model = draft.model();
  const double tolerance = LoadTolerance(draft.mean_load());
  bool uneven = false;
  for (const int member : model.members()) {
    const ClusterModel::Broker& broker = model.brokers()[member];
    const double distance = std::abs(broker.load - draft.mean_load());
    Excess& excess = broker.observed->load;
    excess.Update(distance > tolerance, distance <= tolerance / 2, model.now(),
                  model.settings().LoadWindow());
    if (excess.IsPending()) {
      draft.Await(
          absl::StrCat("the load of broker ", broker.state->id.value(),
                       " has been uneven for less than ",
                       absl::FormatDuration(model.settings().LoadWindow())));
    }
    if (excess.counts() && distance > tolerance) draft.NoteUnevenLoad(member);
    uneven |= excess.counts();
  }
  if (!uneven || draft.HasEnough()) return;
  LoadLeveling leveling(draft);
  for (const bool gentle : {true, false}) {
    if (model.settings().moves_leaders) leveling.ChangeLeaders(gentle);
    leveling.MoveReplicas(gentle);
  }
}

}  // namespace barnabas::balance
