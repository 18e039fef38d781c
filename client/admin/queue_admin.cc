#include "client/admin/queue_admin.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "barnabas/v1/queues.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"

namespace barnabas::client {
namespace {

absl::Status CheckResultCount(int results, int items) {
  if (results == items) return absl::OkStatus();
  return MakeError(ErrorCode::kProtocolError,
                   absl::StrCat("the broker returned ", results,
                                " results for ", items, " records"),
                   "report this");
}

bool IsRepeatable(const v1::Error& error) {
  return IsRetriable(CodeOf(FromProto(error)));
}

// Replaces the temporary errors of `result` with the outcome of their retry.
void MergeRetry(const v1::SettlementResult& retry,
                v1::SettlementResult* result) {
  if (IsRepeatable(result->error())) {
    *result = retry;
    return;
  }
  std::map<int64_t, const v1::UnsettledRecord*> remaining;
  for (const v1::UnsettledRecord& record : retry.unsettled())
    remaining[record.offset()] = &record;
  v1::SettlementResult before = std::exchange(*result, {});
  for (v1::UnsettledRecord& record : *before.mutable_unsettled()) {
    if (IsRepeatable(record.error())) {
      const auto found = remaining.find(record.offset());
      if (found != remaining.end()) {
        record = *found->second;
      } else if (retry.has_error()) {
        *record.mutable_error() = retry.error();
      } else {
        continue;
      }
    }
    *result->add_unsettled() = std::move(record);
  }
}

}  // namespace

QueueAdmin::QueueAdmin(const ClientOptions& options)
    : options_(options), caller_(options, BootstrapOf(options)) {}

absl::StatusOr<v1::CreateQueueResponse> QueueAdmin::CreateQueue(
    const v1::CreateQueueRequest& request) {
  // Repeating the call completes it, so it is retried like a read. It takes
  // several steps, so a silent broker gets the whole timeout.
  const absl::Duration begin = clock_.Monotonic();
  v1::CreateQueueResponse response;
  bool in_doubt = false;
  absl::Status status = caller_.Call(
      CallKind::kRead, [&](const auto& channel, grpc::ClientContext* context) {
        grpc::Status result =
            v1::Queues::Stub(channel).CreateQueue(context, request, &response);
        in_doubt = in_doubt || MayHaveTakenEffect(result);
        return result;
      });
  if (in_doubt && !request.dry_run() && !status.ok() &&
      IsRetriable(CodeOf(status))) {
    status = MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat(status.message(), "; the queue may have been created"),
        "repeat the call, which completes the queue");
  }
  if (options_.on_admin_call) {
    options_.on_admin_call(
        {"barnabas.v1.Queues/CreateQueue", status, clock_.Monotonic() - begin});
  }
  RETURN_IF_ERROR(status);
  return response;
}

absl::StatusOr<v1::ListQueuesResponse> QueueAdmin::ListQueues(
    const v1::ListQueuesRequest& request) {
  return Ask<v1::Queues, v1::ListQueuesResponse>(
      &caller_, CallKind::kRead, request, &v1::Queues::Stub::ListQueues);
}

absl::StatusOr<v1::ListQueuesResponse> QueueAdmin::ListAllQueues() {
  v1::ListQueuesRequest request;
  v1::ListQueuesResponse all;
  for (int page = 0; page < kPagesMax; ++page) {
    ASSIGN_OR_RETURN(const auto reply, ListQueues(request));
    all.MergeFrom(reply);
    all.clear_more();
    if (!reply.more() || reply.queues().empty()) return all;
    request.set_after(reply.queues().rbegin()->name());
  }
  return MakeError(ErrorCode::kInternal,
                   absl::StrCat("the list has more than ", kPagesMax, " pages"),
                   "barnabas rpc ListQueues");
}

absl::StatusOr<v1::DescribeQueueResponse> QueueAdmin::DescribeQueue(
    const v1::DescribeQueueRequest& request) {
  return Ask<v1::Queues, v1::DescribeQueueResponse>(
      &caller_, CallKind::kRead, request, &v1::Queues::Stub::DescribeQueue);
}

