// Start and end of a server program.
//
// OpenStandardStreams makes the file descriptors 0, 1 and 2 safe to use.
// BeginProgram configures the process (standard streams, allocator, signals,
// limits) and reads the command line: --config FILE with the contents of that
// file, --set a.b=c (repeatable), --log_*, --version and --help, and the
// environment variables BARNABAS_CFG_*. Call it first in main, before other
// threads start.
//
// Errors: INVALID_SETTING for an invalid flag or argument; INVALID_NODE_FILE
// for a file that cannot be read or has more than 1 MiB. For unknown flags,
// Abseil's parser ends the process with exit code 1.
#ifndef BARNABAS_STORAGE_ENV_PROGRAM_H_
#define BARNABAS_STORAGE_ENV_PROGRAM_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::env {

struct ProgramArguments {
  // Path and contents of the node file. Both may be empty.
  std::string config;
  std::string config_text;
  // Assignments like "a.b=c", in the given order.
  std::vector<std::string> overrides;
  // Names and values of BARNABAS_CFG_* variables, sorted.
  std::vector<std::pair<std::string, std::string>> variables;
};

// Opens /dev/null for standard input, output and error if they are closed.
// Otherwise the next file that the process opens would get the number of the
// closed stream, and a log line would be written to a data file. Reads then
// return no input, writes to standard output fail, and writes to standard error
// are dropped. Every program lists this function in .preinit_array; see
// main.cc.
void OpenStandardStreams();

// The name of this machine or pod.
std::string HostName();

// Reads the node file at `path` and the environment variables, as BeginProgram
// does.
absl::StatusOr<ProgramArguments> ReadNodeSettings(const std::string& path);

// `about` is the first text of --help.
absl::StatusOr<ProgramArguments> BeginProgram(int argc, char** argv,
                                              const std::string& about);

// Prints the error and its hint on standard error. Returns the exit code: 2 for
// errors in flags and node file, otherwise 1.
int EndProgram(const std::string& program, const absl::Status& status);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_PROGRAM_H_
