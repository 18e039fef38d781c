// Rules for the names of new topics.
//
// A name passes view::CheckTopicSyntax. Two leading underscores are reserved
// for the system; with Kafka's rules, only the names of internal topics are.
// Two names that differ only in '.' and '_' conflict, because metrics do not
// distinguish them. INVALID_TOPIC_NAME names the violated rule.
#ifndef BARNABAS_CONTROLLER_PLANNER_TOPIC_NAME_H_
#define BARNABAS_CONTROLLER_PLANNER_TOPIC_NAME_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::planner {

absl::Status CheckTopicName(std::string_view name, bool kafka_rules = false);

// Returns whether two different names conflict.
bool NamesCollide(std::string_view a, std::string_view b);

// Returns the name of a topic that conflicts with `name`.
std::optional<std::string> FindCollision(const image::ClusterImage& image,
                                         std::string_view name);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_TOPIC_NAME_H_
