// The aggregates median, quantile_cont and stddev, and versions of sum and
// total that add decimals exactly. All of them also work as window functions.
//
// The first three keep the numbers of a group in memory. They fail beyond
// kAggregatedValuesMax, and if the numbers exceed SQLite's hard heap limit.
#ifndef BARNABAS_TOOLS_CLI_SQL_AGGREGATE_FUNCTIONS_H_
#define BARNABAS_TOOLS_CLI_SQL_AGGREGATE_FUNCTIONS_H_

#include <sqlite3.h>

#include <cstddef>

#include "tools/cli/sql/value_checks.h"

namespace barnabas::cli {

inline constexpr size_t kAggregatedValuesMax = 100'000'000;

// Returns a code of SQLite. `checks` must outlive the statements of `handle`.
int AddAggregateFunctions(sqlite3* handle, ValueChecks* checks);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_AGGREGATE_FUNCTIONS_H_
