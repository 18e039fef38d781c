#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "tools/cli/broker/broker_targets.h"
#include "tools/cli/broker/commands.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

struct LogLevelFlags {
  std::vector<std::string> changes;
  std::vector<int32_t> brokers;
  std::string severity;
  absl::Duration keep;
  bool local = false;
};

constexpr int64_t kVerbosityMax = 9;

// Converts the arguments to requests. Without any, the levels are only shown.
absl::StatusOr<std::vector<v1::SetLogLevelRequest>> RequestsOf(
    const LogLevelFlags& flags) {
  std::vector<v1::SetLogLevelRequest> requests;
  const int64_t for_ms = absl::ToInt64Milliseconds(flags.keep);
  if (!flags.severity.empty()) {
    v1::SetLogLevelRequest request;
    request.set_severity(flags.severity == "info"      ? v1::SEVERITY_INFO
                         : flags.severity == "warning" ? v1::SEVERITY_WARNING
                                                       : v1::SEVERITY_ERROR);
    request.set_for_ms(for_ms);
    requests.push_back(std::move(request));
  }
  for (const std::string& change : flags.changes) {
    ASSIGN_OR_RETURN(const auto pair, ParseKeyValue(change));
    ASSIGN_OR_RETURN(const int64_t verbosity,
                     ParseInteger(pair.second, 0, kVerbosityMax));
    v1::SetLogLevelRequest request;
    request.set_module(pair.first == "all" ? "" : pair.first);
    request.set_verbosity(static_cast<int32_t>(verbosity));
    request.set_for_ms(for_ms);
    requests.push_back(std::move(request));
  }
  return requests;
}

absl::StatusOr<v1::GetLogLevelsResponse> Apply(
    client::NodeClient& node,
    const std::vector<v1::SetLogLevelRequest>& requests) {
  v1::GetLogLevelsResponse levels;
  for (const v1::SetLogLevelRequest& request : requests) {
    ASSIGN_OR_RETURN(v1::SetLogLevelResponse reply, node.SetLogLevel(request));
    levels = std::move(*reply.mutable_levels());
  }
  if (requests.empty()) return node.GetLogLevels();
  return levels;
}

std::string SeverityText(v1::Severity severity) {
  constexpr size_t kPrefix = sizeof("SEVERITY_") - 1;
  return v1::Severity_Name(severity).substr(kPrefix);
}

Table LevelTable() {
  return {{{"BROKER"}, {"SEVERITY"}, {"MODULE"}, {"VERBOSITY", true}}, {}};
}

absl::Status RunLogLevel(Session& session, const LogLevelFlags& flags) {
  ASSIGN_OR_RETURN(const std::vector<v1::SetLogLevelRequest> requests,
                   RequestsOf(flags));
  ASSIGN_OR_RETURN(const std::vector<BrokerTarget> targets,
                   BrokerTargets(session, flags.brokers, flags.local));
  Table table = LevelTable();
  Tree list = Tree::List();
  for (const BrokerTarget& target : targets) {
    ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeClient> node,
                     ConnectNode(session, target.endpoint));
    ASSIGN_OR_RETURN(const v1::GetLogLevelsResponse levels,
                     Apply(*node, requests));
    const std::string severity = SeverityText(levels.severity());
    table.rows.push_back(
        {target.name, severity, "all", absl::StrCat(levels.verbosity())});
    for (const v1::LogLevel& level : levels.modules()) {
      table.rows.push_back({target.name, severity, level.module(),
                            absl::StrCat(level.verbosity())});
    }
    Tree item = TreeOf(levels);
    item.keys.insert(item.keys.begin(), "broker");
    item.items.insert(item.items.begin(), Tree::Text(target.name));
    list.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("levels", std::move(list));
  return session.Print({std::move(tree), "levels", {{"", std::move(table)}}});
}

}  // namespace

Command BrokerLogLevel() {
  auto flags = std::make_shared<LogLevelFlags>();
  Command command{
      .name = "log-level",
      .summary = "Show or change the log levels of running brokers"};
  command.details =
      "Example: barnabas broker log-level 'partition*=2' --for 10m";
  command.flags = {
      {.names = "--for",
       .value = "TIME",
       .help = "Restore the previous level after this time.",
       .set = SetDuration(&flags->keep)},
      {.names = "--severity",
       .value = "info|warning|error",
       .help = "Lowest severity that is logged.",
       .set = SetChoice(&flags->severity, {"info", "warning", "error"})},
      {.names = "--broker",
       .value = "ID",
       .help = "Only these brokers; default all.",
       .set = AddIntegers(&flags->brokers),
       .completes = CompletionKind::kBroker},
      {.names = "--local",
       .help = "Only the node given with -b.",
       .set = SetSwitch(&flags->local)},
  };
  command.arguments = {{.name = "MODULE=N",
                        .help = "A source file without extension, a pattern, "
                                "or all. Without it, levels are only shown.",
                        .min = 0,
                        .max = -1,
                        .set = AddText(&flags->changes)}};
  command.writes =
      Writes{.repeat = true,
             .columns = ColumnNames(LevelTable()),
             .applies =
                 [flags] {
                   return !flags->changes.empty() || !flags->severity.empty();
                 },
             .instead_of_dry_run = "--for TIME restores the previous level"};
  command.run = [flags](Session& session) {
    return RunLogLevel(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
