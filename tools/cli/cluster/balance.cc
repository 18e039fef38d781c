// `cluster balance`.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/cluster/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

using Balance = v1::DescribeBalanceResponse;

constexpr absl::Duration kBalancePoll = absl::Seconds(1);
// After the last move, a full disk and its replicas need a moment to recover.
constexpr int kRecoveryPolls = 15;
constexpr int kShownMovesMax = 20;

// `name` is empty for a value that only a newer server knows.
std::string LastWord(const std::string& name) {
  return name.empty() ? "UNKNOWN" : name.substr(name.rfind('_') + 1);
}

std::string GoalText(v1::BalanceGoal goal) {
  return goal == v1::BALANCE_GOAL_UNSPECIFIED
             ? "manual"
             : absl::AsciiStrToLower(LastWord(v1::BalanceGoal_Name(goal)));
}

Table GoalsOf(const Balance& balance) {
  Table table{{{"GOAL"},
               {"STATE"},
               {"RUNNING", true},
               {"PLANNED", true},
               {"TO-COPY", true},
               {"DETAIL"}},
              {}};
  for (const v1::BalanceGoalStatus& goal : balance.goals()) {
    table.rows.push_back(
        {GoalText(goal.goal()), LastWord(v1::BalanceState_Name(goal.state())),
         absl::StrCat(goal.running_moves()), absl::StrCat(goal.planned_moves()),
         ByteText(goal.remaining_bytes()), goal.detail()});
  }
  return table;
}

Table BalancedBrokersOf(const Balance& balance) {
  Table table{{{"BROKER", true},
               {"REPLICAS", true},
               {"PREFERRED", true},
               {"DISK", true},
               {"LOAD", true}},
              {}};
  for (const v1::BrokerBalance& broker : balance.brokers()) {
    table.rows.push_back(
        {absl::StrCat(broker.broker_id()), absl::StrCat(broker.replicas()),
         absl::StrCat(broker.preferred_leaders()),
         broker.has_disk_percent() ? absl::StrCat(broker.disk_percent(), "%")
                                   : "unknown",
         ByteText(broker.bytes_per_second()) + "/s"});
  }
  return table;
}

Table MovesOf(const Balance& balance) {
  Table table{{{"PARTITION"},
               {"GOAL"},
               {"FROM"},
               {"TO"},
               {"SIZE", true},
               {"COPIED", true},
               {"REASON"}},
              {}};
  for (const v1::BalanceMove& move : balance.moves()) {
    if (table.rows.size() == kShownMovesMax) break;
    const int64_t percent =
        100 * move.copied_bytes() / std::max<int64_t>(1, move.bytes());
    table.rows.push_back(
        {absl::StrCat(move.partition().topic(), ":",
                      move.partition().partition()),
         GoalText(move.goal()), absl::StrJoin(move.removing(), ","),
         absl::StrJoin(move.adding(), ","), ByteText(move.bytes()),
         move.running() ? absl::StrCat(percent, "%") : "planned",
         move.reason()});
  }
  return table;
}

Table ObstaclesOf(const Balance& balance) {
  Table table{{{"GOAL"}, {"SUBJECT"}, {"MESSAGE"}, {"TRY"}}, {}};
  for (const v1::BalanceObstacle& each : balance.obstacles())
    table.rows.push_back(
        {GoalText(each.goal()), each.subject(), each.message(), each.hint()});
  return table;
}

absl::Status ShowBalance(Session& session, const Balance& balance) {
  Document document{
      TreeOf(balance),
      "goals",
      {{"goals", GoalsOf(balance)}, {"brokers", BalancedBrokersOf(balance)}}};
  if (!balance.moves().empty())
    document.sections.push_back({"moves", MovesOf(balance)});
  if (!balance.obstacles().empty())
    document.sections.push_back({"obstacles", ObstaclesOf(balance)});
  RETURN_IF_ERROR(session.Print(document));
  if (balance.moves_size() > kShownMovesMax) {
    session.PrintLine(absl::StrCat(
        "there are ", balance.moves_size() + balance.unlisted_moves(),
        " moves; -o json lists up to 1,000"));
  }
  if (balance.mode() != "full") {
    session.PrintLine(absl::StrCat("balance.mode is ", balance.mode(),
                                   "; to act on all goals: barnabas config set "
                                   "cluster balance.mode=full"));
  }
  return absl::OkStatus();
}

