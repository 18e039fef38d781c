// The faults of the product that the simulator knows and does not report.
//
// This is the only table of such exceptions. A check calls Excuse where it
// would report one of them, and the summary of a campaign counts these calls.
// When you fix a fault, remove its row; the compiler then names the checks.
#ifndef BARNABAS_TESTS_SIM_KNOWN_FAULTS_H_
#define BARNABAS_TESTS_SIM_KNOWN_FAULTS_H_

#include "absl/strings/str_cat.h"
#include "tests/sim/cluster_mix.h"

namespace barnabas::sim {

struct KnownFault {
  // The invariant that the fault breaks.
  const char* invariant;
  const char* description;
};

inline constexpr KnownFault kQueueAtItsLimit = {
    "H1", "health does not report a queue that its own limit has stopped"};

inline void Excuse(const KnownFault& fault, NamedCounts& counts) {
  ++counts[absl::StrCat("exceptions to ", fault.invariant, " (",
                        fault.description, ")")];
}

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_KNOWN_FAULTS_H_
