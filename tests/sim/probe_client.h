// ProbeClient: a client whose calls block while the simulation runs.
//
// It lets LastingPhase state its demands as a script. Call it between tasks.
// Each method makes one attempt at the present leader of a partition, and fails
// with REQUEST_TIMED_OUT if no answer arrives.
#ifndef BARNABAS_TESTS_SIM_PROBE_CLIENT_H_
#define BARNABAS_TESTS_SIM_PROBE_CLIENT_H_

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "tests/sim/replication_faults.h"

namespace barnabas::sim {

// Runs the simulation until `done` holds. Returns false after `limit`, or after
// a violation.
using SimWait = std::function<bool(const std::function<bool()>& done,
                                   absl::Duration limit)>;

class ProbeClient {
 public:
  // A queue that reads one partition.
  struct Queue {
    std::string name;
    SimPartition partition;
  };
  // The token of each delivered record. Share sessions have empty tokens.
  using Tokens = std::map<Offset, std::string>;

  ProbeClient(ReplicationFaults::Deps cluster, const env::Clock* clock,
              SimWait wait)
      : cluster_(std::move(cluster)), clock_(clock), wait_(std::move(wait)) {}

  // Returns null unless the leader in the committed metadata runs.
  BrokerNode* LeaderOf(const TopicPartition& key) const;

  // Appends `count` records with one key and with acks=all, and returns the
  // offset of the first.
  absl::StatusOr<Offset> Write(const TopicPartition& key, int64_t count,
                               int64_t value_bytes);

  absl::Status Create(const Queue& queue);
  absl::StatusOr<Tokens> Receive(const Queue& queue, absl::Duration lease);
  absl::Status Settle(const Queue& queue, const Tokens& tokens,
                      v1::SettleAction action);
  // Acquires and accepts records in a new share session.
  absl::StatusOr<Tokens> AcceptInSession(const Queue& queue);
  absl::Status Requeue(const Queue& queue, Offset offset);
  // Finishes all records of the queue.
  absl::Status ResetToEnd(const Queue& queue);

 private:
  static constexpr absl::Duration kTimeout = absl::Seconds(8);

  template <typename Result>
  using Done = std::function<void(absl::StatusOr<Result>)>;

  absl::Duration Deadline() const { return clock_->Monotonic() + kTimeout; }
  // Lets `send` call the leader, and waits for the result.
  template <typename Result>
  absl::StatusOr<Result> Call(
      const TopicPartition& key,
      absl::FunctionRef<void(BrokerNode&, const Done<Result>&)> send);

  const ReplicationFaults::Deps cluster_;
  const env::Clock* const clock_;
  const SimWait wait_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_PROBE_CLIENT_H_