bool IsAtRest(const Balance& balance) {
  return std::none_of(balance.goals().begin(), balance.goals().end(),
                      [](const auto& goal) {
                        return goal.state() == v1::BALANCE_STATE_MOVING ||
                               goal.state() == v1::BALANCE_STATE_WAITING;
                      }) &&
         (balance.moves().empty() || !balance.moves(0).running());
}

// Returns the findings of health that say that producers are refused.
absl::StatusOr<std::vector<v1::HealthFinding>> FindRefusals(
    client::Admin& admin) {
  ASSIGN_OR_RETURN(const auto health, admin.cluster().CheckHealth({}));
  std::vector<v1::HealthFinding> refusals;
  for (const v1::HealthFinding& finding : health.findings()) {
    if (finding.kind() == v1::HEALTH_KIND_DISK_FULL ||
        finding.kind() == v1::HEALTH_KIND_UNDER_MIN_ISR ||
        finding.kind() == v1::HEALTH_KIND_PARTITION_UNAVAILABLE)
      refusals.push_back(finding);
  }
  return refusals;
}

absl::Status RunBalance(Session& session, bool wait) {
  const absl::Duration until =
      session.clock().Monotonic() +
      session.flags().timeout.value_or(absl::InfiniteDuration());
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(Balance balance, admin->cluster().DescribeBalance({}));
  if (!wait) return ShowBalance(session, balance);
  std::vector<v1::HealthFinding> refusals;
  for (int resting = 0;;) {
    resting = IsAtRest(balance) ? resting + 1 : 0;
    refusals.clear();
    if (resting > 0) {
      ASSIGN_OR_RETURN(refusals, FindRefusals(*admin));
    }
    // It looks twice, because a broker that has just started has not reported
    // yet.
    if (resting >= (refusals.empty() ? 2 : kRecoveryPolls) ||
        session.clock().Monotonic() >= until)
      break;
    if (session.interrupt().WaitFor(kBalancePoll))
      return SilentExit(static_cast<int>(ExitCode::kInterrupted));
    ASSIGN_OR_RETURN(balance, admin->cluster().DescribeBalance({}));
  }
  RETURN_IF_ERROR(ShowBalance(session, balance));
  if (!refusals.empty()) {
    return WithExitCode(
        MakeError(
            ErrorCode::kNotEnoughReplicas,
            absl::StrCat("no move is left, but producers are refused: ",
                         refusals[0].subject(), ": ", refusals[0].message()),
            "barnabas cluster health"),
        static_cast<int>(ExitCode::kConditionNotMet));
  }
  const bool repaired = !balance.goals().empty() &&
                        balance.goals(0).state() == v1::BALANCE_STATE_MET;
  return IsAtRest(balance) && repaired
             ? absl::OkStatus()
             : SilentExit(static_cast<int>(ExitCode::kConditionNotMet));
}

}  // namespace

Command ClusterBalance() {
  auto wait = std::make_shared<bool>(false);
  Command command{
      .name = "balance",
      .summary = "Show the automatic moves of replicas, and what blocks them"};
  command.details =
      "This command changes nothing. The cluster setting balance.mode decides\n"
      "which moves begin: off, repair or full.\n"
      "Example: barnabas cluster balance --wait --timeout 1h";
  command.flags = {
      {.names = "--wait",
       .help = "Wait until no move is running or waiting. The exit code is 7 "
               "after --timeout, if a repair is blocked or turned off, or if "
               "producers are refused.",
       .set = SetSwitch(wait.get())}};
  command.run = [wait](Session& session) { return RunBalance(session, *wait); };
  return command;
}

}  // namespace barnabas::cli
