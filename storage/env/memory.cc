#include "storage/env/memory.h"

#include <sys/sysinfo.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "storage/env/control_groups.h"

namespace barnabas::env {

int64_t ResidentBytes() {
  const std::vector<std::string> fields =
      absl::StrSplit(ReadKernelFile("/proc/self/statm"), ' ');
  int64_t pages = 0;
  if (fields.size() < 2 || !absl::SimpleAtoi(fields[1], &pages)) return 0;
  return pages * sysconf(_SC_PAGESIZE);
}

int64_t MemoryLimitBytes(const std::string& root) {
  struct sysinfo machine {};
  int64_t limit = 0;
  if (sysinfo(&machine) == 0) {
    limit = static_cast<int64_t>(machine.totalram) * machine.mem_unit;
  }
  for (const std::string& group : ControlGroups(root, "memory")) {
    for (const char* file : {"/memory.max", "/memory.limit_in_bytes"}) {
      // Without a limit, the file contains "max" or a very large number.
      int64_t bytes = 0;
      if (absl::SimpleAtoi(ReadKernelFile(group + file), &bytes) && bytes > 0)
        limit = std::min(limit, bytes);
    }
  }
  return limit;
}

}  // namespace barnabas::env
