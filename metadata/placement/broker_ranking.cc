#include "metadata/placement/broker_ranking.h"

namespace barnabas::placement {

void BrokerRanking::Set(int broker, int rack, const Rank& rank) {
  if (broker >= std::ssize(ranks_)) ranks_.resize(broker + 1);
  if (rack >= std::ssize(racks_)) racks_.resize(rack + 1);
  std::optional<Rank>& present = ranks_[broker];
  if (present == rank) return;
  if (present.has_value()) racks_[rack].erase({*present, broker});
  present = rank;
  racks_[rack].emplace(rank, broker);
}

int BrokerRanking::Best(absl::FunctionRef<int(int)> same_rack, Rank limit,
                        absl::FunctionRef<bool(int)> accepts) const {
  const int64_t same_rack_max = std::exchange(limit.same_rack, 0);
  std::pair<Rank, int> best(kAnyRank, kNobody);
  for (int rack = 0; rack < std::ssize(racks_); ++rack) {
    const int neighbours = same_rack(rack);
    if (neighbours > same_rack_max) continue;
    for (std::pair<Rank, int> each : racks_[rack]) {
      if (each.first > limit) break;
      each.first.same_rack = neighbours;
      if (each >= best) break;
      if (accepts(each.second)) best = each;
    }
  }
  return best.second;
}

}  // namespace barnabas::placement
