#include "tools/cli/config/deletion_warnings.h"

#include <algorithm>

#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"

namespace barnabas::cli {

absl::Status DeletionWarnings::Forecast(const v1::AlterConfig& change) {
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
