// PeerRouter: takes calls to the leader of a partition, on this broker or
// another one, and repeats them while that leader changes or is busy.
//
// The calls of transactions have fields of their own. Any other subject gets a
// number in SubjectCall, encodes its calls itself, and registers a server.
//
// All methods but Call, CallSubject and AddFindings must be called on the loop.
#ifndef BARNABAS_BROKER_PEER_PEER_ROUTER_H_
#define BARNABAS_BROKER_PEER_PEER_ROUTER_H_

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
#include "broker/peer/call_order.h"
#include "broker/peer/peer_paths.h"
#include "proto/types/internal_topics.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

using SubjectCall = internal::v1::SubjectCall;
// Gets the body of an answer.
using SubjectDone = std::function<void(absl::StatusOr<std::string>)>;
// Is called on the loop. It may call `done` on any thread.
using SubjectServer =
    std::function<void(const std::string& body, SubjectDone done)>;

// Returns COORDINATOR_NOT_AVAILABLE with the message and hint of `cause`.
absl::Status CoordinatorNotAvailable(const absl::Status& cause);

// The partition whose leader answers a call.
struct CallTarget {
  // Null unless a coordinator answers.
  const InternalTopic* internal = nullptr;
  // Null if the topic does not exist.
  const image::TopicState* topic = nullptr;
  PartitionIndex partition;
};

CallTarget TargetOf(const image::ClusterImage& image,
                    const transaction::Call& call);

class PeerRouter final : public TransactionCalls {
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

  explicit PeerRouter(Deps deps) : deps_(std::move(deps)) {}

  void Call(transaction::Call call, absl::Duration timeout,
            TransactionDone done) override;
  // The same for another subject.
  void CallSubject(SubjectCall call, absl::Duration timeout, SubjectDone done);
  // Call it before the broker serves. The coordinator of groups is the server
  // of SUBJECT_QUEUE_COORDINATOR.
  void SetServer(SubjectCall::Subject subject, SubjectServer server) {
    servers_[subject] = std::move(server);
  }
  // Passes a call to the server of its subject.
  void Serve(const SubjectCall& call, TransactionDone done);
  absl::Duration inquiry_interval() const override {
    return deps_.inquiry_interval;
  }
  // Whether a probe or a `compare` is slow, or has failed since the last call
  // of this method and will be repeated.
  bool TakeComparisonDelayed();
  void AddFindings(internal::v1::BrokerFaults* faults) {
    paths_.AddFindings(faults);
  }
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

  PeerPaths paths_{{deps_.self, deps_.loop, deps_.partitions, deps_.network}};
  std::map<SubjectCall::Subject, SubjectServer> servers_;
  std::map<uint64_t, Routed> calls_;
  uint64_t last_number_ =
      FirstCallNumber(deps_.self, deps_.loop->clock().Wall());
  bool ticking_ = false;
  bool stopped_ = false;
  bool comparison_failed_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PEER_PEER_ROUTER_H_
