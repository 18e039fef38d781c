// Produce: appends one batch to each partition of a request.
//
// The batches are appended from the buffer of the connection, unless
// BatchValidator encodes them again.
#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/hash/hash.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/errors.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "broker/requests/produce_intake.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr kafka::Version kProduceWithZstd = 7;
constexpr kafka::Version kProduceAddsPartition = 12;
constexpr kafka::Version kProduceByTopicId = 13;

std::optional<v1::Acks> AcksOfRequest(int16_t acks) {
  if (acks == -1) return v1::ACKS_ALL;
  if (acks == 1) return v1::ACKS_LEADER;
  if (acks == 0) return v1::ACKS_NONE;
  return std::nullopt;
}

// Returns a response in which no partition has an offset yet.
kafka::ProduceResponse ResponseFor(const kafka::ProduceRequest& request,
                                   kafka::Error error = kafka::Error::kNone) {
  kafka::ProduceResponse response;
  response.responses.reserve(request.topic_data.size());
  for (const kafka::ProduceRequest::Topic& sent : request.topic_data) {
    response.responses.push_back({sent.name, sent.topic_id});
    auto& results = response.responses.back().partition_responses;
    results.reserve(sent.partition_data.size());
    for (const auto& partition : sent.partition_data)
      results.push_back(
          {.index = partition.index, .error_code = error, .base_offset = -1});
  }
  return response;
}

// Returns the producer and the sequence of each batch, by ticket.
std::vector<AwaitedBatches::Batch> SequencesOf(
    const kafka::ProduceRequest& request) {
  std::vector<AwaitedBatches::Batch> batches;
  for (const kafka::ProduceRequest::Topic& topic : request.topic_data) {
    const size_t topic_hash = absl::HashOf(topic.name, topic.topic_id);
    for (const auto& partition : topic.partition_data) {
      AwaitedBatches::Batch& batch = batches.emplace_back();
      if (const auto header = record::BatchHeader::Parse(
              partition.records.value_or(kafka::Records()).bytes))
        batch = {{header->producer_id.value(), header->producer_epoch.value(),
                  topic_hash, partition.index},
                 header->base_sequence,
                 header->record_count};
    }
  }
  return batches;
}

// Whether Kafka's clients send a batch again after this error.
bool IsBatchRetried(kafka::Error error, int32_t records) {
  using enum kafka::Error;
  // Java splits the batch, and sends the parts with the same sequences.
  if (error == kMessageTooLarge) return records > 1;
  return error == kNotLeaderOrFollower || error == kUnknownTopicOrPartition ||
         error == kUnknownTopicId || error == kFencedLeaderEpoch ||
         error == kUnknownLeaderEpoch || error == kNotEnoughReplicas ||
         error == kRequestTimedOut || error == kKafkaStorageError ||
         error == kCorruptMessage || error == kConcurrentTransactions;
}

