// Produce: appends one batch to each partition of a request.
//
// The batches are appended from the buffer of the connection, and are never
// encoded again.
#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "broker/access/produce_intake.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/errors.h"
#include "broker/kafka/partitions.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr kafka::Version kProduceWithZstd = 7;
constexpr kafka::Version kProduceByTopicId = 13;

std::optional<v1::Acks> AcksOfRequest(int16_t acks) {
  if (acks == -1) return v1::ACKS_ALL;
  if (acks == 1) return v1::ACKS_LEADER;
  if (acks == 0) return v1::ACKS_NONE;
  return std::nullopt;
}

// Collects the results of one request. It answers when it has all of them, or
// at the timeout of the request.
class ProduceCall final : public ProduceSink,
                          public std::enable_shared_from_this<ProduceCall> {
 public:
  ProduceCall(KafkaCallPtr call, kafka::ProduceResponse response,
              size_t partitions, bool answered)
      : answered_(answered),
        call_(std::move(call)),
        response_(std::move(response)),
        open_(partitions) {
    results_.reserve(partitions);
    for (auto& topic : response_.responses) {
      for (auto& partition : topic.partition_responses)
        results_.push_back({&topic, &partition});
    }
  }

  void Answer(uint64_t ticket,
              const absl::StatusOr<ProduceReceipt>& receipt) override {
    absl::MutexLock lock(&mutex_);
    if (call_ == nullptr) return;
    --open_;
    Result& result = results_[ticket];
    result.known = true;
    if (!receipt.ok()) return Refuse(result, receipt.status());
    result.partition->base_offset = receipt->base_offset.value();
    result.partition->log_append_time_ms = receipt->append_time_ms.value_or(-1);
  }

  void OnResponsesEnd() override { Finish(/*timed_out=*/false); }

  // Call it after the batches were posted. Most requests have ended by then.
  void LimitTime(absl::Duration timeout) {
    absl::MutexLock lock(&mutex_);
    if (call_ == nullptr) return;
    timer_ = call_->loop().After(timeout, [self = shared_from_this()] {
      self->Finish(/*timed_out=*/true);
    });
  }

 private:
  struct Result {
    kafka::ProduceResponse::Topic* topic = nullptr;
    kafka::ProduceResponse::Partition* partition = nullptr;
    bool known = false;
  };

  void Refuse(const Result& result, const absl::Status& why)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    kafka::ProduceResponse::Partition& partition = *result.partition;
    partition.error_code =
        call_->ErrorOf(why, call_->version() >= kProduceByTopicId);
    partition.base_offset = -1;
    // A response has at most as many explanations as one error may have.
    if (explanations_left_-- > 0) partition.error_message = KafkaMessageOf(why);
    for (RecordError& record : RecordErrorsOf(why)) {
      if (explanations_left_-- > 0)
        partition.record_errors.push_back(
            {record.index, std::move(record.message)});
    }
    const image::ClusterImage image = call_->context().table->image();
    const image::TopicState* const topic =
        FindKafkaTopic(*call_, image, result.topic->name,
                       result.topic->topic_id)
            .value_or(nullptr);
    partition.current_leader =
        RedirectionOf(*call_, partition.error_code, image, topic,
                      partition.index, response_.node_endpoints);
    if (call_->version() < 8 && !IsRetriable(CodeOf(why))) call_->Log(why);
    failure_.Update(why);
  }

  void Finish(bool timed_out) {
    absl::ReleasableMutexLock lock(&mutex_);
    if (call_ == nullptr || (open_ > 0 && !timed_out)) return;
    for (size_t i = 0; open_ > 0 && i < results_.size(); ++i) {
      if (results_[i].known) continue;
      Refuse(results_[i], MakeError(ErrorCode::kRequestTimedOut,
                                    "the batch was not acknowledged within the "
                                    "timeout of the request, and may be stored",
                                    "send it again with the same sequence"));
    }
    const KafkaCallPtr call = std::exchange(call_, nullptr);
    const kafka::ProduceResponse response = std::move(response_);
    const absl::Status failure = failure_;
    const env::TimerId timer = timer_;
    lock.Release();
    if (timer != 0) call->loop().Cancel(timer);
    if (answered_) return call->Reply(response);
    if (failure.ok()) return call->Skip();
    // Only in this way does the client learn that it must refresh its metadata.
    call->Close(
        absl::StrCat("a batch with acks=0 was refused: ", failure.message()));
  }

  // False with acks=0.
  const bool answered_;

  absl::Mutex mutex_;
  // Null after the call has ended.
  KafkaCallPtr call_ ABSL_GUARDED_BY(mutex_);
  kafka::ProduceResponse response_ ABSL_GUARDED_BY(mutex_);
  // The places in the response, by ticket.
  std::vector<Result> results_ ABSL_GUARDED_BY(mutex_);
  size_t open_ ABSL_GUARDED_BY(mutex_);
  int64_t explanations_left_ ABSL_GUARDED_BY(mutex_) = kRecordErrorsMax;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  env::TimerId timer_ ABSL_GUARDED_BY(mutex_) = 0;
};

