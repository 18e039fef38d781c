// Checks the Raft invariants R1 to R17 of invariants.md, as far as a single
// node can.
//
// Debug builds and simulations call these functions after every event. They
// return names and values of the violated invariants. The simulator checks the
// others across nodes.
#ifndef BARNABAS_METADATA_RAFT_INVARIANTS_H_
#define BARNABAS_METADATA_RAFT_INVARIANTS_H_

#include <string>
#include <vector>

#include "metadata/raft/replica.h"

namespace barnabas::raft {

// The state before a step, as far as ViolationsBetween needs it.
struct StateBeforeStep {
  HardState hard;
  Role role = Role::kFollower;
  LogIndex commit = kNoIndex;
  EntryId last;
};

StateBeforeStep Remember(const Replica& replica);

// Checks one state.
std::vector<std::string> ViolationsIn(const Replica& replica);
// Checks one step.
std::vector<std::string> ViolationsBetween(const StateBeforeStep& before,
                                           const Replica& replica);

}  // namespace barnabas::raft

#endif  // BARNABAS_METADATA_RAFT_INVARIANTS_H_
