#include "broker/routing/transaction_writer.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "broker/group/join_rules.h"
#include "broker/partition/settings_source.h"
#include "broker/partition/transaction_calls.h"
#include "broker/requests/produce_intake.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/group_rights.h"
#include "broker/routing/routed_produce.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_builder.h"
#include "storage/record/varint.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kAbortPatience = absl::Seconds(2);
// Of one Produce with several batches. It may be relayed in one message.
constexpr size_t kWriteStepBytesMax = kMessageBytesMax / 2;

// At least what the leader counts for the record. The message takes as many
// bytes as key, value and headers take in a batch, except for the header count.
int64_t EncodedBytesMax(const v1::Record& record) {
  return static_cast<int64_t>(
      record.ByteSizeLong() + record::kVarint32BytesMax +
      record::BatchBuilder::RecordBytesMax(std::nullopt, std::nullopt, {}));
}

// The batches of one partition, in order.
struct PartitionOutput {
  std::deque<v1::ProduceBatch> batches;
  int64_t last_batch_bytes = 0;
  int32_t records = 0;
  std::optional<v1::ProduceResult> result;
};

class RunningWrite : public std::enable_shared_from_this<RunningWrite> {
 public:
  RunningWrite(const RoutingContext* context, access::Caller caller,
               v1::WriteRequest request, absl::Duration deadline,
               ResultCallback<v1::WriteResponse> done)
      : context_(context),
        caller_(std::move(caller)),
        request_(std::move(request)),
        deadline_(deadline),
        done_(std::move(done)) {}

  void Start(bool has_sequence) {
    const image::ClusterImage image = context_->table->image();
    absl::Status valid =
        transaction::CheckTransactionalId(request_.transactional_id());
    if (has_sequence) {
      valid.Update(transaction::CheckNotReserved(request_.transactional_id()));
      valid.Update(
          AuthorizeTransaction(caller_, image, request_.transactional_id()));
    } else if (request_.batches().empty() && request_.offsets().empty()) {
      valid.Update(CheckStarted(image));
      valid.Update(access::CheckMayProduce(image.rules(), caller_));
    }
    if (!request_.offsets().empty()) {
      valid.Update(group::CheckGroupName(request_.group()));
      valid.Update(AuthorizeOffsets(caller_, image, request_.group(),
                                    request_.offsets()));
    }
    // For a member the failure passes, because it loses a deleted topic.
    for (const v1::GroupOffset& offset : request_.offsets()) {
      if (!valid.ok() || !request_.member_id().empty()) break;
      v1::TopicRef topic;
      topic.set_name(offset.topic());
      valid = FindTopic(caller_, v1::OPERATION_READ, image, topic).status();
    }
    for (v1::ProduceBatch& batch : *request_.mutable_batches()) {
      if (valid.ok()) valid = AddBatch(image, batch);
    }
    if (!valid.ok()) return done_(valid);
    transaction::Call call;
    call.mutable_init()->set_timeout_ms(static_cast<int32_t>(
        absl::ToInt64Milliseconds(TransactionWriter::kTimeout)));
    internal::v1::WriteStart* const write =
        call.mutable_init()->mutable_write();
    if (has_sequence) write->set_sequence(request_.sequence());
    for (const auto& [key, output] : outputs_)
      *write->add_participants() = transaction::Participant{key}.ToMessage();
    if (!request_.offsets().empty())
      write->add_participants()->set_group(request_.group());
    const image::BrokerState* const self = image.FindBroker(context_->self);
    write->set_broker_id(context_->self.value());
    write->set_broker_epoch(self == nullptr ? INT64_MAX : self->epoch.value());
    Call(std::move(call), TimeLeft(), &RunningWrite::OnBegun);
  }

 private:
  using Result = absl::StatusOr<transaction::Answer>;

