#include "storage/env/control_groups.h"

#include <fcntl.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace barnabas::env {

std::string ReadKernelFile(const std::string& path) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return "";
  char text[8192];
  const ssize_t read = ::read(descriptor, text, sizeof(text));
  close(descriptor);
  return std::string(text, static_cast<size_t>(std::max<ssize_t>(read, 0)));
}

std::vector<std::string> ControlGroups(const std::string& root,
                                       const std::string& controller) {
  std::vector<std::string> folders;
  // Each line is NUMBER:CONTROLLERS:GROUP; cgroup v2 names no controllers.
  const std::string groups = ReadKernelFile(root + "/proc/self/cgroup");
  for (const absl::string_view line : absl::StrSplit(groups, '\n')) {
    const std::vector<std::string> fields =
        absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() < 3) continue;
    const std::vector<std::string> names = absl::StrSplit(fields[1], ',');
    std::vector<std::string> mounts;
    if (fields[1].empty()) {
      mounts = {""};
    } else if (std::count(names.begin(), names.end(), controller) > 0) {
      // Not every system links "cpu" to "cpu,cpuacct".
      mounts = {"/" + controller, "/" + fields[1]};
    }
    for (std::string group = fields[2];; group.resize(group.rfind('/'))) {
      for (const std::string& mount : mounts)
        folders.push_back(absl::StrCat(root, "/sys/fs/cgroup", mount, group));
      if (group.find('/') == std::string::npos) break;
    }
  }
  return folders;
}

int ProcessorLimit(const std::string& root) {
  cpu_set_t allowed;
  // The call fails on a machine with more processors than the set holds.
  int64_t limit = sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                      ? CPU_COUNT(&allowed)
                      : sysconf(_SC_NPROCESSORS_ONLN);
  for (const std::string& group : ControlGroups(root, "cpu")) {
    // cgroup v2 has the quota and the period in one file. Without a limit, the
    // quota is "max" or -1.
    std::vector<std::string> words =
        absl::StrSplit(ReadKernelFile(group + "/cpu.max"), ' ');
    if (words.size() != 2) {
      words = {ReadKernelFile(group + "/cpu.cfs_quota_us"),
               ReadKernelFile(group + "/cpu.cfs_period_us")};
    }
    int64_t quota = 0;
    int64_t period = 0;
    if (absl::SimpleAtoi(words[0], &quota) && quota > 0 &&
        absl::SimpleAtoi(words[1], &period) && period > 0)
      limit = std::min(limit, (quota - 1) / period + 1);
  }
  return static_cast<int>(std::max<int64_t>(limit, 1));
}

}  // namespace barnabas::env
