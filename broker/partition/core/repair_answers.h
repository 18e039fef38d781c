// RepairAnswers: decides which damaged offsets of a leader no follower has.
//
// A follower answers only while damage blocks it, and after it has appended all
// that its old logs can add. The leader gives up only offsets that lie above
// the longest of these logs. Offsets that a follower has stay damaged, even if
// its copy does not fit into the leader's file. That follower then catches up
// and takes over, and a shorter one cannot.
//
// One thread at a time. All lists of ranges are ordered by offset.
#ifndef BARNABAS_BROKER_PARTITION_CORE_REPAIR_ANSWERS_H_
#define BARNABAS_BROKER_PARTITION_CORE_REPAIR_ANSWERS_H_

#include <map>
#include <optional>
#include <vector>

#include "proto/types/ids.h"
#include "proto/types/offsets.h"

namespace barnabas::replica {

struct DamagedRange {
  OffsetRange offsets;
  // The offset at which the first batch begins, if a gap may lie before it.
  std::optional<Offset> claimed_begin = std::nullopt;
};

// The log of a follower that cannot get past damage.
struct BlockedLog {
  Offset end = kNoOffset;
  // The producers of the transactions that are open there, by first offset.
  std::map<Offset, ProducerId> open = {};
};

class RepairAnswers {
 public:
  // A follower with several old logs sends from each in turn. It has answered
  // when so many of its copies have not fitted.
  static constexpr int kMisfitsMax = 4;

  struct Verdict {
    // Followers that must answer or take over. The other fields are valid only
    // if there is none.
    std::vector<BrokerId> awaited;
    std::vector<OffsetRange> lost;
    std::vector<OffsetRange> kept;
    BlockedLog longest;
  };

  // The follower must answer from now on, even if it stops.
  void Expect(BrokerId follower) { followers_.try_emplace(follower); }
  void OnBlocked(BrokerId follower, const BlockedLog& log);
  // The follower has no batch at `begin`. Its next one is at `resume`, unless
  // that equals `begin`.
  void OnNothing(BrokerId follower, Offset begin, Offset resume);
  // The follower has sent batches from `begin` on, which do not fit.
  void OnMisfit(BrokerId follower, Offset begin);

  // Returns the ranges for which each follower must answer.
  std::vector<OffsetRange> Questions(
      const std::vector<DamagedRange>& damage) const;
  Verdict Judge(const std::vector<DamagedRange>& damage) const;

 private:
  struct Answer {
    // Set if the follower has no batch here; see OnNothing.
    std::optional<Offset> resume;
    int misfits = 0;
  };
  struct Follower {
    // Returns nullptr if the follower may still send batches from `begin` on.
    const Answer* AnswerAt(Offset begin) const;

    BlockedLog log;
    std::map<Offset, Answer> answers;
  };

  BlockedLog LongestLog() const;
  // Returns the first part of `range` that no follower has, which may be empty.
  OffsetRange LostPart(OffsetRange range, Offset longest) const;
  // Returns the followers whose copies keep the damage from being given up.
  std::vector<BrokerId> Holders(Offset longest) const;

  std::map<BrokerId, Follower> followers_;
};

}  // namespace barnabas::replica

#endif  // BARNABAS_BROKER_PARTITION_CORE_REPAIR_ANSWERS_H_
