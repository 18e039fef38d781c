// `cluster health`.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/cluster/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

// Interval between checks with --exit-when-healthy.
constexpr absl::Duration kHealthPollInterval = absl::Milliseconds(500);
// A failover of the controllers takes less. After this time, report that there
// is no controller.
constexpr absl::Duration kHealthPatience = absl::Seconds(4);

// `name` is empty for a value that only a newer server knows.
std::string WithoutPrefix(const std::string& name, const char* prefix) {
  return name.empty() ? "UNKNOWN"
                      : std::string(absl::StripPrefix(name, prefix));
}

// Returns the cluster's health, or the problem that no controller leads.
absl::StatusOr<v1::CheckHealthResponse> AskForHealth(client::Admin& admin) {
  absl::StatusOr<v1::CheckHealthResponse> reply =
      admin.cluster().CheckHealth({});
  if (reply.ok()) return reply;
  const ErrorCode code = CodeOf(reply.status());
  if (code != ErrorCode::kControllerNotAvailable &&
      code != ErrorCode::kNotController) {
    return reply.status();
  }
  v1::CheckHealthResponse alone;
  v1::HealthFinding* finding = alone.add_findings();
  finding->set_level(v1::HEALTH_LEVEL_CRITICAL);
  finding->set_kind(v1::HEALTH_KIND_NO_CONTROLLER);
  finding->set_subject("controllers");
  finding->set_message(
      absl::StrCat("no controller leads: ", reply.status().message()));
  finding->set_hint(
      "start a majority of them: barnabas quorum status; if they run and were "
      "restored: barnabas quorum recover");
  return alone;
}

absl::Status ShowHealth(Session& session,
                        const v1::CheckHealthResponse& health) {
  Table table{{{"LEVEL"}, {"KIND"}, {"SUBJECT"}, {"MESSAGE"}, {"TRY"}}, {}};
  for (const v1::HealthFinding& finding : health.findings()) {
    table.rows.push_back(
        {WithoutPrefix(v1::HealthLevel_Name(finding.level()), "HEALTH_LEVEL_"),
         WithoutPrefix(v1::HealthKind_Name(finding.kind()), "HEALTH_KIND_"),
         finding.subject(), finding.message(), finding.hint()});
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(health), "findings", {{"", std::move(table)}}}));
  if (health.unlisted() > 0) {
    session.PrintLine(absl::StrCat("and ", health.unlisted(), " more"));
  }
  for (const v1::HealthFinding& note : health.notes()) {
    session.PrintLine(absl::StrCat("note: ", note.subject(), ": ",
                                   note.message(), "; try: ", note.hint()));
  }
  session.PrintLine(health.healthy() ? "healthy" : "not healthy");
  return absl::OkStatus();
}

absl::Status RunClusterHealth(Session& session, bool until_healthy) {
  const absl::Duration until =
      session.clock().Monotonic() +
      session.flags().timeout.value_or(absl::InfiniteDuration());
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   ConnectWithRetries(session, kHealthPatience));
  ASSIGN_OR_RETURN(v1::CheckHealthResponse health, AskForHealth(*admin));
  while (until_healthy && !health.healthy() &&
         session.clock().Monotonic() < until) {
    if (session.interrupt().WaitFor(kHealthPollInterval)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
    absl::StatusOr<v1::CheckHealthResponse> again = AskForHealth(*admin);
    if (again.ok()) health = *std::move(again);
  }
  RETURN_IF_ERROR(ShowHealth(session, health));
  return health.healthy()
             ? absl::OkStatus()
             : SilentExit(static_cast<int>(ExitCode::kConditionNotMet));
}

}  // namespace

Command ClusterHealth() {
  auto until_healthy = std::make_shared<bool>(false);
  Command command{
      .name = "health",
      .summary = "Show the problems of the cluster, the most severe first"};
  command.details =
      "Exit codes: 0 healthy, 7 not healthy, 3 no node can be reached.";
  command.flags = {
      {.names = "-e,--exit-when-healthy",
       .help = "Wait until the cluster is healthy, at most for --timeout.",
       .set = SetSwitch(until_healthy.get())}};
  command.run = [until_healthy](Session& session) {
    return RunClusterHealth(session, *until_healthy);
  };
  return command;
}

}  // namespace barnabas::cli
