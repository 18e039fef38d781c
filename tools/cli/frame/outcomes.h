// Outcomes: the results of a command that changes several items.
//
// It prints the table NAME STATUS MESSAGE and determines the exit code. If a
// single item failed, its error determines the code; with several items, any
// failure is exit 1.
#ifndef BARNABAS_TOOLS_CLI_FRAME_OUTCOMES_H_
#define BARNABAS_TOOLS_CLI_FRAME_OUTCOMES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

struct Outcome {
  std::string name = {};
  absl::Status status = {};
  // Shown if the item succeeded.
  std::string message = {};
};

// The columns that PrintOutcomes prints.
inline std::vector<std::string> OutcomeColumns() {
  return {"NAME", "STATUS", "MESSAGE"};
}

// `noun` is for example "topic" and `verb` "created". `tree` is the response
// and `list` the field with its items.
absl::Status PrintOutcomes(Session& session, const std::string& noun,
                           const std::string& verb,
                           const std::vector<Outcome>& outcomes, Tree tree,
                           const std::string& list);

// With --if-exists, "not found" becomes OK, and with --if-not-exists, "already
// exists" does. `message` then describes the result.
void ApplyExistsFlags(const Session& session, Outcome* outcome);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_OUTCOMES_H_
