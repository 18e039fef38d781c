#include "metadata/placement/leveling.h"

#include <algorithm>
#include <map>
#include <optional>
#include <queue>
#include <tuple>
#include <utility>
#include <vector>

namespace barnabas::placement {
namespace {

// Levels one topic, or the totals.
class ReplicaLeveling {
 public:
  ReplicaLeveling(StepRules& rules, std::optional<int> topic)
      : rules_(rules), layout_(rules.layout()), topic_(topic) {}

  // Moves replicas of the partitions [begin, end) off the members that have at
  // least `count_min`, always off the one with the most.
  void Run(int begin, int end, int64_t count_min) {
    // The partitions of each of these members, the cheapest last.
    std::map<int, std::vector<std::pair<double, int>>> offers;
    for (int partition = begin; partition < end; ++partition) {
      for (const int broker : layout_.ReplicasOf(partition)) {
        if (layout_.IsMember(broker) && CountOf(broker) >= count_min)
          offers[broker].emplace_back(-rules_.CostOf(partition), partition);
      }
    }
    std::priority_queue<std::tuple<int64_t, int64_t, int>> givers;
    const auto enqueue = [&](int broker) {
      givers.emplace(CountOf(broker), layout_.brokers()[broker].replicas,
                     broker);
    };
    for (auto& [broker, offered] : offers) {
      std::sort(offered.begin(), offered.end());
      enqueue(broker);
    }
    while (!givers.empty() && !rules_.HasEnough()) {
      const int from = std::get<2>(givers.top());
      givers.pop();
      auto& offered = offers[from];
      bool moved = false;
      for (; !moved && !offered.empty(); offered.pop_back())
        moved = TryMove(offered.back().second, from);
      if (moved) enqueue(from);
    }
  }

 private:
  int64_t CountOf(int broker) const {
    return topic_.has_value() ? layout_.CountOf(*topic_, broker)
                              : layout_.brokers()[broker].replicas;
  }

  int Choose(int partition, int from, ReplicaLayout::Accepts accepts) {
    const int64_t same_rack = layout_.RackLimit(partition, from).same_rack;
    const int64_t count_max = CountOf(from) - 2;
    if (topic_.has_value())
      return layout_.Choose(partition, from,
                            {same_rack, Standing::kReady, count_max, kAnyCount},
                            accepts);
    const int topic = layout_.partitions()[partition].topic;
    return layout_.ChooseByTotal(
        partition, from, {same_rack, Standing::kReady, 0, count_max},
        [&](int to) {
          return layout_.CountOf(topic, to) < layout_.CountOf(topic, from) &&
                 accepts(to);
        });
  }

  bool TryMove(int partition, int from) {
    if (Choose(partition, from, [](int) { return true; }) == kNobody ||
        !rules_.MayMove(partition, from))
      return false;
    const int to = Choose(partition, from, [&](int each) {
      return rules_.Allows({partition, from, each});
    });
    if (to != kNobody) rules_.Take({partition, from, to});
    return to != kNobody;
  }

  StepRules& rules_;
  ReplicaLayout& layout_;
  const std::optional<int> topic_;
};

// Returns whether it has changed a leader.
bool LevelLeadersOf(const ReplicaLayout::Topic& topic, StepRules& rules) {
  const ReplicaLayout& layout = rules.layout();
  std::map<int, int64_t> leaders;
  for (int partition = topic.begin; partition < topic.end; ++partition)
    ++leaders[layout.ReplicasOf(partition)[0]];
  const auto counts = [&](int broker) {
    return std::pair(leaders[broker], layout.brokers()[broker].leaders);
  };
  bool changed = false;
  for (int partition = topic.begin; partition < topic.end && !rules.HasEnough();
       ++partition) {
    const int from = layout.ReplicasOf(partition)[0];
    if (!layout.IsMember(from)) continue;
    // The new leader must have less than the old one has without this
    // partition.
    std::pair best(counts(from).first - 1, counts(from).second - 1);
    int to = kNobody;
    for (const int each : layout.ReplicasOf(partition)) {
      if (!layout.IsMember(each) || counts(each) >= best ||
          !rules.Allows({partition, from, each}))
        continue;
      best = counts(each);
      to = each;
    }
    if (to == kNobody || !rules.MayMove(partition, kNobody)) continue;
    rules.Take({partition, from, to});
    --leaders[from];
    ++leaders[to];
    changed = true;
  }
  return changed;
}

}  // namespace

void SpreadOverRacks(StepRules& rules) {
  ReplicaLayout& layout = rules.layout();
  const auto& brokers = layout.brokers();
  if (std::all_of(brokers.begin(), brokers.end(),
                  [](const auto& each) { return each.rack == 0; }))
    return;
  for (int partition = 0;
       partition < std::ssize(layout.partitions()) && !rules.HasEnough();
       ++partition) {
    const int topic = layout.partitions()[partition].topic;
    std::vector<std::tuple<int, int64_t, int>> sharing;
    for (const int each : layout.ReplicasOf(partition)) {
      if (layout.IsMember(each) &&
          layout.RackLimit(partition, each).same_rack > 0)
        sharing.emplace_back(layout.CountOf(topic, each),
                             brokers[each].replicas, each);
    }
    // The broker with the most replicas gives its own first.
    std::sort(sharing.rbegin(), sharing.rend());
    for (const auto& giver : sharing) {
      const int from = std::get<2>(giver);
      Rank limit = layout.RackLimit(partition, from);
      --limit.same_rack;
      if (layout.Choose(partition, from, limit, [](int) { return true; }) ==
              kNobody ||
          !rules.MayMove(partition, from))
        continue;
      const int to = layout.Choose(partition, from, limit, [&](int each) {
        return rules.Allows({partition, from, each});
      });
      if (to != kNobody) rules.Take({partition, from, to});
    }
  }
}

void LevelReplicas(StepRules& rules) {
  const ReplicaLayout& layout = rules.layout();
  std::vector<int> members;
  for (int broker = 0; broker < std::ssize(layout.brokers()); ++broker) {
    if (layout.IsMember(broker)) members.push_back(broker);
  }
  if (members.empty()) return;
  for (int topic = 0; topic < std::ssize(layout.topics()); ++topic) {
    if (rules.HasEnough()) return;
    int64_t fewest = kAnyCount;
    for (size_t i = 0; i < members.size() && fewest > 0; ++i)
      fewest = std::min<int64_t>(fewest, layout.CountOf(topic, members[i]));
    ReplicaLeveling(rules, topic)
        .Run(layout.topics()[topic].begin, layout.topics()[topic].end,
             fewest + 2);
  }
  int64_t fewest = kAnyCount;
  for (const int member : members)
    fewest = std::min(fewest, layout.brokers()[member].replicas);
  ReplicaLeveling(rules, std::nullopt)
      .Run(0, static_cast<int>(layout.partitions().size()), fewest + 2);
}

void LevelLeaders(StepRules& rules) {
  for (bool changed = true; changed && !rules.HasEnough();) {
    changed = false;
    for (const ReplicaLayout::Topic& topic : rules.layout().topics())
      changed |= LevelLeadersOf(topic, rules);
  }
}

}  // namespace barnabas::placement