// Returns the batch if it may be posted, and sets the log start in `result`.
absl::StatusOr<RoutedBatch> RouteProduced(
    const KafkaCall& call, const image::ClusterImage& image,
    const absl::StatusOr<const image::TopicState*>& topic,
    const kafka::ProduceRequest::Partition& sent,
    const std::shared_ptr<const void>& keeper,
    kafka::ProduceResponse::Partition* result) {
  RETURN_IF_ERROR(topic.status());
  ASSIGN_OR_RETURN(RoutedBatch routed,
                   call.context().intake->RouteKafkaBatch(
                       image, **topic, sent.index,
                       sent.records.value_or(kafka::Records()).bytes, keeper));
  if (routed.batch.header.codec() == record::Codec::kZstd &&
      call.version() < kProduceWithZstd) {
    return MakeError(ErrorCode::kUnsupportedCompression,
                     "zstd requires version 7 of Produce",
                     "upgrade the client, or use another codec");
  }
  // The partition reports its errors itself, in the order of the batches.
  if (const auto positions = routed.partition->Serve(std::nullopt);
      positions.ok())
    result->log_start_offset = positions->log_start.value();
  return routed;
}

}  // namespace

void ServeProduce(const KafkaCallPtr& call, kafka::ProduceRequest request) {
  const image::ClusterImage image = call->context().table->image();
  const std::shared_ptr<const void> keeper = call->TakeKeeper();
  const std::optional<v1::Acks> acks = AcksOfRequest(request.acks);
  kafka::ProduceResponse response;
  std::vector<RoutedBatch> batches;
  std::vector<std::pair<size_t, absl::Status>> refused;
  size_t tickets = 0;
  response.responses.reserve(request.topic_data.size());
  for (kafka::ProduceRequest::Topic& sent : request.topic_data) {
    const auto topic = FindKafkaTopic(*call, image, sent.name, sent.topic_id);
    response.responses.push_back({std::move(sent.name), sent.topic_id});
    auto& results = response.responses.back().partition_responses;
    results.reserve(sent.partition_data.size());
    for (const kafka::ProduceRequest::Partition& partition :
         sent.partition_data) {
      results.push_back({.index = partition.index, .base_offset = -1});
      if (!acks.has_value()) {
        results.back().error_code =
            call->Count(kafka::Error::kInvalidRequiredAcks);
        continue;
      }
      absl::StatusOr<RoutedBatch> routed = RouteProduced(
          *call, image, topic, partition, keeper, &results.back());
      if (routed.ok()) {
        routed->batch.acks = *acks;
        routed->batch.ticket = tickets;
        batches.push_back(*std::move(routed));
      } else {
        refused.emplace_back(tickets, routed.status());
      }
      ++tickets;
    }
  }
  if (!acks.has_value()) return call->Reply(response);
  const auto results = std::make_shared<ProduceCall>(
      call, std::move(response), tickets, /*answered=*/acks != v1::ACKS_NONE);
  for (const auto& [ticket, why] : refused) results->Answer(ticket, why);
  if (batches.empty()) return results->OnResponsesEnd();
  for (RoutedBatch& routed : batches) routed.batch.sink = results;
  // The bytes are in the cache of this processor, so it appends them if it may.
  PostBatches(std::move(batches), nullptr,
              /*at_once_bytes_max=*/std::numeric_limits<int64_t>::max());
  // Kafka applies the timeout only to the wait for replicas, so some clients
  // send none. PartitionAcks has a limit of its own.
  if (acks == v1::ACKS_ALL && request.timeout_ms > 0)
    results->LimitTime(absl::Milliseconds(request.timeout_ms));
}

}  // namespace barnabas::broker
