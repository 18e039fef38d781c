// Carries out the calls of the service Queues that name a queue and do not wait
// for records.
//
// Each goes to the leaders of its partitions in parallel, and reports their
// errors one by one. The caller's right on the queue is checked before; these
// functions check the topics. They run on the loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_ROUTED_CALLS_H_
#define BARNABAS_BROKER_DISPATCH_ROUTED_CALLS_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "broker/dispatch/routed_queue.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

// The state of one call, which its callbacks share.
template <typename Request, typename Response>
struct QueueCallState {
  access::Caller caller;
  Request request;
  absl::Duration deadline;
  std::function<void(absl::StatusOr<Response>)> done;
  std::shared_ptr<RoutedQueue> queue = nullptr;
  Response response = {};

  void Succeed() { done(std::move(response)); }
};

using SettleCall = QueueCallState<v1::SettleRequest, v1::SettleResponse>;
using DescribeCall =
    QueueCallState<v1::DescribeQueueRequest, v1::DescribeQueueResponse>;
using ResetCall = QueueCallState<v1::ResetQueueRequest, v1::ResetQueueResponse>;
using RequeueCall = QueueCallState<v1::RequeueRequest, v1::RequeueResponse>;
using RemoveTopicsCall =
    QueueCallState<v1::RemoveQueueTopicsRequest, v1::RemoveQueueTopicsResponse>;
using DeleteCall =
    QueueCallState<v1::DeleteQueueRequest, v1::DeleteQueueResponse>;

// In routed_settle.cc.
void RouteQueueCall(const std::shared_ptr<SettleCall>& call);
// In routed_admin.cc.
void RouteQueueCall(const std::shared_ptr<DescribeCall>& call);
void RouteQueueCall(const std::shared_ptr<ResetCall>& call);
void RouteQueueCall(const std::shared_ptr<RequeueCall>& call);
void RouteQueueCall(const std::shared_ptr<RemoveTopicsCall>& call);
void RouteQueueCall(const std::shared_ptr<DeleteCall>& call);

// Makes the leaders drop the progress in these topics, and then calls `done`. A
// leader that misses it learns of the change from the coordinator within 5 s.
void ForgetProgress(const std::shared_ptr<RoutedQueue>& queue,
                    const RoutedQueue::Topics& topics,
                    std::function<void()> done);

// Removes the topics that the caller may not describe, and adds what the
// settings say.
void CompleteSummary(const image::ClusterImage& image,
                     const access::Caller& caller, v1::QueueSummary* summary);

// The error of one item of a response.
v1::Error ItemError(const absl::Status& error);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_ROUTED_CALLS_H_
