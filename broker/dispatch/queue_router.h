// QueueRouter: carries out the calls of the service Queues on any broker.
//
// It checks the rights of the caller, learns the topics of the queue from its
// coordinator, and calls the leaders of their partitions. queues.proto states
// what each call does.
//
// All methods are thread-safe. Each callback runs once, on any thread and
// perhaps at once, unless a loop has stopped.
// `deadline` is a monotonic time.
//
// Errors of a call: UNSUPPORTED_FEATURE below the level of queues;
// UNKNOWN_QUEUE; INCONSISTENT_GROUP_PROTOCOL for the name of a consumer group;
// COORDINATOR_NOT_AVAILABLE; INVALID_REQUEST; those of the access rules.
#ifndef BARNABAS_BROKER_DISPATCH_QUEUE_ROUTER_H_
#define BARNABAS_BROKER_DISPATCH_QUEUE_ROUTER_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "broker/dispatch/queue_dispatcher.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

class RoutedQueue;

class QueueRouter {
 public:
  template <typename Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;

  // `dispatcher` must outlive this object.
  explicit QueueRouter(QueueDispatcher* dispatcher);
  ~QueueRouter();

  // Returns a function that cancels the call. A cancelled call returns the
  // records that it has got.
  std::function<void()> Receive(const access::Caller& caller,
                                v1::ReceiveRequest request,
                                absl::Duration deadline,
                                Done<v1::ReceiveResponse> done);
  void Settle(access::Caller caller, v1::SettleRequest request,
              absl::Duration deadline, Done<v1::SettleResponse> done);

  void List(access::Caller caller, v1::ListQueuesRequest request,
            absl::Duration deadline, Done<v1::ListQueuesResponse> done);
  void Describe(access::Caller caller, v1::DescribeQueueRequest request,
                absl::Duration deadline, Done<v1::DescribeQueueResponse> done);
  void Reset(access::Caller caller, v1::ResetQueueRequest request,
             absl::Duration deadline, Done<v1::ResetQueueResponse> done);
  void Requeue(access::Caller caller, v1::RequeueRequest request,
               absl::Duration deadline, Done<v1::RequeueResponse> done);
  void RemoveTopics(access::Caller caller, v1::RemoveQueueTopicsRequest request,
                    absl::Duration deadline,
                    Done<v1::RemoveQueueTopicsResponse> done);
  // It leaves the settings of the queue.
  void Delete(access::Caller caller, v1::DeleteQueueRequest request,
              absl::Duration deadline, Done<v1::DeleteQueueResponse> done);

  // Lists the queues in one partition of __consumer_offsets, without a check of
  // rights. `request` must have `queues_max`. `done` runs on `loop`.
  void ListAt(const TopicPartition& coordinator,
              const v1::ListQueuesRequest& request, absl::Duration deadline,
              env::EventLoop* loop, Done<v1::ListQueuesResponse> done) const;
  // Takes `find`, `create`, `remove` or `heartbeat` to the coordinator of the
  // queue. It checks no rights. `remove` fails with GROUP_NOT_EMPTY while there
  // are members. `heartbeat` creates a missing queue, and fails with
  // UNKNOWN_MEMBER, FENCED_MEMBER_EPOCH or GROUP_FULL.
  void CallCoordinator(CoordinatorCall call, absl::Duration deadline,
                       Done<CoordinatorAnswer> done);

 private:
  // The queues of one loop.
  using Queues = std::map<std::string, std::shared_ptr<RoutedQueue>>;
  struct Listing;
  using Work = std::function<void(const std::shared_ptr<RoutedQueue>&)>;

  // Runs `work` on the loop of the queue, or `fail` if the name is not valid or
  // the caller lacks `operation` on it. `caller` is null for no check.
  void Begin(const access::Caller* caller, v1::Operation operation,
             const std::string& queue, Work work,
             const std::function<void(absl::Status)>& fail);
  // Adds the next page of every coordinator to a listing.
  void ListPage(const std::shared_ptr<Listing>& listing) const;
  // For the calls of routed_calls.h.
  template <typename Call>
  void Route(v1::Operation operation, Call call);
  // Call it on the loop of the queue.
  std::shared_ptr<RoutedQueue> Use(const std::string& queue);
  void DropWhenIdle(const std::string& queue);

  QueueDispatcher* const dispatcher_;
  DispatchContext& context_;

  // By the index of the loop.
  std::vector<Queues> queues_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_QUEUE_ROUTER_H_
