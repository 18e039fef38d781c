// Limits the memory of the process that runs a query of the console.
//
// The kernel enforces the limit, so it covers SQLite, our SQL functions, gRPC
// and the stacks of new threads alike.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_MEMORY_LIMIT_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_MEMORY_LIMIT_H_

#include <cstdint>

#include "absl/status/status.h"

namespace barnabas::cli {

inline constexpr int kOutOfMemoryExitCode = 99;

// Lets this process allocate `bytes` more than it has now. Beyond that, malloc
// returns null. If its caller cannot handle that, the process exits with
// kOutOfMemoryExitCode. A build with a sanitizer gets no limit, because the
// sanitizer maps memory of its own and treats a refusal as fatal.
absl::Status LimitProcessMemory(int64_t bytes);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_MEMORY_LIMIT_H_
