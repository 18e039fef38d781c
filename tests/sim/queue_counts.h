// QueueCounts: how often the events occurred that the simulation of queues must
// cover.
#ifndef BARNABAS_TESTS_SIM_QUEUE_COUNTS_H_
#define BARNABAS_TESTS_SIM_QUEUE_COUNTS_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace barnabas::sim {

class QueueCounts {
 public:
  enum Event {
    kDelivery,
    kSessionDelivery,
    kOrderedDelivery,
    kRedelivery,
    kDeposedDelivery,
    kAccept,
    kRelease,
    kReject,
    kExtension,
    kReturn,
    kLostLease,
    kInheritedLease,
    kCancelledCall,
    kLoad,
    kFullPartition,
    kSecondRow,
    kLetter,
    kLetterWithoutContent,
    kRefusingTopic,
    kMalformedRecord,
    kAbortedRecord,
    kCompactedRecord,
    kRemovedRecord,
    kRequeue,
    kReset,
    kRewind,
    kPunctualRedelivery,
    kPause,
    kRemovedLetter,
    kEvents,
  };

  int64_t& operator[](Event event) { return counts_[event]; }
  void Add(const QueueCounts& other) {
    for (int i = 0; i < kEvents; ++i) counts_[i] += other.counts_[i];
  }
  bool HasAll() const {
    return std::count(counts_.begin(), counts_.end(), 0) == 0;
  }
  std::string Text() const {
    constexpr std::array<const char*, kEvents> kNames = {
        "deliveries",
        "to share sessions",
        "ordered by key",
        "repeated",
        "by deposed leaders",
        "accepts",
        "releases",
        "rejects",
        "extensions",
        "returns",
        "lost leases",
        "settlements after a load",
        "cancelled calls",
        "loads",
        "writes at the limit",
        "writes with two rows",
        "dead letters",
        "letters without content",
        "refusals of the dead-letter topic",
        "malformed records",
        "aborted records",
        "compacted records",
        "removed records",
        "requeued records",
        "resets",
        "losses that moved an end back",
        "punctual redeliveries",
        "pauses",
        "letters of requeued records that were removed"};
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

#endif  // BARNABAS_TESTS_SIM_QUEUE_COUNTS_H_
