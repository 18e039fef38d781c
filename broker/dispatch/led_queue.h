// LedQueue: the partitions of one queue that this broker leads, and the calls
// that wait for their records.
//
// It loads a partition on first use, replaces one that has ended, and drops one
// that is idle. A call gets the records of the first partition that has any,
// and successive calls begin at successive partitions. Waiting calls are served
// in the order of their arrival.
//
// All methods must be called on the loop of the queue. Callbacks may run at
// once.
#ifndef BARNABAS_BROKER_DISPATCH_LED_QUEUE_H_
#define BARNABAS_BROKER_DISPATCH_LED_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/dispatch/led_partition.h"
#include "broker/dispatch/share_requests.h"

namespace barnabas::broker {

class LedQueue : public std::enable_shared_from_this<LedQueue> {
 public:
  // `on_empty` is called when nothing is left, and may destroy the object.
  LedQueue(DispatchContext* context, std::string name,
           std::function<void()> on_empty);

  // Call it first.
  void Start();

  // See QueueDispatcher.
  void Serve(const QueueLeaderCall& call, LeaderDone done);
  void Acquire(BatchRequest request, std::function<void(AcquiredBatches)> done);
  void Acknowledge(queue::SessionId session, const TopicPartition& partition,
                   std::vector<Acknowledgement> ranges,
                   const LedPartition::Done& done);
  void EndWait(queue::SessionId session);
  void CloseSession(queue::SessionId session);

 private:
  // By the index in Demand::partitions.
  using Errors = std::map<size_t, absl::Status>;
  // A call that asks for records.
  struct Demand {
    std::vector<TopicPartition> partitions = {};
    // 0 if the caller does not know it.
    uint64_t queue_id = 0;
    queue::SessionId session = 0;
    // The queue may have been replaced since its partitions were loaded.
    bool needs_confirmation = false;
    absl::Duration wait = {};
    // Leases records of the partition with this index, and returns their lease,
    // or 0 for none. Without it, the call only waits until a partition is
    // ready.
    std::function<queue::LeaseId(LedPartition&, size_t)> take = nullptr;
    // Is called once. `found` is false if the records must not go out.
    std::function<void(bool found, const Errors&)> finish = nullptr;

    absl::Duration arrived = {};
    env::TimerId timer = 0;
    absl::Duration timer_at = absl::InfiniteDuration();
    // The last attempt has met an error or a partition that was not confirmed.
    bool troubled = false;
  };
  struct Entry {
    std::shared_ptr<LedPartition> led;
    absl::Duration used_at;
  };

  // A failed load is only repeated after a pause, unless `at_once` is set.
  absl::StatusOr<std::shared_ptr<LedPartition>> Use(const TopicPartition& key,
                                                    bool at_once);
  // Runs `work` when the partition is loaded, or else `fail`.
  void WithPartition(const TopicPartition& key,
                     std::function<void(LedPartition&)> work,
                     LedPartition::Done fail);
  void Take(const QueueLeaderCall& call, Demand demand, LeaderDone done);

  void Add(Demand demand);
  // Returns whether the call has ended. Otherwise its timer is set.
  bool TryServe(uint64_t id, Demand& demand);
  // Returns kReady if the call has ended with records of this partition.
  absl::StatusOr<LedPartition::Readiness> TryPartition(Demand& demand,
                                                       size_t index,
                                                       const Errors& errors);
  // Also removes the call from `waiting_` if it has ended.
  bool Retry(uint64_t id);
  void Remove(uint64_t id);
  // Has the waiting calls try again, in a task of their own.
  void Wake();
  void ServeWaiting();
  void Tick();

  DispatchContext* const context_;
  const std::string name_;
  env::EventLoop* const loop_;
  const std::function<void()> on_empty_;

  std::map<TopicPartition, Entry> partitions_;
  // In the order of their arrival.
  std::map<uint64_t, Demand> waiting_;
  uint64_t last_demand_ = 0;
  // Selects the first partition that a call tries.
  uint64_t turn_ = 0;
  bool waking_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_LED_QUEUE_H_
