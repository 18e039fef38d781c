// Carries out Queues.Receive on any broker.
//
// It asks one leader after the other, and returns the first records, because
// each answer leases what it contains. If no leader has any, the call waits in
// a line of RoutedQueue and asks again. Records that arrive after the call has
// ended are returned to their leader.
#ifndef BARNABAS_BROKER_DISPATCH_ROUTED_RECEIVE_H_
#define BARNABAS_BROKER_DISPATCH_ROUTED_RECEIVE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "broker/dispatch/routed_queue.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// INVALID_REQUEST unless `lease_ms` is 0 or within the limits of a lease.
absl::Status CheckLeaseMs(int32_t lease_ms);

// All methods must be called on the loop of the queue.
class RoutedReceive : public std::enable_shared_from_this<RoutedReceive> {
 public:
  using Done = std::function<void(absl::StatusOr<v1::ReceiveResponse>)>;

  RoutedReceive(access::Caller caller, v1::ReceiveRequest request,
                absl::Duration deadline, Done done);

  void Start(std::shared_ptr<RoutedQueue> queue);
  // Ends the call with `why`, unless it has ended.
  void Fail(const absl::Status& why);

 private:
  // Begins a pass over the leaders with `first`, which may be kNoBroker.
  void BeginPass(BrokerId first);
  absl::Status PlanPass(const internal::v1::QueueValue& value, BrokerId first);
  void AskNext();
  void OnAnswer(const std::vector<TopicPartition>& asked,
                absl::StatusOr<LeaderAnswer> answer);
  // Ends the call with the records of `answer`, or returns them.
  void Deliver(const TopicPartition& key, LeaderAnswer answer);
  void EndPass();
  void Return(const TopicPartition& partition, const LeaderAnswer& answer);
  v1::ReceiveResponse ResponseWithErrors() const;
  void Finish(absl::StatusOr<v1::ReceiveResponse> result);

  const access::Caller caller_;
  v1::ReceiveRequest request_;
  const absl::Duration deadline_;
  // Null after the call has ended.
  Done done_;

  std::shared_ptr<RoutedQueue> queue_;
  uint64_t ticket_ = 0;
  absl::Duration wait_until_;
  // Whether it counts as a waiting call, and whether it is between two passes.
  bool counted_ = false;
  bool waiting_ = false;
  env::TimerId timer_ = 0;

  // The present pass: the topics that the caller may read, and the partitions
  // of the leaders that are not asked yet, the next one last.
  image::ClusterImage image_;
  uint64_t queue_id_ = 0;
  RoutedQueue::Topics topics_;
  std::vector<std::vector<TopicPartition>> unasked_;
  std::map<TopicPartition, absl::Status> errors_;
  // The refusal of a quota, if there was one.
  absl::Status throttled_;
  bool topics_hidden_ = false;
  // Whether a leader has shown that the topics were outdated.
  bool outdated_ = false;
  bool has_repeated_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_ROUTED_RECEIVE_H_
