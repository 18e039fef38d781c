#include "storage/env/memory.h"

#include <fcntl.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace barnabas::env {
namespace {

// Reads a short file of the kernel.
std::string ReadStart(const std::string& path) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return "";
  char text[8192];
  const ssize_t read = ::read(descriptor, text, sizeof(text));
  close(descriptor);
  return std::string(text, static_cast<size_t>(std::max<ssize_t>(read, 0)));
}

// Lowers `limit` to the limits of a group and its parents. A container may see
// only its own group, as the root.
int64_t LowerByGroups(int64_t limit, const std::string& mount,
                      std::string group, const std::string& file) {
  while (true) {
    // Without a limit, the file contains "max" or a very large number.
    int64_t bytes = 0;
    if (absl::SimpleAtoi(ReadStart(mount + group + file), &bytes) && bytes > 0)
      limit = std::min(limit, bytes);
    const size_t slash = group.rfind('/');
    if (slash == std::string::npos) return limit;
    group.resize(slash);
  }
}

}  // namespace

int64_t ResidentBytes() {
  const std::vector<std::string> fields =
      absl::StrSplit(ReadStart("/proc/self/statm"), ' ');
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
  const std::string mount = root + "/sys/fs/cgroup";
  // Each line is NUMBER:CONTROLLERS:GROUP; cgroup v2 names no controllers.
  const std::string groups = ReadStart(root + "/proc/self/cgroup");
  for (const absl::string_view line : absl::StrSplit(groups, '\n')) {
    const std::vector<std::string> fields =
        absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() < 3) continue;
    if (fields[1].empty()) {
      limit = LowerByGroups(limit, mount, fields[2], "/memory.max");
    } else if (fields[1].find("memory") != std::string::npos) {
      limit = LowerByGroups(limit, mount + "/memory", fields[2],
                            "/memory.limit_in_bytes");
    }
  }
  return limit;
}

}  // namespace barnabas::env
