// RunDirectory: the data directory of `dev run`, and the cleanup after it.
//
// It locks a file in the directory, and each server ends when that lock is
// released. After SIGKILL, that would leave paused servers, the user's command
// and a temporary directory. A small child process in its own session removes
// those, so call Open before this process uses gRPC.
//
// Errors: DIRECTORY_UNUSABLE; exit code 5 if a cluster runs from the directory.
#ifndef BARNABAS_TOOLS_CLI_DEV_RUN_DIRECTORY_H_
#define BARNABAS_TOOLS_CLI_DEV_RUN_DIRECTORY_H_

#include <sys/types.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "storage/env/file.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

class RunDirectory {
 public:
  // Returns the path that Open uses, with XXXXXX for a random part.
  static std::string PatternOf(const DevEnvironment& environment,
                               const std::string& data);
  // Creates a temporary directory if `data` is empty.
  static absl::StatusOr<std::unique_ptr<RunDirectory>> Open(
      const Session& session, const std::string& data);
  RunDirectory(const RunDirectory&) = delete;
  RunDirectory& operator=(const RunDirectory&) = delete;
  // Ends the cleanup process and releases the lock. Call Clean before.
  ~RunDirectory();

  const std::string& path() const { return path_; }

  // Makes the cleanup process kill this process and its descendants.
  absl::Status AddCommand(pid_t pid) const;

  // Kills the remaining nodes, and deletes the directory if it is temporary.
  absl::Status Clean() const;

 private:
  RunDirectory(std::string path, bool temporary);

  absl::Status Lock(const Session& session);
  absl::Status StartCleanupProcess();
  [[noreturn]] void RunCleanupProcess(int socket) const;

  const std::string path_;
  const bool temporary_;

  std::unique_ptr<env::FileLock> lock_;
  // The cleanup process begins its work when the socket is closed.
  pid_t cleanup_pid_ = 0;
  int cleanup_socket_ = -1;
};

// Fails with exit code 5 while `dev run` uses the directory.
absl::Status CheckNoRunUses(const std::string& data);

// Fails with exit code 5 if the cluster belongs to a `dev run` that has ended.
absl::Status CheckRunContinues(const DevCluster& cluster);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_RUN_DIRECTORY_H_
