// Creates the errors for one item of a request with several.
//
// Every message names the item and what was not done, and every error has a
// hint. OK stays OK.
#ifndef BARNABAS_CONTROLLER_PLANNER_ITEM_ERROR_H_
#define BARNABAS_CONTROLLER_PLANNER_ITEM_ERROR_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/offsets.h"

namespace barnabas::planner {

// Returns an error like `topic "orders" not created: …`, with `hint` if it has
// none.
absl::Status ItemError(std::string_view kind, std::string_view name,
                       std::string_view not_done, absl::Status status,
                       std::string_view hint);

// Returns VERSION_MISMATCH unless the versions are equal.
absl::Status CheckVersion(LogIndex actual, int64_t expected);

// Returns LIMIT_EXCEEDED or INVALID_REQUEST unless a request has between 1 and
// the permitted number of items.
absl::Status CheckItemCount(std::string_view what, int64_t count);

// Returns UNSUPPORTED_FEATURE if a request has `kafka_rules` below their level.
absl::Status CheckKafkaRules(const image::ClusterImage& image,
                             bool kafka_rules);

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_ITEM_ERROR_H_
