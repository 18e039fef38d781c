#include "broker/requests/local_produce.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "broker/partition/produced_batch.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"

namespace barnabas::broker {
namespace {

class ProduceResults final : public ProduceSink {
 public:
  ProduceResults(int32_t count, std::function<void(v1::ProduceResponse)> done)
      : left_(count), done_(std::move(done)) {
    for (int32_t i = 0; i < count; ++i) response_.add_results();
  }

  void SetDestination(int32_t index, const Destination& destination) {
    absl::MutexLock lock(&mutex_);
    response_.mutable_results(index)->set_topic(destination.topic);
    response_.mutable_results(index)->set_partition(destination.partition);
  }

  void Answer(uint64_t ticket,
              const absl::StatusOr<ProduceReceipt>& receipt) override {
    absl::MutexLock lock(&mutex_);
    --left_;
    v1::ProduceResult& result =
        *response_.mutable_results(static_cast<int>(ticket));
    if (!receipt.ok()) {
      // The whole response contains at most as many refused records as one
      // error may.
      v1::Error* error = result.mutable_error();
      *error = ToProto(receipt.status());
      LimitRecordErrors(std::max(1, record_errors_left_), error);
      record_errors_left_ -= error->records_size();
      return;
    }
    result.set_base_offset(receipt->base_offset.value());
    result.set_last_offset(receipt->end_offset.value() - 1);
    result.set_leader_epoch(receipt->leader_epoch.value());
    if (receipt->append_time_ms.has_value()) {
      result.set_append_time_ms(*receipt->append_time_ms);
    }
    result.set_durability(receipt->durability);
    result.set_replicas(receipt->replicas);
    result.set_duplicate(receipt->duplicate);
  }

  void OnResponsesEnd() override {
    absl::ReleasableMutexLock lock(&mutex_);
    if (left_ > 0 || done_ == nullptr) return;
    const auto done = std::exchange(done_, nullptr);
    v1::ProduceResponse response = std::move(response_);
    lock.Release();
    done(std::move(response));
  }

 private:
  absl::Mutex mutex_;
  v1::ProduceResponse response_ ABSL_GUARDED_BY(mutex_);
  int32_t left_ ABSL_GUARDED_BY(mutex_);
  std::function<void(v1::ProduceResponse)> done_ ABSL_GUARDED_BY(mutex_);
  int32_t record_errors_left_ ABSL_GUARDED_BY(mutex_) = kRecordErrorsMax;
};

void PostRequest(const BrokerContext& context, const access::Caller& caller,
                 v1::ProduceRequest request, const absl::Status& quota,
                 std::function<void(v1::ProduceResponse)> done) {
  // It owns the data of the batches until the log has written it.
  const auto kept = std::make_shared<v1::ProduceRequest>(std::move(request));
  const auto results =
      std::make_shared<ProduceResults>(kept->batches_size(), std::move(done));
  const auto transaction = TransactionOf(kept->transactional_id());
  std::vector<RoutedBatch> routed;
  for (int32_t index = 0; index < kept->batches_size(); ++index) {
    IncomingBatch incoming{.envelope = kept->mutable_batches(index),
                           .keeper = kept};
    if (!incoming.envelope->encoded().empty())
      incoming.encoded.push_back(incoming.envelope->encoded());
    Destination destination;
    absl::StatusOr<RoutedBatch> batch =
        context.intake->Route(caller, std::move(incoming), &destination);
    results->SetDestination(index, destination);
    if (batch.ok() && !quota.ok()) batch = quota;
    if (!batch.ok()) {
      results->Answer(index, batch.status());
      continue;
    }
    batch->batch.sink = results;
    batch->batch.ticket = index;
    batch->batch.transaction = transaction;
    batch->batch.acks =
        kept->acks() == v1::ACKS_UNSPECIFIED ? v1::ACKS_ALL : kept->acks();
    routed.push_back(*std::move(batch));
  }
  if (context.validator->TryValidate(&routed)) {
    PostBatches(std::move(routed));
  } else {
    context.validator->ValidateOnWorker(std::move(routed),
                                        [](std::vector<RoutedBatch> checked) {
                                          PostBatches(std::move(checked));
                                        });
  }
  results->OnResponsesEnd();
}

}  // namespace

void ProduceLocally(const BrokerContext& context, const access::Caller& caller,
                    v1::ProduceRequest request,
                    std::function<void(v1::ProduceResponse)> done) {
  absl::StatusOr<absl::Duration> wait = absl::ZeroDuration();
  if (!context.table->image().rules().quotas.empty()) {
    // A refusal would abort a transaction, so it waits longer.
    const absl::Duration half = absl::Milliseconds(request.timeout_ms()) / 2;
    wait = TryCharge(context, caller, access::QuotaKind::kProducerBytes,
                     static_cast<int64_t>(request.ByteSizeLong()),
                     request.transactional_id().empty()
                         ? std::min(half, kQuotaPatience)
                         : half);
  }
  if (!wait.ok() || *wait == absl::ZeroDuration())
    return PostRequest(context, caller, std::move(request), wait.status(),
                       std::move(done));
  context.reading->At(0)->After(
      *wait, [&context, caller, request = std::move(request),
              done = std::move(done)]() mutable {
        PostRequest(context, caller, std::move(request), absl::OkStatus(),
                    std::move(done));
      });
}

}  // namespace barnabas::broker
