#include "broker/group/assignor.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <queue>
#include <utility>

namespace barnabas::group {
namespace {

// Members are identified by their position in the argument of Assign.
constexpr size_t kNobody = SIZE_MAX;
// Equal subscriptions need one pass. Different ones pass partitions on from
// pool to pool; the next rebalance continues what these passes leave.
constexpr int kLevelPassesMax = 64;

struct Slot {
  TopicPartition partition;
  size_t previous = kNobody;
  size_t owner = kNobody;
};

// The partitions of all topics that have the same subscribers.
struct Pool {
  // Ascending.
  std::vector<size_t> members;
  std::vector<Slot> slots;
};

// The slots of one topic.
struct TopicSlots {
  size_t pool = 0;
  size_t first = 0;
  size_t count = 0;
};

struct Layout {
  std::vector<Pool> pools;
  std::map<TopicId, TopicSlots> topics;
};

// Each distinct set of topics is visited once, not once for each member.
Layout MakeLayout(const std::map<TopicId, int32_t>& partitions,
                  const std::vector<AssignorMember>& members) {
  std::map<const std::set<TopicId>*, size_t> subscriptions;
  std::vector<std::vector<size_t>> subscribers;
  std::map<TopicId, std::vector<size_t>> subscriptions_of;
  for (size_t member = 0; member < members.size(); ++member) {
    const auto [subscription, added] =
        subscriptions.emplace(members[member].topics, subscribers.size());
    if (added) {
      subscribers.emplace_back();
      for (const TopicId& topic : *members[member].topics) {
        subscriptions_of[topic].push_back(subscription->second);
      }
    }
    subscribers[subscription->second].push_back(member);
  }
  Layout layout;
  std::map<std::vector<size_t>, size_t> pool_of;
  for (const auto& [topic, count] : partitions) {
    if (!subscriptions_of.contains(topic)) continue;
    const auto [entry, added] = pool_of.try_emplace(
        std::move(subscriptions_of[topic]), layout.pools.size());
    if (added) {
      std::vector<size_t>& all = layout.pools.emplace_back().members;
      for (const size_t subscription : entry->first) {
        all.insert(all.end(), subscribers[subscription].begin(),
                   subscribers[subscription].end());
      }
      std::sort(all.begin(), all.end());
    }
    std::vector<Slot>& slots = layout.pools[entry->second].slots;
    layout.topics[topic] = {entry->second, slots.size(),
                            static_cast<size_t>(count)};
    for (int32_t i = 0; i < count; ++i) {
      slots.push_back({.partition = {topic, PartitionIndex(i)}});
    }
  }
  return layout;
}

void AssignRanges(Layout& layout) {
  for (const auto& [id, topic] : layout.topics) {
    Pool& pool = layout.pools[topic.pool];
    const size_t members = pool.members.size();
    for (size_t i = 0, next = 0; next < topic.count; ++i) {
      const size_t end =
          next + topic.count / members + (i < topic.count % members ? 1 : 0);
      for (; next < end; ++next) {
        pool.slots[topic.first + next].owner = pool.members[i];
      }
    }
  }
}

void AssignInTurn(Layout& layout) {
  size_t last = kNobody;
  for (const auto& [id, topic] : layout.topics) {
    Pool& pool = layout.pools[topic.pool];
    for (size_t i = 0; i < topic.count; ++i) {
      const auto next =
          std::upper_bound(pool.members.begin(), pool.members.end(), last);
      last = next == pool.members.end() ? pool.members.front() : *next;
      pool.slots[topic.first + i].owner = last;
    }
  }
}

// The number of partitions of each member, in all pools.
using Loads = std::vector<size_t>;
using LoadAndMember = std::pair<size_t, size_t>;
using LeastLoaded =
    std::priority_queue<LoadAndMember, std::vector<LoadAndMember>,
                        std::greater<>>;

LeastLoaded OrderByLoad(const Pool& pool, const Loads& loads) {
  LeastLoaded members;
  for (const size_t member : pool.members)
    members.emplace(loads[member], member);
  return members;
}

void GiveToLeastLoaded(Slot& slot, LeastLoaded& members, Loads& loads) {
  slot.owner = members.top().second;
  members.pop();
  members.emplace(++loads[slot.owner], slot.owner);
}

Loads KeepPrevious(const std::vector<AssignorMember>& members, Layout& layout) {
  Loads loads(members.size());
  for (size_t member = 0; member < members.size(); ++member) {
    if (members[member].previous == nullptr) continue;
    for (const TopicPartition& key : *members[member].previous) {
      const auto topic = layout.topics.find(key.topic);
      const auto index = static_cast<size_t>(key.partition.value());
      if (topic == layout.topics.end() || index >= topic->second.count ||
          !members[member].topics->contains(key.topic)) {
        continue;
      }
      Slot& slot =
          layout.pools[topic->second.pool].slots[topic->second.first + index];
      if (slot.owner != kNobody) continue;
      slot.owner = slot.previous = member;
      ++loads[member];
    }
  }
  return loads;
}

// Whether no owner has two partitions more than another member of the pool.
bool IsLevel(const Pool& pool, const Loads& loads) {
  size_t least = SIZE_MAX;
  for (const size_t member : pool.members)
    least = std::min(least, loads[member]);
  return std::all_of(
      pool.slots.begin(), pool.slots.end(),
      [&](const Slot& slot) { return loads[slot.owner] <= least + 1; });
}

void Level(Pool& pool, Loads& loads) {
  std::map<size_t, std::vector<Slot*>> owned;
  for (Slot& slot : pool.slots) owned[slot.owner].push_back(&slot);
  std::priority_queue<LoadAndMember> donors;
  for (auto& [member, slots] : owned) {
    donors.emplace(loads[member], member);
    // A donor gives from the back: first what moves anyway, then the highest
    // numbers, so that a new member gets partitions of several topics.
    std::stable_sort(
        slots.begin(), slots.end(), [](const Slot* a, const Slot* b) {
          return std::pair(a->owner != a->previous, a->partition.partition) <
                 std::pair(b->owner != b->previous, b->partition.partition);
        });
  }
  // No member both gives and receives, so each move updates only one entry in
  // each queue.
  LeastLoaded receivers = OrderByLoad(pool, loads);
  while (!donors.empty() && donors.top().first > receivers.top().first + 1) {
    const size_t donor = donors.top().second;
    donors.pop();
    std::vector<Slot*>& slots = owned[donor];
    GiveToLeastLoaded(*slots.back(), receivers, loads);
    slots.pop_back();
    --loads[donor];
    if (!slots.empty()) donors.emplace(loads[donor], donor);
  }
}

void AssignUniformly(const std::vector<AssignorMember>& members,
                     Layout& layout) {
  Loads loads = KeepPrevious(members, layout);
  // Partitions with few possible owners come first; the others fill the gaps.
  std::multimap<size_t, Pool*> pools;
  for (Pool& pool : layout.pools) pools.emplace(pool.members.size(), &pool);
  for (const auto& [size, pool] : pools) {
    LeastLoaded receivers;
    for (Slot& slot : pool->slots) {
      if (slot.owner != kNobody) continue;
      if (receivers.empty()) receivers = OrderByLoad(*pool, loads);
      GiveToLeastLoaded(slot, receivers, loads);
    }
  }
  bool moved = true;
  for (int pass = 0; moved && pass < kLevelPassesMax; ++pass) {
    moved = false;
    for (const auto& [size, pool] : pools) {
      if (IsLevel(*pool, loads)) continue;
      Level(*pool, loads);
      moved = true;
    }
  }
}

}  // namespace

std::optional<Assignor> AssignorNamed(std::string_view name) {
  if (name == "uniform") return Assignor::kUniform;
  if (name == "range") return Assignor::kRange;
  if (name == "round-robin") return Assignor::kRoundRobin;
  return std::nullopt;
}

std::vector<std::set<TopicPartition>> Assign(
    Assignor assignor, const std::map<TopicId, int32_t>& partitions,
    const std::vector<AssignorMember>& members) {
  Layout layout = MakeLayout(partitions, members);
  switch (assignor) {
    case Assignor::kUniform:
      AssignUniformly(members, layout);
      break;
    case Assignor::kRange:
      AssignRanges(layout);
      break;
    case Assignor::kRoundRobin:
      AssignInTurn(layout);
      break;
  }
  std::vector<std::set<TopicPartition>> result(members.size());
  for (const Pool& pool : layout.pools) {
    for (const Slot& slot : pool.slots) {
      result[slot.owner].insert(result[slot.owner].end(), slot.partition);
    }
  }
  return result;
}

}  // namespace barnabas::group
