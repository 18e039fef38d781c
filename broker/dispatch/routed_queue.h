// RoutedQueue: what the calls of one queue share on the broker that got them.
//
// It keeps the coordinator's answer about the topics of the queue for a moment,
// and takes calls to the leaders. It also has the callers that wait for
// records. Those with the same topics form a line, which asks each leader to
// report records, and then wakes one caller after the other. A report carries
// no records, so each delivery has its own check of rights and quotas.
//
// All methods must be called on the loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_ROUTED_QUEUE_H_
#define BARNABAS_BROKER_DISPATCH_ROUTED_QUEUE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/dispatch/queue_dispatcher.h"

namespace barnabas::broker {

// The partitions of some topics by their leaders, kNoBroker included.
using PartitionsByLeader = std::map<BrokerId, std::vector<TopicPartition>>;
// Leaves out topics that do not exist.
PartitionsByLeader LeadersOf(const image::ClusterImage& image,
                             const std::vector<std::string>& topics);

class RoutedQueue : public std::enable_shared_from_this<RoutedQueue> {
 public:
  using Value = std::shared_ptr<const internal::v1::QueueValue>;
  using ValueDone = std::function<void(const absl::StatusOr<Value>&)>;
  // Gets the leader that has reported records, or kNoBroker.
  using WakeCall = std::function<void(BrokerId)>;
  using Topics = std::vector<std::string>;

  RoutedQueue(QueueDispatcher* dispatcher, std::string name);

  DispatchContext& context() const { return dispatcher_->context(); }
  const std::string& name() const { return name_; }
  env::EventLoop* loop() const { return loop_; }
  // Whether no call has used it for some time.
  bool IsIdle() const;

  // `done` may run at once, with an answer that is up to 2 s old.
  void WithValue(absl::Duration deadline, ValueDone done);
  // The next WithValue asks the coordinator.
  void ForgetValue();
  // Sets the name in `call`, and keeps the value in its answer.
  void CallCoordinator(CoordinatorCall call, absl::Duration deadline,
                       CoordinatorDone done);

  // Takes `call` to the leader of its first place, and sets its name. Unless
  // `once` is set, it is repeated while the leader changes. `done` never runs
  // within this method.
  void CallLeader(QueueLeaderCall call, absl::Duration deadline, bool once,
                  LeaderDone done);

  // Numbers the calls in the order of their arrival.
  uint64_t NextTicket() { return ++last_ticket_; }
  // The lowest ticket of a line is woken first, once.
  void Wait(const Topics& topics, uint64_t ticket, WakeCall wake);
  void CancelWait(const Topics& topics, uint64_t ticket);
  // Waiting callers own this object. Call it after the loop has stopped.
  void DropCallers() { lines_.clear(); }

 private:
  struct Line {
    std::map<uint64_t, WakeCall> callers;
    // The leaders that were asked to report, with the partitions.
    std::set<PartitionsByLeader::value_type> asked;
  };

  void FetchValue(absl::Duration deadline, ValueDone done);
  // Asks the leaders that are not asked yet, or drops a line without callers.
  void Watch(const Topics& topics);
  void OnReport(const Topics& topics,
                const PartitionsByLeader::value_type& asked, bool ready);

  QueueDispatcher* const dispatcher_;
  const std::string name_;
  env::EventLoop* const loop_;

  // May be null. `value_at_` is when the coordinator was asked for it.
  Value value_;
  absl::Duration value_at_ = -absl::InfiniteDuration();
  bool refreshing_ = false;
  absl::Duration used_at_;

  std::map<Topics, Line> lines_;
  uint64_t last_ticket_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_ROUTED_QUEUE_H_
