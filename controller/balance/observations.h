// Observations: what one plan passes to the next, because the image lacks it.
//
// They are not stored. A new active controller begins without them, so all
// waiting times begin again. They have at most one entry of each kind for each
// broker and partition. The hash maps are never iterated for a result.
#ifndef BARNABAS_CONTROLLER_BALANCE_OBSERVATIONS_H_
#define BARNABAS_CONTROLLER_BALANCE_OBSERVATIONS_H_

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "proto/types/topic_partition.h"

namespace barnabas::balance {

// A pause that doubles each time, so that wrong reports cause ever fewer moves.
class Pause {
 public:
  void Begin(absl::Duration now, absl::Duration first) {
    if (IsForgotten(now, first)) times_ = 0;
    times_ = std::min(times_ + 1, kTimesMax);
    begun_ = now;
  }
  bool Lasts(absl::Duration now, absl::Duration first) const {
    return times_ > 0 && now - begun_ < first * (1 << (times_ - 1));
  }
  bool BeganAfter(absl::Duration time) const { return begun_ > time; }
  bool IsForgotten(absl::Duration now, absl::Duration first) const {
    return now - begun_ >= first * (1 << kTimesMax);
  }

 private:
  static constexpr int kTimesMax = 10;

  absl::Duration begun_ = -absl::InfiniteDuration();
  int times_ = 0;
};

// A condition that counts after it has lasted, and ends at a lower threshold.
class Excess {
 public:
  void Update(bool begins, bool ends, absl::Duration now, absl::Duration wait) {
    if (!begins) since_.reset();
    if (begins && !since_.has_value()) since_ = now;
    counts_ = !ends && (counts_ || (begins && now - *since_ >= wait));
  }
  bool counts() const { return counts_; }
  bool IsPending() const { return since_.has_value() && !counts_; }

 private:
  std::optional<absl::Duration> since_;
  bool counts_ = false;
};

// Bytes per second from and to clients.
struct Rates {
  double produced = 0;
  double fetched = 0;
};

struct Observations {
  struct Broker {
    // Its epoch, and whether it is eligible and draining.
    std::tuple<BrokerEpoch, bool, bool> state;
    absl::Duration changed;
    std::optional<absl::Duration> fenced_since;
    // When one of its new replicas has last grown.
    absl::Duration copied = -absl::InfiniteDuration();
    // The last plan in which a copy to it had stalled.
    absl::Duration stalled = -absl::InfiniteDuration();
    Excess space;
    Excess load;
    // It gets no moves, because one has failed.
    Pause failed;
    // When a move has first found its disk full.
    absl::Duration filled = -absl::InfiniteDuration();
  };
  // After moves for these two goals, which depend on reports.
  struct Rest {
    Pause space;
    Pause load;
  };
  // The most that a new replica has had, and since when.
  struct Copy {
    double bytes = 0;
    absl::Duration since;
  };

  // The times of the first plan and of this one.
  absl::Duration first;
  absl::Duration last;
  absl::Duration manual_move = -absl::InfiniteDuration();
  std::map<BrokerId, Broker> brokers;
  absl::flat_hash_map<TopicPartition, Rates> rates;
  absl::flat_hash_map<TopicPartition, Rest> rests;
  absl::flat_hash_map<std::pair<TopicPartition, BrokerId>, Copy> copies;
  // The size of a moved partition, and when it was last seen moving.
  absl::flat_hash_map<TopicPartition, Copy> moved;
};

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_OBSERVATIONS_H_
