// TransactionRouter: takes the calls of transactions to the broker that must
// answer them, and repeats them while that broker changes or is busy.
//
// All methods but Call must be called on the loop.
#ifndef BARNABAS_BROKER_COORDINATOR_TRANSACTION_ROUTER_H_
#define BARNABAS_BROKER_COORDINATOR_TRANSACTION_ROUTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/transaction_calls.h"
#include "proto/types/internal_topics.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The connections to other brokers. Its methods and callbacks run on the loop.
class PeerNetwork {
 public:
  virtual ~PeerNetwork() = default;

  // `done` runs at most once, and never within this method.
  // BROKER_NOT_AVAILABLE if the connection breaks. `call.number()` is unique.
  virtual void Send(BrokerId broker, const std::string& endpoint,
                    transaction::Call call, TransactionDone done) = 0;
  // Nobody waits for this call any more.
  virtual void Forget(BrokerId broker, uint64_t number) = 0;
};

// The partition whose leader answers a call.
struct CallTarget {
  // Null for the marker of a user's partition.
  const InternalTopic* internal = nullptr;
  // Null if the topic does not exist.
  const image::TopicState* topic = nullptr;
  PartitionIndex partition;
};

CallTarget TargetOf(const image::ClusterImage& image,
                    const transaction::Call& call);

class TransactionRouter final : public TransactionCalls {
 public:
  struct Deps {
    BrokerId self;
    env::EventLoop* loop = nullptr;
    const PartitionTable* partitions = nullptr;
    // May be null if there are no other brokers.
    PeerNetwork* network = nullptr;
    // Answers a call on this broker, or says why it cannot.
    std::function<void(std::shared_ptr<const transaction::Call>,
                       TransactionDone)>
        serve;
    absl::Duration inquiry_interval;
  };

  explicit TransactionRouter(Deps deps) : deps_(std::move(deps)) {}

  void Call(transaction::Call call, absl::Duration timeout,
            TransactionDone done) override;
  absl::Duration inquiry_interval() const override {
    return deps_.inquiry_interval;
  }
  // Whether a probe or a `compare` is slow, or has failed since the last call
  // of this method and will be repeated.
  bool TakeComparisonDelayed();
  // Present and later calls fail.
  void Stop();

 private:
  struct Routed {
    std::shared_ptr<const transaction::Call> call;
    absl::Duration deadline;
    TransactionDone done;
    // The attempt that is in progress, or 0, and its broker.
    uint64_t attempt = 0;
    BrokerId broker = kNoBroker;
    absl::Duration attempted_at = {};
    // The error of the last attempt.
    absl::Status error = {};
    // An attempt has reached a broker, which may have carried it out.
    bool in_doubt = false;
  };

  void Attempt(uint64_t id);
  void OnResult(uint64_t id, uint64_t attempt,
                absl::StatusOr<transaction::Answer> result);
  void Abandon(Routed& routed);
  void GiveUp(uint64_t id);
  // Repeats, abandons and ends the calls that are due.
  void Tick();

  const Deps deps_;

  std::map<uint64_t, Routed> calls_;
  uint64_t last_number_ = 0;
  bool ticking_ = false;
  bool stopped_ = false;
  bool comparison_failed_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_COORDINATOR_TRANSACTION_ROUTER_H_
