// Reads the limits of this process from its control groups (cgroup v1 or v2).
//
// Tests pass another `root` for /proc and /sys.
#ifndef BARNABAS_STORAGE_ENV_CONTROL_GROUPS_H_
#define BARNABAS_STORAGE_ENV_CONTROL_GROUPS_H_

#include <string>
#include <vector>

namespace barnabas::env {

// Returns the text of a short file, or an empty text if it cannot be read.
std::string ReadKernelFile(const std::string& path);

// Returns the folders of the groups whose limits for `controller` apply to this
// process: its own group and the parents. Some of the folders may not exist,
// because a container may see only its own group, as the root.
std::vector<std::string> ControlGroups(const std::string& root,
                                       const std::string& controller);

// The number of processors that this process can keep busy, at least one. Its
// affinity limits the number, and so do the CPU quotas of its control groups.
// A quota is rounded up.
int ProcessorLimit(const std::string& root = "");

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_CONTROL_GROUPS_H_
