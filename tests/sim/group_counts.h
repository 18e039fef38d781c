// GroupCounts: how often the events occurred that the simulation of consumer
// groups must cover.
#ifndef BARNABAS_TESTS_SIM_GROUP_COUNTS_H_
#define BARNABAS_TESTS_SIM_GROUP_COUNTS_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace barnabas::sim {

class GroupCounts {
 public:
  enum Event {
    kCommit,
    kRead,
    kRebalance,
    kCoordinatorMove,
    kFencedCommit,
    kFencedMember,
    kTakeover,
    kExpiredOffset,
    kRebuiltTable,
    kGeneration,
    kOldGenerationCommit,
    kFencedInstance,
    kHeartbeatAssignment,
    kMixedGroup,
    kClassicAgain,
    kEvents,
  };

  int64_t& operator[](Event event) { return counts_[event]; }
  void Add(const GroupCounts& other) {
    for (int i = 0; i < kEvents; ++i) counts_[i] += other.counts_[i];
  }
  bool HasAll() const {
    return std::count(counts_.begin(), counts_.end(), 0) == 0;
  }
  std::string Text() const {
    constexpr std::array<const char*, kEvents> kNames = {
        "acknowledged offsets",
        "reads",
        "rebalances",
        "coordinator moves",
        "fenced commits",
        "fenced members",
        "replaced static members",
        "expired offsets",
        "rebuilt tables",
        "classic generations",
        "commits of old generations",
        "fenced instances",
        "assignments by heartbeat",
        "classic groups that became mixed",
        "mixed groups that became classic"};
    std::string text;
    for (int i = 0; i < kEvents; ++i) {
      absl::StrAppend(&text, i == 0 ? "" : ", ", counts_[i], " ", kNames[i]);
    }
    return text;
  }

 private:
  std::array<int64_t, kEvents> counts_ = {};
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_GROUP_COUNTS_H_
