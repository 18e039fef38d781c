// Formats numbers with units for people. Times are in UTC.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_UNITS_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_UNITS_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/time/time.h"

namespace barnabas::cli {

// For example "0B", "512B", "1.5KiB" or "64MiB", without a space, so that
// scripts can split tables.
std::string ByteText(int64_t bytes);
// For example "350ms", "12s", "5m", "3h" or "2d": only the largest unit.
std::string AgeText(absl::Duration age);
// A retention time, for example "7d" or "forever".
std::string RetentionText(int64_t ms);
// For example "12,345".
std::string CountText(int64_t count);
// For example "2024-05-01T12:00:00.123Z".
std::string TimeText(int64_t unix_ms);

// Topics and indexes of partitions.
using PartitionSet = std::set<std::pair<std::string, int32_t>>;
// For example "orders[0-2,5],payments[1]".
std::string PartitionsText(const PartitionSet& partitions);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_UNITS_H_
