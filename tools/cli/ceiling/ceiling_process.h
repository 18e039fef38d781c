// CeilingProcess: runs the ceiling's server in its own process.
//
// It starts this program with `bench ceiling-server`, which prints its port and
// ends when its standard input is closed. Client and server thus share no
// allocator or threads, as with a real broker. STORAGE_ERROR if the program
// cannot be run. The process has ended when the destructor returns.
#ifndef BARNABAS_TOOLS_CLI_CEILING_CEILING_PROCESS_H_
#define BARNABAS_TOOLS_CLI_CEILING_CEILING_PROCESS_H_

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace barnabas::cli {

class CeilingProcess {
 public:
  struct Options {
    // The program to run; this one if empty.
    std::string program;
    // Existing directory for the server's files.
    std::string directory;
    int64_t file_count = 1;
    bool sync = false;
    // "host:port" of the servers that must also acknowledge each message.
    std::vector<std::string> followers;
  };

  static absl::StatusOr<std::unique_ptr<CeilingProcess>> Start(
      const Options& options);

  CeilingProcess(const CeilingProcess&) = delete;
  CeilingProcess& operator=(const CeilingProcess&) = delete;
  ~CeilingProcess();

  // "127.0.0.1:port".
  const std::string& target() const { return target_; }

 private:
  CeilingProcess(pid_t child, int stdin_descriptor)
      : child_(child), stdin_(stdin_descriptor) {}

  absl::Status ReadPort(int descriptor);

  const pid_t child_;
  // Closing it ends the process.
  const int stdin_;
  std::string target_;
};

// Runs the server until standard input is closed. Prints the port on standard
// output.
absl::Status ServeCeiling(const CeilingProcess::Options& options);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CEILING_CEILING_PROCESS_H_
