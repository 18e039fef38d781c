#include "tools/cli/config/deletion_warnings.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/remote/commands.h"

namespace barnabas::cli {

absl::Status DeletionWarnings::Forecast(const v1::AlterConfig& change) {
  for (const auto& each : change.settings()) {
    if (each.key() == "remote.storage.enable" &&
        absl::EqualsIgnoreCase(each.value(), "true"))
      tiered_.insert(change.scope().name());
  }
  if (!MayDeleteRecords(change)) return absl::OkStatus();
  const env::Clock& clock = session_.clock();
  if (admin_ == nullptr) {
    ASSIGN_OR_RETURN(client::ClientOptions options, ClientOptionsFor(session_));
    options.request_timeout =
        std::min(options.request_timeout, kForecastTimeout);
    ASSIGN_OR_RETURN(admin_, Connect(session_, options));
    deadline_ = clock.Monotonic() +
                session_.flags().timeout.value_or(kForecastPatience);
  }
  forecasts_[change.scope().name()] = ForecastDeletions(
      *admin_, change, clock.Wall(), deadline_ - clock.Monotonic());
  return absl::OkStatus();
}

Tree DeletionWarnings::Report(const std::string& name) {
  if (tiered_.contains(name) && !session_.dry_run())
    NameEvictingTopics(session_, name);
  const auto found = forecasts_.find(name);
  if (found == forecasts_.end()) return Tree::List();
  for (const DeletionForecast& forecast : found->second) {
    session_.WarnDespiteQuiet(forecast.message);
  }
  // Defaults of the cluster also apply to topics that the user cannot list.
  if (name.empty()) WarnAboutHiddenTopics(session_);
  return DeletionsTree(found->second);
}

}  // namespace barnabas::cli
