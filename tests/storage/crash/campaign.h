// Campaign: all fault-injection tests of a node's storage, at several scales.
//
// CI runs the parts at a small scale (crash_test), tests/bugs runs
// them until one fails, and people run them at a large scale (crash_images). A
// part returns its first failure. A scale with no seeds runs only the scripts.
#ifndef BARNABAS_TESTS_STORAGE_CRASH_CAMPAIGN_H_
#define BARNABAS_TESTS_STORAGE_CRASH_CAMPAIGN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "tests/storage/crash/run.h"
#include "tests/storage/crash/tally.h"

namespace barnabas::crash {

struct Scale {
  // Random workloads for each part, with seeds from first_seed on.
  uint64_t first_seed = 1;
  uint64_t seeds = 6;
  int steps = 40;
  // Disk images to check per operation; 0 for all.
  size_t images = 6;
  // Every n-th possible fault is tried.
  int fault_stride = 7;
  // A bit is flipped in every n-th byte.
  int64_t flip_stride = 37;
  // In small index files, every n-th bit is flipped.
  int64_t index_bits = 1;
  // One in `turns` workloads runs. Consecutive values of `turn` cover all.
  uint64_t turns = 1;
  uint64_t turn = 0;
};

struct Part {
  std::string_view name;
  std::optional<Failure> (*run)(const Scale& scale, Tally* tally);
};

// All parts, the fastest first.
const std::vector<Part>& Parts();

// Fixed workloads that together use every operation of a node.
const std::vector<std::string_view>& Scripts();

}  // namespace barnabas::crash

#endif  // BARNABAS_TESTS_STORAGE_CRASH_CAMPAIGN_H_
