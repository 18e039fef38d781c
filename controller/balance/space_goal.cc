// The goal "space".
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/balance/goals.h"

namespace barnabas::balance {
namespace {

// The bytes that must leave a disk until it is 10 points below the threshold.
double SurplusOf(const PlanDraft& draft, int broker) {
  const ClusterModel::Broker& facts = draft.model().brokers()[broker];
  return facts.used - draft.RelievedShare() * facts.capacity;
}

// `offered` has the sizes of the broker's partitions, the smallest first.
void Relieve(PlanDraft& draft, int from,
             const std::vector<std::pair<double, int>>& offered) {
  const ClusterModel& model = draft.model();
  placement::ReplicaLayout& layout = draft.layout();
  double room = 0;
  for (const int member : model.members()) {
    const ClusterModel::Broker& other = model.brokers()[member];
    if (other.reported)
      room = std::max(room, draft.TargetShare() * other.capacity - other.peak);
  }
  const auto move = [&](int partition) {
    if (draft.HasEnough() || draft.CostOf(partition) > room ||
        !layout.Has(partition, from) || !draft.MayMove(partition, from))
      return;
    // Refused producers are worse than two replicas in one rack.
    const placement::Rank limit =
        model.brokers()[from].full && model.NeedsReplica(partition, from)
            ? placement::kAnyRank
            : layout.RackLimit(partition, from);
    const int to = layout.Choose(partition, from, limit, [&](int each) {
      return SurplusOf(draft, each) < 0 &&
             draft.Allows({partition, from, each});
    });
    if (to != kNobody) draft.Take({partition, from, to});
  };
  // The largest that are needed in whole, and then the smallest that suffices.
  for (auto at = offered.rbegin(); at != offered.rend(); ++at) {
    if (at->first <= SurplusOf(draft, from)) move(at->second);
  }
  for (const auto& [bytes, partition] : offered) {
    if (SurplusOf(draft, from) > 0) move(partition);
  }
}

// Finds what an operator must change first, if the disk stays above its limit.
void ExplainExcess(PlanDraft& draft, int broker,
                   const std::vector<std::pair<double, int>>& offered) {
  const ClusterModel::Broker& facts = draft.model().brokers()[broker];
  double excess = facts.used - facts.retained -
                  draft.model().settings().disk_share * facts.capacity;
  if (excess + facts.retained <= 0) return;
  PlanDraft::FullDisk why;
  double held = 0;
  for (const auto& [cost, partition] : offered) {
    if (!draft.layout().Has(partition, broker)) continue;
    const double bytes =
        std::max(cost, draft.model().BytesOn(partition, facts.state->id));
    if (const auto obstacle = draft.CheckSource(partition, broker)) {
      held += bytes;
      why.obstacle = obstacle;
      why.partition = partition;
    } else {
      excess -= bytes;
      if (why.smallest_bytes == 0) why.smallest_bytes = cost;
    }
  }
  if (excess <= 0) why.obstacle.reset();
  if (excess > held) why = {.has_other_files = true};
  draft.NoteFullDisk(broker, why);
}

}  // namespace

void PlanSpace(PlanDraft& draft) {
  const ClusterModel& model = draft.model();
  std::map<int, std::vector<std::pair<double, int>>> offers;
  std::vector<std::pair<double, int>> fullest;
  for (const int member : model.members()) {
    const ClusterModel::Broker& broker = model.brokers()[member];
    if (!broker.reported) continue;
    const double share = broker.used / broker.capacity;
    const bool above = share > model.settings().disk_share;
    Excess& excess = broker.observed->space;
    excess.Update(above, SurplusOf(draft, member) <= 0, model.now(),
                  model.settings().Confirmation());
    if (excess.IsPending())
      draft.Await(absl::StrCat("the disk of broker ", broker.state->id.value(),
                               " has only just passed the limit"));
    if (!excess.counts()) continue;
    offers.try_emplace(member);
    fullest.emplace_back(-share, member);
  }
  for (int i = 0; !offers.empty() && i < model.layout().size(); ++i) {
    for (const int each : model.layout().ReplicasOf(i)) {
      const auto found = offers.find(each);
      if (found == offers.end()) continue;
      const BrokerId id = model.brokers()[each].state->id;
      if (draft.CostOf(i) > 0 || model.BytesOn(i, id) > 0)
        found->second.emplace_back(draft.CostOf(i), i);
    }
  }
  std::sort(fullest.begin(), fullest.end());
  for (const auto& [share, broker] : fullest) {
    std::sort(offers[broker].begin(), offers[broker].end());
    Relieve(draft, broker, offers[broker]);
    if (!draft.HasEnough()) ExplainExcess(draft, broker, offers[broker]);
  }
}

}  // namespace barnabas::balance