absl::StatusOr<v1::ResetQueueResponse> QueueAdmin::ResetQueue(
    const v1::ResetQueueRequest& request) {
  return Ask<v1::Queues, v1::ResetQueueResponse>(
      &caller_, request.dry_run() ? CallKind::kRead : CallKind::kWrite, request,
      &v1::Queues::Stub::ResetQueue);
}

absl::StatusOr<v1::RequeueResponse> QueueAdmin::Requeue(
    const v1::RequeueRequest& request) {
  auto response = Ask<v1::Queues, v1::RequeueResponse>(
      &caller_, request.dry_run() ? CallKind::kRead : CallKind::kWrite, request,
      &v1::Queues::Stub::Requeue);
  RETURN_IF_ERROR(response.status());
  RETURN_IF_ERROR(
      CheckResultCount(response->results_size(), request.offsets_size()));
  return response;
}

absl::StatusOr<v1::RemoveQueueTopicsResponse> QueueAdmin::RemoveQueueTopics(
    const v1::RemoveQueueTopicsRequest& request) {
  return Ask<v1::Queues, v1::RemoveQueueTopicsResponse>(
      &caller_, request.dry_run() ? CallKind::kRead : CallKind::kWrite, request,
      &v1::Queues::Stub::RemoveQueueTopics);
}

absl::StatusOr<v1::DeleteQueueResponse> QueueAdmin::DeleteQueue(
    const v1::DeleteQueueRequest& request) {
  return Ask<v1::Queues, v1::DeleteQueueResponse>(
      &caller_, CallKind::kWrite, request, &v1::Queues::Stub::DeleteQueue);
}

absl::StatusOr<v1::ReceiveResponse> QueueAdmin::Receive(
    const v1::ReceiveRequest& request) {
  return Ask<v1::Queues, v1::ReceiveResponse>(
      &caller_, CallKind::kWrite, request, &v1::Queues::Stub::Receive);
}

absl::StatusOr<v1::SettleResponse> QueueAdmin::SettleOnce(
    const v1::SettleRequest& request) {
  // A token settles its record only once, so the call is retried like a read.
  auto response = Ask<v1::Queues, v1::SettleResponse>(
      &caller_, CallKind::kRead, request, &v1::Queues::Stub::Settle);
  RETURN_IF_ERROR(response.status());
  RETURN_IF_ERROR(
      CheckResultCount(response->results_size(), request.settlements_size()));
  return response;
}

absl::StatusOr<v1::SettleResponse> QueueAdmin::Settle(
    const v1::SettleRequest& request) {
  const absl::Duration deadline = clock_.Monotonic() + options_.request_timeout;
  const uint64_t seed = env::RandomSeed();
  ASSIGN_OR_RETURN(v1::SettleResponse all, SettleOnce(request));
  for (int attempt = 0;; ++attempt) {
    v1::SettleRequest again;
    again.set_queue(request.queue());
    std::vector<int> positions;
    for (int i = 0; i < all.results_size(); ++i) {
      const v1::SettlementResult& result = all.results(i);
      v1::Settlement rest = request.settlements(i);
      if (!IsRepeatable(result.error())) {
        rest.clear_offsets();
        for (const v1::UnsettledRecord& record : result.unsettled()) {
          if (IsRepeatable(record.error())) rest.add_offsets(record.offset());
        }
        if (result.has_error() || rest.offsets().empty()) continue;
      }
      *again.add_settlements() = std::move(rest);
      positions.push_back(i);
    }
    const absl::Duration wait = BackoffDelay(
        {options_.backoff_first, options_.backoff_max}, attempt, seed);
    if (positions.empty() || clock_.Monotonic() + wait >= deadline) return all;
    NodeCaller::Pause(wait);
    const auto response = SettleOnce(again);
    for (size_t i = 0; i < positions.size(); ++i) {
      v1::SettlementResult retry;
      if (response.ok()) {
        retry = response->results(static_cast<int>(i));
      } else {
        *retry.mutable_error() = ToProto(response.status());
      }
      MergeRetry(retry, all.mutable_results(positions[i]));
    }
  }
}

}  // namespace barnabas::client