  absl::Status AddBatch(const image::ClusterImage& image,
                        v1::ProduceBatch& batch) {
    if (!batch.has_structured() || batch.has_producer() ||
        batch.has_leader_epoch()) {
      return MakeError(
          ErrorCode::kInvalidRequest,
          "a batch is not structured, or names a producer or a leader epoch",
          "set only `topic`, `structured` and perhaps `partition`");
    }
    ASSIGN_OR_RETURN(
        const image::TopicState* const topic,
        FindTopic(caller_, v1::OPERATION_WRITE, image, batch.topic()));
    if (topic->IsInternal())
      return MakeError(
          ErrorCode::kInvalidRequest,
          absl::StrCat("topic ", topic->name,
                       " belongs to the system, and only brokers write to it"),
          "write to another topic");
    auto& records = *batch.mutable_structured()->mutable_records();
    if (batch.has_partition()) {
      if (batch.partition() < 0 ||
          batch.partition() >= std::ssize(topic->partitions)) {
        return MakeError(ErrorCode::kUnknownPartition,
                         absl::StrCat("topic ", topic->name,
                                      " has no partition ", batch.partition()),
                         absl::StrCat("name a partition from 0 to ",
                                      topic->partitions.size() - 1));
      }
      for (v1::Record& record : records)
        AddRecord(image, *topic, batch.partition(), std::move(record));
      return absl::OkStatus();
    }
    for (const BatchPart& part : context_->intake->Split(batch, *topic)) {
      for (const int32_t index : part.records)
        AddRecord(image, *topic, part.partition, std::move(records[index]));
    }
    return absl::OkStatus();
  }

  void AddRecord(const image::ClusterImage& image,
                 const image::TopicState& topic, int32_t partition,
                 v1::Record record) {
    int64_t& bytes_max = batch_bytes_max_[topic.id];
    if (bytes_max == 0) {
      const log::LogConfig config =
          SettingsOf(image, topic, context_->self).log;
      bytes_max = std::min(config.message_bytes_max, config.segment_bytes);
    }
    PartitionOutput& output = outputs_[{topic.id, PartitionIndex(partition)}];
    const int64_t bytes = EncodedBytesMax(record);
    if (output.batches.empty() || output.last_batch_bytes + bytes > bytes_max) {
      v1::ProduceBatch& batch = output.batches.emplace_back();
      batch.mutable_topic()->set_id(topic.id.ToString());
      batch.set_partition(partition);
      batch.mutable_producer()->set_base_sequence(output.records);
      output.last_batch_bytes = record::kBatchHeaderBytes;
    }
    *output.batches.back().mutable_structured()->add_records() =
        std::move(record);
    output.last_batch_bytes += bytes;
    ++output.records;
  }

  absl::Duration TimeLeft() const {
    return deadline_ - context_->clock->Monotonic();
  }

  void Call(transaction::Call call, absl::Duration timeout,
            void (RunningWrite::*next)(const Result&)) {
    call.set_transactional_id(request_.transactional_id());
    if (!call.has_init()) *call.mutable_producer() = producer_;
    context_->transactions->Call(
        std::move(call), timeout,
        [self = shared_from_this(), next](const Result& result) {
          ((*self).*next)(result);
        });
  }

  void OnBegun(const Result& result) {
    if (!result.ok()) return done_(result.status());
    if (result->duplicate()) {
      v1::WriteResponse response;
      response.set_duplicate(true);
      response.set_visible(result->visible());
      return done_(response);
    }
    producer_ = result->producer();
    if (request_.offsets().empty()) {
      --open_steps_;
    } else {
      transaction::Call call;
      v1::AddOffsetsRequest* const offsets =
          call.mutable_stage()->mutable_request();
      offsets->set_group(request_.group());
      offsets->set_member_id(request_.member_id());
      offsets->set_member_epoch(request_.member_epoch());
      offsets->mutable_offsets()->Swap(request_.mutable_offsets());
      Call(std::move(call), TimeLeft(), &RunningWrite::OnStaged);
    }
    ProduceNext();
  }

  void OnStaged(const Result& result) {
    staging_ = result.status();
    EndStep();
  }

  // Sends the next batch of each partition.
  void ProduceNext() {
    produce_.Clear();
    produce_.set_transactional_id(request_.transactional_id());
    std::vector<PartitionOutput*> sent;
    size_t bytes = 0;
    for (auto& [key, output] : outputs_) {
      if (output.batches.empty() || sent.size() == kBatchesPerFrameMax)
        continue;
      bytes += output.batches.front().ByteSizeLong();
      if (bytes > kWriteStepBytesMax && !sent.empty()) break;
      v1::ProduceBatch* const batch = produce_.add_batches();
      *batch = std::move(output.batches.front());
      output.batches.pop_front();
      batch->mutable_producer()->set_producer_id(producer_.producer_id());
      batch->mutable_producer()->set_producer_epoch(producer_.epoch());
      sent.push_back(&output);
    }
    if (sent.empty()) return EndStep();
    RouteProduce(
        context_, caller_, &produce_, deadline_,
        [self = shared_from_this(), sent](const v1::ProduceResponse& response) {
          for (size_t i = 0; i < sent.size(); ++i) {
            const v1::ProduceResult& result =
                response.results(static_cast<int>(i));
            if (result.has_error())
              self->producing_.Update(
                  WithContext(FromProto(result.error()),
                              absl::StrCat("partition ", result.partition(),
                                           " of ", result.topic())));
            if (!sent[i]->result.has_value()) sent[i]->result = result;
            sent[i]->result->set_last_offset(result.last_offset());
          }
          if (self->producing_.ok()) return self->ProduceNext();
          self->EndStep();
        });
  }

