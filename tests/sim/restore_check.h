// CheckRestores: restores a point of a finished run, and compares the new
// cluster with the history of that run (O6).
//
// It prefers points that cut through transactions. It compares all replicas
// after the restore, and again after a compaction. Sometimes it then restores
// the first point of the new cluster too. Finally, it restores one topic of the
// point into a running cluster. It works with any workloads, and does not
// change the nodes or the store of the run.
#ifndef BARNABAS_TESTS_SIM_RESTORE_CHECK_H_
#define BARNABAS_TESTS_SIM_RESTORE_CHECK_H_

#include <cstdint>
#include <string>

#include "tests/sim/tiered_checker.h"

namespace barnabas::sim {

// Returns the first violation, or an empty string. It adds its events to the
// counts of `history`. All transactions of the run must have ended.
std::string CheckRestores(TieredChecker& history, uint64_t seed);

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_RESTORE_CHECK_H_
