// UserCommand: the process of `dev run -- COMMAND`.
//
// It shares the standard streams and the process group of this process, so it
// can use the terminal. While the object exists, signals for this process are
// forwarded to the command. A process has at most one such object at a time.
#ifndef BARNABAS_TOOLS_CLI_DEV_USER_COMMAND_H_
#define BARNABAS_TOOLS_CLI_DEV_USER_COMMAND_H_

#include <sys/types.h>

#include <csignal>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/dev/dev_state.h"

namespace barnabas::cli {

// Returns the variables with which clients on this machine reach the cluster.
std::map<std::string, std::string> ClientVariables(const DevCluster& cluster);

class UserCommand {
 public:
  // The command gets ClientVariables, and no inherited variable that describes
  // another cluster. Fails with exit code 127 if the program is not found, and
  // with 126 if it cannot be executed.
  static absl::StatusOr<std::unique_ptr<UserCommand>> Start(
      std::vector<std::string> words, const DevCluster& cluster);
  UserCommand(const UserCommand&) = delete;
  UserCommand& operator=(const UserCommand&) = delete;
  // Sends SIGTERM to a command that still runs, and kills it after five
  // seconds.
  ~UserCommand();

  pid_t pid() const { return pid_; }
  // Whether this process has received a request to stop since Start.
  static bool WasInterrupted();

  // Reaps all children of this process that have ended. Returns the exit code
  // once the command has ended; it is 128 + N after the signal N.
  std::optional<int> Poll();

 private:
  explicit UserCommand(pid_t pid);

  const pid_t pid_;

  std::map<int, struct sigaction> previous_actions_;
  std::optional<int> exit_code_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_USER_COMMAND_H_
