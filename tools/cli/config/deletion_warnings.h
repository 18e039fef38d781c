// DeletionWarnings: reports the records that a command's changes delete.
//
// A command calls Forecast before it sends a change of settings, because the
// records may be gone afterwards. It calls Report for each change that the
// server has accepted. One thread at a time.
#ifndef BARNABAS_TOOLS_CLI_CONFIG_DELETION_WARNINGS_H_
#define BARNABAS_TOOLS_CLI_CONFIG_DELETION_WARNINGS_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/cli/config/deletion_forecast.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

class DeletionWarnings {
 public:
  // `session` must outlive this object.
  explicit DeletionWarnings(Session* session) : session_(*session) {}

  // All calls share kForecastPatience, or --timeout. Fails only if the flags
  // for the connection are invalid.
  absl::Status Forecast(const v1::AlterConfig& change);

  // Prints the warnings for the scope with this name. Returns them as the
  // field "deletions" of the command's result.
  Tree Report(const std::string& name);

 private:
  // Collaborators.
  Session& session_;

  // State. The first change that may delete records sets the first two.
  std::shared_ptr<client::Admin> admin_;
  absl::Duration deadline_;
  std::map<std::string, std::vector<DeletionForecast>> forecasts_;
  // The scopes for which tiering is being enabled.
  std::set<std::string> tiered_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONFIG_DELETION_WARNINGS_H_
