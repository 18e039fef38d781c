// Tests that flipped bits on disk are detected.
//
// After a workload has ended, one bit is flipped in a copy of the disk and the
// copy is opened. Data at or below the durable point must be refused or
// reported, never be missing or wrong (S3, S4). Everything except batches must
// be rebuilt. Returns the first failure, or nullopt.
#ifndef BARNABAS_TESTS_STORAGE_CRASH_FLIPS_H_
#define BARNABAS_TESTS_STORAGE_CRASH_FLIPS_H_

#include <cstdint>
#include <optional>

#include "tests/storage/crash/invariants.h"
#include "tests/storage/crash/run.h"
#include "tests/storage/crash/tally.h"

namespace barnabas::crash {

// Selects every `stride`-th byte from `first` on, and in small index files,
// which have no checksum of their own, every `index_bits`-th bit.
struct FlipPattern {
  int64_t first = 0;
  int64_t stride = 1;
  int64_t index_bits = 1;
};

std::optional<Failure> RunFlips(const RunOptions& options,
                                const FlipPattern& pattern, Tally* tally);

}  // namespace barnabas::crash

#endif  // BARNABAS_TESTS_STORAGE_CRASH_FLIPS_H_
