// SimQueueWorker: a worker of a simulated queue, over several runs.
//
// SimNativeWorker calls the QueueRouter of any broker, and receives while it
// works. SimShareConsumer uses the QueueDispatcher of one leader as Kafka's
// handlers do, with one call at a time. Their behaviour depends on the phase:
//
//   phase       a worker
//   kFaults     uses all actions, lets leases expire and repeats old tokens
//   kDraining   accepts all records at once
//   kHolding    also does, but extends the lease of the slow record
//   kReleasing  releases the slow record once, and then accepts it
#ifndef BARNABAS_TESTS_SIM_SIM_QUEUE_WORKER_H_
#define BARNABAS_TESTS_SIM_SIM_QUEUE_WORKER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/queue_checker.h"

namespace barnabas::sim {

enum class QueuePhase { kFaults, kDraining, kHolding, kReleasing };
// The key and the value of the slow record.
inline constexpr char kSlowRecord[] = "slow";

class SimQueueWorker {
 public:
  // All must outlive the worker, and no broker may run after it.
  struct Deps {
    support::SimScheduler* scheduler = nullptr;
    env::EventLoop* loop = nullptr;
    SimLinks* links = nullptr;
    const ReplicationChecker::Brokers* brokers = nullptr;
    QueueChecker* checker = nullptr;
    const QueuePhase* phase = nullptr;
  };

  SimQueueWorker(const Deps& deps, const SimQueue* queue);
  virtual ~SimQueueWorker() = default;

  // The present run, if any, dies with its records. Another one begins.
  virtual void Restart() = 0;
  // The present run dies, and no other one begins.
  void Stop() {
    Restart();
    ++run_;
  }

 protected:
  using Jobs = std::vector<SimDelivery*>;

  int64_t Draw(int64_t end) const {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  absl::Duration Now() const { return deps_.links->Now(); }
  bool HasFaults() const { return *deps_.phase == QueuePhase::kFaults; }
  // Runs `task` after `delay`, unless the run `run` has ended.
  void Later(int64_t run, absl::Duration delay, std::function<void()> task);
  // The time between two calls.
  absl::Duration DrawPause() const;
  // Returns nullopt to let the lease expire.
  std::optional<queue::Action> DrawAction(const SimDelivery& job) const;

  const Deps deps_;
  const SimQueue& queue_;
  const int64_t pause_ms_max_;
  // How many of 100 jobs are not simply accepted.
  const int64_t trouble_;

  int64_t run_ = 0;
};

class SimNativeWorker final : public SimQueueWorker {
 public:
  using SimQueueWorker::SimQueueWorker;

  void Restart() override;

 private:
  void Receive();
  void Work(const Jobs& jobs);
  // Repeats the settlements whose results are unknown.
  void Settle(const std::vector<QueueChecker::Sent>& wanted, int attempts);

  // The number of the last Receive, and what cancels it while it runs.
  int64_t call_ = 0;
  std::function<void()> cancel_;
  // All deliveries so far.
  Jobs past_;
};

class SimShareConsumer final : public SimQueueWorker {
 public:
  // `sessions` counts the sessions of all consumers.
  SimShareConsumer(const Deps& deps, const SimQueue* queue, int64_t* sessions)
      : SimQueueWorker(deps, queue), sessions_(sessions) {}

  void Restart() override;

 private:
  bool IsConnected() const {
    return broker_ != nullptr && broker_->up() && broker_->lives() == life_;
  }
  void Connect();
  void Acquire(bool opens_session);
  // Acknowledges the held records of one partition after the other.
  void Acknowledge(size_t index);
  // Looks at this interval whether the broker has died during the call.
  void Watch(absl::Duration timeout);

  int64_t* const sessions_;

  BrokerNode* broker_ = nullptr;
  int64_t life_ = 0;
  queue::SessionId session_ = 0;
  int64_t number_ = 0;
  int64_t call_ = 0;
  std::vector<TopicPartition> partitions_;
  std::map<TopicPartition, std::map<Offset, SimDelivery*>> held_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_QUEUE_WORKER_H_