// Collects the results of one request. It answers when it has all of them, or
// at the timeout of the request.
class ProduceCall final : public ProduceSink,
                          public std::enable_shared_from_this<ProduceCall> {
 public:
  ProduceCall(KafkaCallPtr call, kafka::ProduceResponse response,
              std::vector<AwaitedBatches::Batch> batches, bool answered)
      : answered_(answered),
        batches_(std::move(batches)),
        awaited_(call->context().awaited),
        clock_(call->context().clock),
        call_(std::move(call)),
        response_(std::move(response)),
        open_(batches_.size()) {
    results_.reserve(batches_.size());
    for (auto& topic : response_.responses) {
      for (auto& partition : topic.partition_responses)
        results_.push_back({&topic, &partition});
    }
  }

  void Answer(uint64_t ticket,
              const absl::StatusOr<ProduceReceipt>& receipt) override {
    absl::MutexLock lock(&mutex_);
    if (call_ == nullptr) {
      // The client has got a timeout instead, so it sends the batch again.
      if (!receipt.ok())
        awaited_->OnRefused(batches_[ticket], true, clock_->Monotonic());
      return;
    }
    --open_;
    Result& result = results_[ticket];
    result.known = true;
    if (!receipt.ok()) return Refuse(ticket, receipt.status());
    result.partition->base_offset = receipt->base_offset.value();
    result.partition->log_append_time_ms = receipt->append_time_ms.value_or(-1);
  }

  void OnResponsesEnd() override { Finish(/*timed_out=*/false); }

  absl::Status CheckFirst(uint64_t ticket) override {
    return awaited_->CheckFirst(batches_[ticket], clock_->Monotonic());
  }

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

  void Refuse(size_t ticket, const absl::Status& why)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const Result& result = results_[ticket];
    kafka::ProduceResponse::Partition& partition = *result.partition;
    partition.error_code =
        call_->ErrorOf(why, call_->version() >= kProduceByTopicId);
    partition.base_offset = -1;
    awaited_->OnRefused(batches_[ticket],
                        answered_ && IsBatchRetried(partition.error_code,
                                                    batches_[ticket].records),
                        clock_->Monotonic());
    // A response has at most as many explanations as one error may have.
    if (explanations_left_-- > 0) partition.error_message = KafkaMessageOf(why);
    for (RecordError& record : RecordErrorsOf(why)) {
      if (explanations_left_-- > 0)
        partition.record_errors.push_back(
            {record.index, std::move(record.message)});
    }
    const image::ClusterImage image = call_->context().table->image();
    const image::TopicState* const topic =
        KnownTopicOf(image, result.topic->name, result.topic->topic_id);
    partition.current_leader =
        RedirectionOf(*call_, partition.error_code, why, image, topic,
                      partition.index, response_.node_endpoints);
    if (call_->version() < 8 && !IsRetriable(CodeOf(why))) call_->Log(why);
    failure_.Update(why);
  }

  void Finish(bool timed_out) {
    absl::ReleasableMutexLock lock(&mutex_);
    if (call_ == nullptr || (open_ > 0 && !timed_out)) return;
    for (size_t i = 0; open_ > 0 && i < results_.size(); ++i) {
      if (results_[i].known) continue;
      Refuse(i, MakeError(ErrorCode::kRequestTimedOut,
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
  const std::vector<AwaitedBatches::Batch> batches_;
  const std::shared_ptr<AwaitedBatches> awaited_;
  const env::Clock* const clock_;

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
  ASSIGN_OR_RETURN(const Partition::Positions now,
                   routed.partition->Serve(std::nullopt));
  result->log_start_offset = now.log_start.value();
  // Kafka's clients cannot recover when a log has forgotten them.
  routed.batch.any_first_sequence = true;
  return routed;
}

// Checks the batches of a request, and then posts them.
class ProduceChecks {
 public:
  ProduceChecks(KafkaCallPtr call, kafka::ProduceRequest request, v1::Acks acks)
      : call_(std::move(call)),
        keeper_(call_->TakeKeeper()),
        request_(std::move(request)),
        acks_(acks),
        transaction_(TransactionOf(request_.transactional_id.value_or(""),
                                   call_->version() >= kProduceAddsPartition,
                                   call_->caller().connection,
                                   *call_->context().connections)),
        response_(ResponseFor(request_)) {}

  void Run() &&;

 private:
  void Post();

  KafkaCallPtr call_;
  std::shared_ptr<const void> keeper_;
  kafka::ProduceRequest request_;
  v1::Acks acks_;
  std::shared_ptr<const BatchTransaction> transaction_;

  kafka::ProduceResponse response_;
  // The position of the next partition among those of all topics.
  size_t ticket_ = 0;
  std::vector<RoutedBatch> batches_;
  std::vector<std::pair<size_t, absl::Status>> refused_;
};

void ProduceChecks::Run() && {
  const KafkaContext& context = call_->context();
  const image::ClusterImage image = context.table->image();
  const absl::Status allowed = AuthorizeTransaction(
      call_->caller(), image, request_.transactional_id.value_or(""));
  for (size_t t = 0; t < request_.topic_data.size(); ++t) {
    const kafka::ProduceRequest::Topic& sent = request_.topic_data[t];
    const auto topic = allowed.ok()
                           ? FindKafkaTopic(*call_, v1::OPERATION_WRITE, image,
                                            sent.name, sent.topic_id)
                           : allowed;
    for (size_t p = 0; p < sent.partition_data.size(); ++p, ++ticket_) {
      absl::StatusOr<RoutedBatch> routed =
          RouteProduced(*call_, image, topic, sent.partition_data[p], keeper_,
                        &response_.responses[t].partition_responses[p]);
      if (routed.ok()) {
        routed->batch.acks = acks_;
        // A coordinator recognises the batches of one request by this time.
        if (!batches_.empty())
          routed->batch.arrived = batches_.front().batch.arrived;
        if (routed->batch.header.InTransaction())
          routed->batch.transaction = transaction_;
        routed->batch.ticket = ticket_;
        routed->batch.keeper_bytes = call_->keeper_bytes();
        batches_.push_back(*std::move(routed));
      } else {
        refused_.emplace_back(ticket_, routed.status());
      }
    }
  }
  if (context.validator->TryValidate(&batches_)) return Post();
  call_->Pause();
  const auto self = std::make_shared<ProduceChecks>(std::move(*this));
  context.validator->ValidateOnWorker(
      std::move(self->batches_),
      [self, call = self->call_](std::vector<RoutedBatch> checked) {
        self->batches_ = std::move(checked);
        call->Resume([self] { self->Post(); });
      });
}

void ProduceChecks::Post() {
  const auto results = std::make_shared<ProduceCall>(
      std::move(call_), std::move(response_), SequencesOf(request_),
      /*answered=*/acks_ != v1::ACKS_NONE);
  for (const auto& [ticket, why] : refused_) results->Answer(ticket, why);
  if (batches_.empty()) return results->OnResponsesEnd();
  for (RoutedBatch& routed : batches_) routed.batch.sink = results;
  // The bytes are in the cache of this processor, so it appends them if it may.
  PostBatches(std::move(batches_), nullptr,
              /*at_once_bytes_max=*/std::numeric_limits<int64_t>::max());
  // Kafka applies the timeout only to the wait for replicas, so some clients
  // send none. PartitionAcks has a limit of its own.
  if (acks_ == v1::ACKS_ALL && request_.timeout_ms > 0)
    results->LimitTime(absl::Milliseconds(request_.timeout_ms));
}

}  // namespace

void ServeProduce(const KafkaCallPtr& call, kafka::ProduceRequest request) {
  if (const std::optional<v1::Acks> acks = AcksOfRequest(request.acks))
    return ProduceChecks(call, std::move(request), *acks).Run();
  call->Reply(
      ResponseFor(request, call->Count(kafka::Error::kInvalidRequiredAcks)));
}

}  // namespace barnabas::broker
