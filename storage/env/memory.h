// Memory use and limit of this process. Values that cannot be determined are 0.
#ifndef BARNABAS_STORAGE_ENV_MEMORY_H_
#define BARNABAS_STORAGE_ENV_MEMORY_H_

#include <cstdint>
#include <string>

namespace barnabas::env {

// Resident memory.
int64_t ResidentBytes();

// The memory that this process may use: that of the machine, or less if its
// control group or a parent of it has a limit (cgroup v1 or v2). Tests pass
// another `root` for /proc and /sys.
int64_t MemoryLimitBytes(const std::string& root = "");

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_MEMORY_H_
