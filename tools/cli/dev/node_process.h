// NodeProcess: starts, examines and signals the server processes of `barnabas
// dev`.
//
// A server runs in its own session with its output in a log file. It gets
// signals only if its start time matches. A zombie counts as dead. Errors:
// STORAGE_ERROR if a program cannot be started; INVALID_REQUEST if it is not
// found.
#ifndef BARNABAS_TOOLS_CLI_DEV_NODE_PROCESS_H_
#define BARNABAS_TOOLS_CLI_DEV_NODE_PROCESS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/dev/dev_state.h"

namespace barnabas::cli {

// Finds a program like "barnabas-broker" in the directory of this program, in
// that of the link through which this program was started, or else in PATH.
absl::StatusOr<std::string> FindProgram(const DevEnvironment& environment,
                                        const std::string& name);

// Starts the command `words` and appends its output to `log_file`. Sets process
// id and start time.
absl::Status Spawn(const std::vector<std::string>& words,
                   const std::string& log_file, DevNode* node);

enum class ProcessState { kDead, kRunning, kPaused };
ProcessState StateOf(const DevNode& node);

// Returns false if the process has ended.
bool SignalNode(const DevNode& node, int signal);

// Kills the process unless it has ended, and reaps it if it is a child.
void KillNode(const DevNode& node);

// Returns the start time of a process, or 0 if there is no such process.
int64_t StartTicksOf(int64_t pid);

struct ProcessIdentity {
  int64_t pid = 0;
  int64_t start_ticks = 0;
};

// Sends a signal to a process and its descendants, and returns them. Daemons,
// which have their own session, are left out.
std::vector<ProcessIdentity> SignalProcessTree(ProcessIdentity process,
                                               int signal);

// Returns pointers to `words` and a null pointer, as posix_spawn takes them.
std::vector<char*> PointersTo(const std::vector<std::string>& words);

// Returns the last `lines` lines of a file.
std::string TailOf(const std::string& path, int lines);

// Returns the resident memory in bytes, or 0 if the process has ended.
int64_t MemoryOf(const DevNode& node);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DEV_NODE_PROCESS_H_
