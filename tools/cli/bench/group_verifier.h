// GroupVerifier: checks what the members of a group read and commit.
//
// It must see all members, and the topic must have a record at every offset.
// The caller serializes the calls.
#ifndef BARNABAS_TOOLS_CLI_BENCH_GROUP_VERIFIER_H_
#define BARNABAS_TOOLS_CLI_BENCH_GROUP_VERIFIER_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"

namespace barnabas::cli {

struct GroupVerdict {
  // Acknowledged commits of partitions.
  int64_t commits = 0;
  // How often a member began to read a partition.
  int64_t assignments = 0;
  int64_t coordinator_moves = 0;
  // Records that were read again before their commit, which is correct.
  int64_t repeated = 0;
  int64_t skipped = 0;
  // Records that were read after their commit was acknowledged.
  int64_t rewound = 0;
  // Answers of the coordinator that were below an acknowledged commit.
  int64_t lost_commits = 0;

  bool Holds() const {
    return skipped == 0 && rewound == 0 && lost_commits == 0;
  }
  std::string ToString() const {
    return absl::StrCat(Holds() ? "verified" : "NOT VERIFIED", ": ", commits,
                        " commits acknowledged, ", lost_commits, " lost; ",
                        skipped, " records skipped, ", rewound,
                        " read again after their commit, ", repeated,
                        " before it; ", assignments, " assignments, ",
                        coordinator_moves, " coordinator moves");
  }
};

class GroupVerifier {
 public:
  // The first offset that the group must read; 0 by default.
  void Begin(int32_t partition, int64_t offset) {
    partitions_[partition] = {offset, offset};
  }
  void Read(int32_t partition, int64_t offset) {
    State& state = partitions_[partition];
    if (offset >= state.next) {
      verdict_.skipped += offset - state.next;
      state.next = offset + 1;
    } else if (offset >= state.acknowledged) {
      ++verdict_.repeated;
    } else {
      ++verdict_.rewound;
    }
  }
  void Acknowledged(int32_t partition, int64_t offset) {
    ++verdict_.commits;
    Reached(partition, offset);
    State& state = partitions_[partition];
    state.acknowledged = std::max(state.acknowledged, offset);
  }
  // The coordinator returned `offset`, or -1 for none, to a call that began
  // after the commit of `expected` was acknowledged.
  void Stored(int32_t partition, int64_t offset, int64_t expected) {
    if (offset < expected) ++verdict_.lost_commits;
    Reached(partition, offset);
  }
  // The group regards all records below `offset` as read.
  void Reached(int32_t partition, int64_t offset) {
    State& state = partitions_[partition];
    verdict_.skipped += std::max<int64_t>(0, offset - state.next);
    state.next = std::max(state.next, offset);
  }

  GroupVerdict& verdict() { return verdict_; }

 private:
  struct State {
    // The offset after the highest one that was read.
    int64_t next = 0;
    int64_t acknowledged = 0;
  };

  std::map<int32_t, State> partitions_;
  GroupVerdict verdict_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_GROUP_VERIFIER_H_
