// Detects a leader that lacks entries which this replica knows as committed.
//
// Raft excludes this (R7) as long as no majority loses its disks. It happens
// when a majority of the controllers is restored from older copies and elects
// one of them. The replica then has the better log and must keep it.
#ifndef BARNABAS_METADATA_RAFT_CONTRADICTION_H_
#define BARNABAS_METADATA_RAFT_CONTRADICTION_H_

#include <optional>

#include "metadata/raft/messages.h"
#include "metadata/raft/replica.h"

namespace barnabas::raft {

// Returns the index of a committed entry that differs in `message`.
std::optional<LogIndex> FindContradiction(const Replica& replica,
                                          const Message& message);

}  // namespace barnabas::raft

#endif  // BARNABAS_METADATA_RAFT_CONTRADICTION_H_
