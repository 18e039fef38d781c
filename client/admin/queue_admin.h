// QueueAdmin: the calls of queues.proto.
//
// Threads and errors are those of Admin. Any broker answers every call.
// Programs that handle records use QueueWorker instead of Receive and Settle.
#ifndef BARNABAS_CLIENT_ADMIN_QUEUE_ADMIN_H_
#define BARNABAS_CLIENT_ADMIN_QUEUE_ADMIN_H_

#include "absl/status/statusor.h"
#include "barnabas/v1/queues.pb.h"
#include "client/admin/node_caller.h"
#include "client/client_options.h"
#include "storage/env/system_clock.h"

namespace barnabas::client {

class QueueAdmin {
 public:
  // Limits ListAllQueues, in case a server repeats its pages.
  static constexpr int kPagesMax = 10'000;

  // Makes no connection yet.
  explicit QueueAdmin(const ClientOptions& options);

  absl::StatusOr<v1::CreateQueueResponse> CreateQueue(
      const v1::CreateQueueRequest& request);
  absl::StatusOr<v1::ListQueuesResponse> ListQueues(
      const v1::ListQueuesRequest& request);
  // Returns all pages of ListQueues in one response.
  absl::StatusOr<v1::ListQueuesResponse> ListAllQueues();
  absl::StatusOr<v1::DescribeQueueResponse> DescribeQueue(
      const v1::DescribeQueueRequest& request);
  absl::StatusOr<v1::ResetQueueResponse> ResetQueue(
      const v1::ResetQueueRequest& request);
  // The response has one result for each offset.
  absl::StatusOr<v1::RequeueResponse> Requeue(
      const v1::RequeueRequest& request);
  absl::StatusOr<v1::RemoveQueueTopicsResponse> RemoveQueueTopics(
      const v1::RemoveQueueTopicsRequest& request);
  absl::StatusOr<v1::DeleteQueueResponse> DeleteQueue(
      const v1::DeleteQueueRequest& request);

  // It leases records, so it counts as a write. `wait_ms` must be shorter than
  // ClientOptions::request_timeout.
  absl::StatusOr<v1::ReceiveResponse> Receive(
      const v1::ReceiveRequest& request);
  // Repeats the settlements whose errors permit a retry, until request_timeout
  // has passed. The response has one result for each settlement.
  absl::StatusOr<v1::SettleResponse> Settle(const v1::SettleRequest& request);

 private:
  absl::StatusOr<v1::SettleResponse> SettleOnce(
      const v1::SettleRequest& request);

  const ClientOptions options_;
  const env::SystemClock clock_;
  NodeCaller caller_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_ADMIN_QUEUE_ADMIN_H_
