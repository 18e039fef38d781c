// Runs the command of `queue work` for one record.
//
// No shell is involved. Standard input is a file in memory, so the command need
// not read it, and never gets only a part. Standard output is inherited. The
// command has its own session: Ctrl-C does not reach it, and a time limit also
// ends its children. The functions block and are thread-safe.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_JOB_PROCESS_H_
#define BARNABAS_TOOLS_CLI_QUEUE_JOB_PROCESS_H_

#include <unistd.h>

#include <atomic>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/queue/queue_job.h"
#include "tools/cli/queue/stop_signal.h"

namespace barnabas::cli {

// EX_DATAERR of sysexits.h.
inline constexpr int kRejectExitCode = 65;

struct JobCommand {
  // The program and its arguments.
  std::vector<std::string> words = {};
  absl::Duration time_limit = absl::InfiniteDuration();
  // The time between SIGTERM and SIGKILL.
  absl::Duration kill_delay = absl::Seconds(5);
  // Ends the command when it becomes true. May be null.
  const std::atomic<bool>* cancelled = nullptr;
  // As StopSignal::FindReach. May be empty.
  std::function<SignalReach()> find_reach = nullptr;
  // The result of a command that the stop of the worker has ended. The record
  // is not at fault, so another worker gets it at once.
  client::Settlement stopped = client::Settlement::Release(
      absl::ZeroDuration(), "the worker was stopped");
  // Gets a copy of the command's standard error.
  int error_output = STDERR_FILENO;
};

// Returns an error with the exit code 127 if `program` is not found, and with
// 126 if it cannot be executed. `path` is the value of PATH.
absl::Status CheckProgram(const std::string& program, const std::string& path);

// Returns what the end of the command means for the record. Fails, with the
// exit codes of CheckProgram, if the command has not begun.
absl::StatusOr<client::Settlement> RunJob(const JobCommand& command,
                                          std::vector<std::string> variables,
                                          std::string_view input);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_JOB_PROCESS_H_
