// Assignors: compute which member of a group should read which partition.
//
//   uniform       balanced, and moves as few partitions as possible
//   range         a member gets the same numbers of all its topics
//   round-robin   the members get the partitions of all topics in turn
//
// Each partition of a subscribed topic goes to exactly one member that
// subscribes to the topic (G2). The result depends on the arguments alone.
//
// With equal subscriptions, uniform gives all members the same number within
// one, and moves only what a joining member gets or a leaving member had. With
// different ones, a partition also moves to a subscriber that has at least two
// partitions fewer than its owner.
#ifndef BARNABAS_BROKER_GROUP_ASSIGNOR_H_
#define BARNABAS_BROKER_GROUP_ASSIGNOR_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "proto/types/topic_partition.h"

namespace barnabas::group {

enum class Assignor { kUniform, kRange, kRoundRobin };

std::optional<Assignor> AssignorNamed(std::string_view name);

struct AssignorMember {
  // Members with the same subscription usually share one set.
  const std::set<TopicId>* topics = nullptr;
  // The last result. It may contain topics that are no longer subscribed.
  const std::set<TopicPartition>* previous = nullptr;
};

// `partitions` contains the number of partitions of every subscribed topic. The
// result has the order of `members`.
std::vector<std::set<TopicPartition>> Assign(
    Assignor assignor, const std::map<TopicId, int32_t>& partitions,
    const std::vector<AssignorMember>& members);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_ASSIGNOR_H_
