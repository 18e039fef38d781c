// RaftChecker: checks the Raft invariants R1 to R21 of invariants.md across
// nodes, at every event.
//
// It records who led each term, who voted for whom, what was committed, and
// which entry has each index and term. broken() returns the first violation.
#ifndef BARNABAS_TESTS_SIM_RAFT_CHECKER_H_
#define BARNABAS_TESTS_SIM_RAFT_CHECKER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "metadata/raft/effects.h"
#include "metadata/raft/messages.h"
#include "metadata/raft/replica.h"
#include "tests/sim/raft_disk.h"

namespace barnabas::sim {

uint64_t HashOf(const raft::Entry& entry);

class RaftChecker {
 public:
  // R1, R11: a term has one leader and one run that leads it. R7: a leader has
  // all committed entries.
  void OnLeader(const raft::ReplicaKey& node, Term term,
                const raft::Replica& replica, const RaftDisk& disk);
  // R2: one vote per term. R3, R9: the data that a message depends on is
  // durable.
  void OnSend(const raft::Message& message, const RaftDisk& sender);
  // R6: equal index and term mean equal logs up to there.
  void OnAppend(const raft::Entry& entry, std::optional<uint64_t> before);
  // R8, R12: a majority of `voters` must have the entry durably.
  void OnLeaderCommit(LogIndex commit, const raft::Replica& leader,
                      const std::map<raft::ReplicaKey, const RaftDisk*>& disks);
  // A node in `term` knows that everything up to `commit` is committed.
  void OnCommit(LogIndex commit, Term term);
  // R10: each node applies the same entries, in order.
  void OnApply(const raft::Entry& entry, LogIndex expected);
  // R10, R13: the state at `index` is the same on all nodes.
  void OnState(LogIndex index, uint64_t state);
  // R18: a confirmed read includes everything that was committed when it began.
  void OnRead(uint64_t read);
  void OnReadOver(const raft::ReadOutcome& outcome);

  void Break(const std::string& what);
  const std::string& broken() const { return broken_; }
  int64_t commits() const { return static_cast<int64_t>(committed_.size()); }
  int64_t leaders() const { return static_cast<int64_t>(leader_of_.size()); }

 private:
  std::map<Term, raft::ReplicaKey> leader_of_;
  std::map<std::pair<Term, raft::ReplicaKey>, raft::ReplicaKey> votes_;
  std::map<raft::EntryId, uint64_t> entries_;
  std::map<LogIndex, std::pair<Term, uint64_t>> committed_;
  // The highest commit index known in each term.
  std::map<Term, LogIndex> reached_;
  std::map<LogIndex, uint64_t> applied_;
  std::map<uint64_t, LogIndex> reads_;
  std::string broken_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_RAFT_CHECKER_H_