  void EndStep() {
    if (--open_steps_ > 0) return;
    const bool commit = producing_.ok() && staging_.ok();
    transaction::Call call;
    call.mutable_end()->set_commit(commit);
    call.mutable_end()->set_await_markers(commit && request_.await_visible());
    Call(std::move(call), commit ? TimeLeft() : kAbortPatience,
         commit ? &RunningWrite::OnCommitted : &RunningWrite::OnAborted);
  }

  // If the abort has failed, the timeout aborts the transaction.
  void OnAborted(const Result&) {
    const absl::Status cause = producing_.ok() ? staging_ : producing_;
    const ErrorCode code = CodeOf(cause);
    // Another attempt may commit the same sequence.
    if (code == ErrorCode::kProducerFenced ||
        code == ErrorCode::kInvalidProducerEpoch)
      return done_(Unknown(cause));
    if (!IsRetriable(code) || code == ErrorCode::kUnknownPartition)
      return done_(WithContext(cause, "nothing is committed"));
    done_(MakeError(
        ErrorCode::kTransactionAborted,
        absl::StrCat("nothing is committed: ", cause.message()),
        "repeat the call; if this lasts, see `barnabas cluster health`"));
  }

  void OnCommitted(const Result& result) {
    if (CodeOf(result.status()) == ErrorCode::kTransactionAborted)
      return done_(result.status());
    if (!result.ok()) return done_(Unknown(result.status()));
    v1::WriteResponse response;
    response.set_visible(result->visible());
    for (auto& [key, output] : outputs_)
      *response.add_results() = *std::move(output.result);
    done_(std::move(response));
  }

  static absl::Status Unknown(const absl::Status& cause) {
    if (CodeOf(cause) == ErrorCode::kRequestTimedOut) return cause;
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("it is not known whether the write is committed: ",
                     cause.message()),
        "repeat the call with the same id and sequence");
  }

  const RoutingContext* const context_;
  const access::Caller caller_;
  v1::WriteRequest request_;
  const absl::Duration deadline_;
  const ResultCallback<v1::WriteResponse> done_;

  std::map<TopicId, int64_t> batch_bytes_max_;
  std::map<TopicPartition, PartitionOutput> outputs_;
  transaction::Incarnation producer_;
  v1::ProduceRequest produce_;
  // Producing and staging run side by side. The later one continues.
  std::atomic<int> open_steps_ = 2;
  absl::Status producing_;
  absl::Status staging_;
};

}  // namespace

absl::StatusOr<int32_t> TransactionWriter::TakeSlot() {
  absl::MutexLock lock(&mutex_);
  if (!free_slots_.empty()) {
    const int32_t slot = free_slots_.front();
    free_slots_.pop_front();
    return slot;
  }
  if (slots_ < kSlotsMax) return slots_++;
  return MakeError(ErrorCode::kOverloaded,
                   absl::StrCat("the broker runs ", kSlotsMax,
                                " writes without an id, which is the limit"),
                   "try again later, or call another broker");
}

void TransactionWriter::Write(const RoutingContext* context,
                              const access::Caller& caller,
                              v1::WriteRequest request, absl::Duration deadline,
                              ResultCallback<v1::WriteResponse> done) {
  const bool has_id = !request.transactional_id().empty();
  if (!has_id) {
    if (request.sequence() != 0)
      return done(MakeError(ErrorCode::kInvalidRequest,
                            "the write has a sequence, but no transactional id",
                            "set `transactional_id`"));
    const absl::StatusOr<int32_t> slot = TakeSlot();
    if (!slot.ok()) return done(slot.status());
    request.set_transactional_id(
        absl::StrCat(kRelayIdPrefix, context->self.value(), "-", *slot));
    done = [this, slot = *slot, done = std::move(done)](
               absl::StatusOr<v1::WriteResponse> response) {
      {
        absl::MutexLock lock(&mutex_);
        free_slots_.push_back(slot);
      }
      done(std::move(response));
    };
  }
  std::make_shared<RunningWrite>(context, caller, std::move(request), deadline,
                                 std::move(done))
      ->Start(has_id);
}

}  // namespace barnabas::broker
