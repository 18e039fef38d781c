// Finds out where the loaded SQLite converts the text of a NUMERIC column.
//
// An ordinary table never has the text 1.10 in such a column, so SQLite may
// omit the conversion before a comparison. Version 3.54 omits it for IN.
#ifndef BARNABAS_TOOLS_CLI_SQL_AFFINITY_PROBE_H_
#define BARNABAS_TOOLS_CLI_SQL_AFFINITY_PROBE_H_

#include "absl/status/statusor.h"

namespace barnabas::cli {

struct TextConversions {
  bool for_comparisons = false;
  bool for_in = false;
};

// Runs a statement on a table of one row, in a database of its own.
absl::StatusOr<TextConversions> ProbeTextConversions();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_AFFINITY_PROBE_H_
