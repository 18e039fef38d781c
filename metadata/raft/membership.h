// Membership: the voters at each index of the log.
//
// A voter set applies as soon as its entry is in the log, and the previous one
// applies again if that entry is truncated (Raft dissertation 4.1). A new
// controller knows no voters until it receives them.
#ifndef BARNABAS_METADATA_RAFT_MEMBERSHIP_H_
#define BARNABAS_METADATA_RAFT_MEMBERSHIP_H_

#include <memory>
#include <utility>
#include <vector>

#include "metadata/raft/types.h"

namespace barnabas::raft {

class Membership {
 public:
  Membership() = default;

  const VoterSet& current() const;
  // The set that applies to the entry at `index`.
  const VoterSet& At(LogIndex index) const;
  // Index of the latest change, or kNoIndex.
  LogIndex last_change() const;

  // Adds the voter set of an entry that has one.
  void OnAppend(const Entry& entry);
  // Entries from `begin` on were truncated.
  void OnTruncate(LogIndex begin);
  // A snapshot with this set replaced the log.
  void Reset(LogIndex index, VoterSet voters);
  // Removes the sets before the one that applies at `index`.
  void ForgetBefore(LogIndex index);

 private:
  std::vector<std::pair<LogIndex, std::shared_ptr<const VoterSet>>> history_;
};

}  // namespace barnabas::raft

#endif  // BARNABAS_METADATA_RAFT_MEMBERSHIP_H_
