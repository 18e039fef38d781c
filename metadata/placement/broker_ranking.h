// The order in which brokers get a further replica of a partition.
//
// New topics, manual moves and automatic moves all choose the broker with the
// lowest Rank. BrokerRanking finds it without a pass over all brokers. Brokers
// and racks are numbered from 0.
#ifndef BARNABAS_METADATA_PLACEMENT_BROKER_RANKING_H_
#define BARNABAS_METADATA_PLACEMENT_BROKER_RANKING_H_

#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"

namespace barnabas::placement {

inline constexpr int kNobody = -1;

// How well a broker can take a replica, the best first.
enum class Standing { kReady, kLittleSpace, kDown, kFullDisk };

// The members are compared in their order.
struct Rank {
  // The other replicas of the partition in the broker's rack.
  int64_t same_rack = 0;
  Standing standing = Standing::kReady;
  // The broker's replicas of the topic, and of all topics.
  int64_t of_topic = 0;
  int64_t total = 0;

  auto operator<=>(const Rank&) const = default;
};

inline constexpr int64_t kAnyCount = std::numeric_limits<int64_t>::max();
inline constexpr Rank kAnyRank{kAnyCount, Standing::kFullDisk, kAnyCount,
                               kAnyCount};

class BrokerRanking {
 public:
  // Adds a broker, or changes its rank. `rank.same_rack` must be 0.
  void Set(int broker, int rack, const Rank& rank);

  // Returns the best broker that `accepts`, or kNobody. `same_rack` gives that
  // member for a rack. Neither it nor the rest of the rank may exceed `limit`.
  int Best(absl::FunctionRef<int(int)> same_rack, Rank limit,
           absl::FunctionRef<bool(int)> accepts) const;

 private:
  std::vector<std::optional<Rank>> ranks_;
  std::vector<std::set<std::pair<Rank, int>>> racks_;
};

}  // namespace barnabas::placement

#endif  // BARNABAS_METADATA_PLACEMENT_BROKER_RANKING_H_
