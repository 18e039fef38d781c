// `broker can-restart`.
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/status_macros.h"
#include "tools/cli/broker/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

// Timeout of --wait without --timeout.
constexpr absl::Duration kWaitPatience = absl::Minutes(10);
constexpr absl::Duration kLook = absl::Milliseconds(500);

struct CanRestartFlags {
  std::optional<int32_t> broker;
  bool wait = false;
};

absl::Status Show(Session& session, const v1::CheckRestartResponse& answer,
                  int32_t broker) {
  Table table{{{"SUBJECT"}, {"MESSAGE"}, {"TRY", false, true}}, {}};
  for (const v1::HealthFinding& obstacle : answer.obstacles()) {
    table.rows.push_back(
        {obstacle.subject(), obstacle.message(), obstacle.hint()});
  }
  RETURN_IF_ERROR(
      session.Print({TreeOf(answer), "obstacles", {{"", std::move(table)}}}));
  session.PrintLine(absl::StrCat("broker ", broker,
                                 answer.can_restart()
                                     ? " can be restarted"
                                     : " should not be restarted now"));
  return absl::OkStatus();
}

absl::Status RunCanRestart(Session& session, const CanRestartFlags& flags) {
  const absl::Duration until = session.clock().Monotonic() +
                               session.flags().timeout.value_or(kWaitPatience);
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  v1::CheckRestartRequest request;
  request.set_broker_id(*flags.broker);
  ASSIGN_OR_RETURN(v1::CheckRestartResponse answer,
                   admin->cluster().CheckRestart(request));
  while (flags.wait && !answer.can_restart() &&
         session.clock().Monotonic() < until) {
    if (session.interrupt().WaitFor(kLook)) {
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    }
    ASSIGN_OR_RETURN(answer, admin->cluster().CheckRestart(request));
  }
  RETURN_IF_ERROR(Show(session, answer, *flags.broker));
  return answer.can_restart()
             ? absl::OkStatus()
             : SilentExit(static_cast<int>(ExitCode::kConditionNotMet));
}

}  // namespace

Command BrokerCanRestart() {
  auto flags = std::make_shared<CanRestartFlags>();
  Command command{.name = "can-restart",
                  .summary = "Check whether a broker can be restarted now"};
  command.details =
      "Do not restart a broker if a partition would then have no leader, or "
      "fewer\n"
      "in-sync replicas than min.insync.replicas. Exit codes: 0 it can be\n"
      "restarted, 7 it should not.\n"
      "Example: barnabas broker can-restart 101 --wait";
  command.flags = {
      {.names = "--wait",
       .help = "Wait until it can be restarted; exit 7 after --timeout (10m).",
       .set = SetSwitch(&flags->wait)}};
  command.arguments = {{.name = "ID",
                        .help = "The broker.",
                        .set = SetInteger(&flags->broker, 1, 1000000),
                        .completes = CompletionKind::kBroker}};
  command.run = [flags](Session& session) {
    return RunCanRestart(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
