#include <string>
#include <utility>

#include "tools/cli/root.h"

namespace barnabas::cli {
namespace {

struct UnsupportedCommand {
  const char* name;
  const char* summary;
  const char* instead;
  std::vector<std::string> aliases = {};
  // The subcommands. Without any, the command itself returns the error.
  std::vector<std::string> verbs = {};
};

Command Refused(const UnsupportedCommand& definition) {
  Command command{.name = definition.name,
                  .aliases = definition.aliases,
                  .summary = definition.summary};
  if (definition.verbs.empty()) {
    command.refused = definition.instead;
    return command;
  }
  for (const std::string& verb : definition.verbs) {
    command.children.push_back(Command{.name = verb,
                                       .summary = "Not supported yet",
                                       .refused = definition.instead});
  }
  return command;
}

std::vector<UnsupportedCommand> UnsupportedOperationCommands() {
  return {
      {"check",
       "Monitoring checks",
       "barnabas cluster health, barnabas security certs inspect, "
       "tools/deploy/monitoring",
       {},
       {"cluster", "topic", "group", "cert"}},
      {"debug",
       "Diagnosis of running nodes",
       "http://NODE:9294/metrics, barnabas broker log-level",
       {},
       {"bundle", "channels", "metrics", "stacks", "trace"}},
      {"generate",
       "Dashboards, rules, manifests",
       "use the files in tools/deploy (kubernetes, monitoring, systemd) and "
       "client/examples",
       {},
       {"grafana", "prometheus", "alerts", "kubernetes", "systemd", "client"}},
      {"rollout",
       "Rolling restarts",
       "restart one node at a time, after barnabas broker can-restart; see "
       "tools/deploy",
       {},
       {"restart"}},
  };
}

}  // namespace

std::vector<Command> UnsupportedCommands() {
  std::vector<Command> commands;
  for (const UnsupportedCommand& definition : UnsupportedOperationCommands())
    commands.push_back(Refused(definition));
  return commands;
}

}  // namespace barnabas::cli
