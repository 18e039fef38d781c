// Asks the leaders of partitions for their log starts and high watermarks, for
// the lag of groups and for resets.
//
// It makes one call for each topic and leader, and one more to look up a time.
// It runs on the loop of the coordinator. A leader that does not answer causes
// an error for its partitions only.
#ifndef BARNABAS_BROKER_ROUTING_LOG_RANGES_H_
#define BARNABAS_BROKER_ROUTING_LOG_RANGES_H_

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

struct RangeQuery {
  std::string topic;
  // If set, the leaders also look up this time.
  std::optional<int64_t> time_ms;
  bool with_epochs = false;

  auto operator<=>(const RangeQuery&) const = default;
};

struct LogRange {
  int64_t log_start = 0;
  int64_t high_watermark = 0;
  // The first offset at or after the time, or the high watermark.
  int64_t at_time = 0;
  // As in PartitionOffsets.
  int64_t stable_end = high_watermark;
  std::optional<int64_t> blocking_producer = std::nullopt;
  bool nothing_to_read = false;
  // The last leader epochs by their first offsets, if the query asks for them.
  std::map<int64_t, int32_t> epochs = {};
};

// Both by partition.
using RangeQueries = std::map<RangeQuery, std::set<int32_t>>;
using LogRanges =
    std::map<RangeQuery, std::map<int32_t, absl::StatusOr<LogRange>>>;

// `done` gets an entry for every partition in `queries`.
void AskLogRanges(const RoutingContext* context, const access::Caller& caller,
                  const RangeQueries& queries, absl::Duration deadline,
                  std::function<void(const LogRanges&)> done);

// Carries out Groups.DescribeGroup, with the lag if the request asks for it.
void DescribeGroupWithLag(
    const RoutingContext* context, const access::Caller& caller,
    const v1::DescribeGroupRequest& request, absl::Duration deadline,
    std::function<void(absl::StatusOr<v1::DescribeGroupResponse>)> done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_LOG_RANGES_H_
