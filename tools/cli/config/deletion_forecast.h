// Finds out which stored records a change of settings would delete.
//
// `topic alter`, `config` and the console call ForecastDeletions before they
// send a change. It only reads, and blocks for the calls that it makes. It
// never fails, because a missing count must not prevent a change: what it
// cannot count, it reports as unknown. Invalid changes and missing topics get
// no forecast, because the server refuses them.
#ifndef BARNABAS_TOOLS_CLI_CONFIG_DELETION_FORECAST_H_
#define BARNABAS_TOOLS_CLI_CONFIG_DELETION_FORECAST_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/v1/config_admin.pb.h"
#include "client/admin/admin.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

// A suitable request_timeout for the Admin, so that a broker that is down
// delays a change only briefly.
inline constexpr absl::Duration kForecastTimeout = absl::Seconds(3);
inline constexpr absl::Duration kForecastPatience = absl::Seconds(10);

struct DeletionForecast {
  // Empty if the topics that inherit a default were not examined.
  std::string topic = {};
  // The change deletes at most `records` of the `stored` records. Both numbers
  // count offsets, which include transaction markers and gaps of compaction.
  int64_t records = 0;
  int64_t stored = 0;
  // True if `records` is no bound, but follows from the mean size of a record.
  bool estimated = false;
  // False if the numbers leave out partitions that could not be examined.
  bool complete = true;
  // All of this as a sentence for users.
  std::string message = {};
};

// Returns whether `change` names a setting that decides which records stay.
bool MayDeleteRecords(const v1::AlterConfig& change);

// Returns one entry for each topic that may lose records. After `patience`, it
// examines no further topic.
std::vector<DeletionForecast> ForecastDeletions(
    client::Admin& admin, const v1::AlterConfig& change, absl::Time now,
    absl::Duration patience = kForecastPatience);

// Returns a list of objects with the fields of DeletionForecast.
Tree DeletionsTree(const std::vector<DeletionForecast>& forecasts);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONFIG_DELETION_FORECAST_H_
