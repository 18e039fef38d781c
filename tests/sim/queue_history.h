// QueueHistory: what has happened to one partition of a simulated queue.
//
// It has two sources: the progress in the committed log of the coordinator, and
// the calls of workers and operators. QueueChecker fills it and compares them.
// Times are monotonic.
#ifndef BARNABAS_TESTS_SIM_QUEUE_HISTORY_H_
#define BARNABAS_TESTS_SIM_QUEUE_HISTORY_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/internal/v1/queue_state.pb.h"
#include "broker/queue/queue_settings.h"
#include "broker/queue/queue_types.h"
#include "tests/sim/committed_log.h"
#include "tests/sim/replication_checker.h"

namespace barnabas::sim {

inline constexpr Offset kBeyondAllOffsets{std::numeric_limits<int64_t>::max()};

// Its settings do not change during a run.
struct SimQueue {
  std::string name;
  queue::QueueSettings settings;
  // Those with FlushMode::kOs lose records, and have no RecordHistory.
  std::vector<SimPartition> partitions;
};

struct QueueHistory;

// A record that a broker has returned to a worker.
struct SimDelivery {
  QueueHistory* history = nullptr;
  Offset offset = {};
  std::string value = {};
  int32_t count = 0;
  absl::Duration lease_time = {};
  // A native worker has a token and its lease. The simulation numbers the share
  // sessions of all brokers from 1.
  std::string token = {};
  queue::LeaseId lease = 0;
  int64_t session = 0;
  // The index in QueueHistory::loads, or -1 if it is not known.
  int64_t load = -1;
  // The leader has leased the record between these times.
  absl::Duration earliest = {};
  absl::Duration answered = {};

  // The lease lasts at least until then, unless the worker has given it up.
  absl::Duration held_until = {};
  bool given_up = false;
  bool accept_sent = false;
  bool return_sent = false;
  // The bounds of the due time. `released` is when a release was answered.
  absl::Duration due_earliest = absl::InfiniteDuration();
  absl::Duration due_latest = absl::InfiniteDuration();
  absl::Duration released = absl::InfiniteDuration();
};

// A reset, a Requeue or a loss of records.
struct Intervention {
  // It may finish the offsets below this one, and begin `revived` anew.
  Offset finished_below{0};
  OffsetRange revived = {};
  // No copy of the call arrives later.
  absl::Duration arrives_until = {};
  // From then on, all its effects are stored.
  absl::Duration ended = absl::InfiniteDuration();
};

struct StoredProgress {
  struct Record {
    queue::State state;
    queue::Cause cause;
    int32_t deliveries;
    queue::LeaseId lease;
  };

  Offset end() const { return Offset(value.end().offset()); }
  // Returns null unless the record is unfinished.
  const Record* Find(Offset offset) const {
    const auto found = unfinished.find(offset);
    return found == unfinished.end() ? nullptr : &found->second;
  }
  bool IsFinished(Offset offset) const {
    return offset < end() && !unfinished.contains(offset);
  }
  bool IsDead(Offset offset) const {
    return Find(offset) != nullptr &&
           Find(offset)->state == queue::State::kDead;
  }
  // Such a record is not delivered again.
  bool IsClosed(Offset offset) const {
    return IsFinished(offset) || IsDead(offset);
  }

  internal::v1::ProgressValue value;
  std::map<Offset, Record> unfinished;
};

struct QueueHistory {
  struct Load {
    uint64_t epoch = 0;
    LeaderEpoch leader_epoch;
    // When the next load was committed.
    absl::Duration ended = absl::InfiniteDuration();
  };
  struct Record {
    std::vector<SimDelivery*> deliveries;
    // When it last became finished or dead, and in which load.
    absl::Duration closed = -absl::InfiniteDuration();
    int64_t closed_in = -1;
    absl::Duration died = absl::InfiniteDuration();
    absl::Duration letter_committed = -absl::InfiniteDuration();
    // When a Requeue has made it unfinished, unless it was closed since.
    std::optional<absl::Duration> requeued;
    // Why it last became finished, as the account of the jobs names it.
    const char* fate = nullptr;
  };

  int64_t last_load() const { return std::ssize(loads) - 1; }
  // Returns the load that has granted `lease`, or -1.
  int64_t LoadOf(queue::LeaseId lease) const {
    int64_t index = last_load();
    while (index >= 0 && (loads[index].epoch ^ lease) >> 32 != 0) --index;
    return index;
  }
  // Later leases have a higher rank.
  std::pair<int64_t, queue::LeaseId> RankOf(queue::LeaseId lease) const {
    return {LoadOf(lease), lease};
  }
  // Whether an intervention may have begun the record anew after `since`.
  bool MayBeRevived(Offset offset, absl::Duration since) const {
    return std::any_of(interventions.begin(), interventions.end(),
                       [&](const Intervention& each) {
                         return each.ended >= since &&
                                each.revived.Contains(offset);
                       });
  }
  // Whether a reset or a loss of records may have happened since this time.
  bool MayBeReset(absl::Duration since) const {
    return MayBeRevived(kBeyondAllOffsets.Plus(-1), since);
  }

  const SimQueue* queue = nullptr;
  SimPartition partition = {};
  // Null if the partition loses records.
  const RecordHistory* log = nullptr;

  StoredProgress stored = {};
  // The stored progress at the last load.
  StoredProgress loaded = {};
  std::vector<Load> loads = {};
  // The queue has begun here.
  Offset start{0};
  std::map<Offset, Record> records = {};
  std::deque<Intervention> interventions = {};
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_QUEUE_HISTORY_H_
