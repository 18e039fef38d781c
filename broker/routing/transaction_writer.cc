#include "broker/routing/transaction_writer.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "broker/group/join_rules.h"
#include "broker/partition/batch_coalescer.h"
#include "broker/partition/settings_source.h"
#include "broker/partition/transaction_calls.h"
#include "broker/peer/peer_router.h"
#include "broker/requests/produce_intake.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/group_rights.h"
#include "broker/routing/leader_connections.h"
#include "broker/routing/routed_produce.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/record/batch_builder.h"
#include "storage/record/varint.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kAbortPatience = absl::Seconds(2);
// Of one Produce with several batches. It may be relayed in one message.
constexpr size_t kWriteStepBytesMax = kMessageBytesMax / 2;
// Bounds the copy of structured records that Encode makes.
constexpr int64_t kWriteBatchBytesMax = 2 * kMiB;
constexpr absl::Duration kRefusedBatchPause = absl::Milliseconds(100);

// At least what the leader counts for the record. The message takes as many
// bytes as key, value and headers take in a batch, except for the header count.
int64_t EncodedBytesMax(const v1::Record& record) {
  return static_cast<int64_t>(
      record.ByteSizeLong() + record::kVarint32BytesMax +
      record::BatchBuilder::RecordBytesMax(std::nullopt, std::nullopt, {}));
}

// The leader makes the batch, so its clock decides about all timestamps.
struct EncodedOutput {
  // A v1::RecordBatch. It takes far less memory than the parsed message.
  std::string bytes;
  int32_t base_sequence = 0;
};

// The batches of one partition, in order.
struct PartitionOutput {
  // In the request, until they are encoded.
  std::vector<const v1::Record*> records;
  std::deque<EncodedOutput> batches;
  std::optional<v1::ProduceResult> result;
};

std::string RelayIdOf(BrokerId broker, int32_t slot) {
  return absl::StrCat(kRelayIdPrefix, broker.value(), "-", slot);
}

bool LacksCoordinator(const image::ClusterImage& image, const std::string& id) {
  transaction::Call call;
  call.set_transactional_id(id);
  const CallTarget target = TargetOf(image, call);
  return target.topic != nullptr &&
         target.topic->partitions[target.partition.value()].leader == kNoBroker;
}

absl::Status InPartition(const absl::Status& error, int32_t partition,
                         const std::string& topic) {
  return WithContext(error,
                     absl::StrCat("partition ", partition, " of ", topic));
}

absl::Status NothingCommitted(const absl::Status& cause) {
  const ErrorCode code = CodeOf(cause);
  if (!IsRetriable(code) || code == ErrorCode::kUnknownPartition)
    return WithContext(cause, "nothing is committed");
  return MakeError(
      ErrorCode::kTransactionAborted,
      absl::StrCat("nothing is committed: ", cause.message()),
      "repeat the call; if this lasts, see `barnabas cluster health`");
}

}  // namespace

class TransactionWriter::Running
    : public std::enable_shared_from_this<Running> {
 public:
  Running(TransactionWriter* writer, const RoutingContext* context,
          access::Caller caller, absl::Duration deadline,
          ResultCallback<v1::WriteResponse> done)
      : writer_(writer),
        context_(context),
        caller_(std::move(caller)),
        done_(std::move(done)),
        deadline_(deadline) {}

  void Start(const v1::WriteRequest& request, KeepWaiting keep_waiting) {
    const image::ClusterImage image = context_->table->image();
    const absl::Status taken = Take(image, request);
    if (!taken.ok()) return Finish(taken);
    const absl::Status available = CheckLeaders(image);
    // A repeated write must still learn that it is committed.
    if (!available.ok() && id_.empty())
      return Finish(NothingCommitted(available));
    producing_ = available;
    if (!available.ok()) {
      outputs_.clear();
      offsets_.Clear();
    }
    if (outputs_.empty() ||
        !access::FindQuota(image.rules(), caller_,
                           access::QuotaKind::kProducerBytes))
      return Begin();
    BytesByBroker bytes;
    for (const auto& [key, output] : outputs_) {
      for (const EncodedOutput& batch : output.batches)
        bytes[image.FindPartition(key)->leader] += std::ssize(batch.bytes);
    }
    const absl::Duration left = std::max(TimeLeft(), absl::ZeroDuration());
    ChargeWrite(context_, caller_, std::move(bytes),
                left - std::min(left / 2, kTimeout), std::move(keep_waiting),
                [self = shared_from_this()](
                    const absl::StatusOr<BytesByBroker>& charged) {
                  self->OnCharged(charged);
                });
  }

 private:
  using Result = absl::StatusOr<transaction::Answer>;

  absl::Status Take(const image::ClusterImage& image,
                    const v1::WriteRequest& request) {
    id_ = request.transactional_id();
    await_visible_ = request.await_visible();
    if (!id_.empty()) {
      sequence_ = request.sequence();
      RETURN_IF_ERROR(transaction::CheckTransactionalId(id_));
      RETURN_IF_ERROR(transaction::CheckNotReserved(id_));
      RETURN_IF_ERROR(AuthorizeTransaction(caller_, image, id_));
    } else if (request.sequence() != 0) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "the write has a sequence, but no transactional id",
                       "set `transactional_id`");
    } else if (request.batches().empty() && request.offsets().empty()) {
      RETURN_IF_ERROR(CheckStarted(image));
      RETURN_IF_ERROR(access::CheckMayProduce(image.rules(), caller_));
    }
    if (!request.offsets().empty()) {
      RETURN_IF_ERROR(group::CheckGroupName(request.group()));
      RETURN_IF_ERROR(
          AuthorizeOffsets(caller_, image, request.group(), request.offsets()));
      offsets_.set_group(request.group());
      offsets_.set_member_id(request.member_id());
      offsets_.set_member_epoch(request.member_epoch());
      *offsets_.mutable_offsets() = request.offsets();
    }
    // For a member the failure passes, because it loses a deleted topic.
    for (const v1::GroupOffset& offset : request.offsets()) {
      if (!request.member_id().empty()) break;
      v1::TopicRef topic;
      topic.set_name(offset.topic());
      RETURN_IF_ERROR(
          FindTopic(caller_, v1::OPERATION_READ, image, topic).status());
    }
    for (const v1::ProduceBatch& batch : request.batches())
      RETURN_IF_ERROR(AddBatch(image, batch));
    const image::TopicState* topic = nullptr;
    log::LogConfig config;
    for (auto& [key, output] : outputs_) {
      if (topic == nullptr || topic->id != key.topic) {
        topic = image.FindTopic(key.topic);
        config = SettingsOf(image, *topic, context_->self).log;
        config.timestamp_before_max_ms = INT64_MAX;
        config.timestamp_after_max_ms = INT64_MAX;
      }
      const absl::Status encoded = Encode(config, output);
      if (!encoded.ok())
        return NothingCommitted(
            InPartition(encoded, key.partition.value(), topic->name));
    }
    return absl::OkStatus();
  }

  absl::Status AddBatch(const image::ClusterImage& image,
                        const v1::ProduceBatch& batch) {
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
    const auto& records = batch.structured().records();
    if (batch.has_partition()) {
      if (batch.partition() < 0 ||
          batch.partition() >= std::ssize(topic->partitions)) {
        return MakeError(ErrorCode::kUnknownPartition,
                         absl::StrCat("topic ", topic->name,
                                      " has no partition ", batch.partition()),
                         absl::StrCat("name a partition from 0 to ",
                                      topic->partitions.size() - 1));
      }
      for (const v1::Record& record : records)
        outputs_[{topic->id, PartitionIndex(batch.partition())}]
            .records.push_back(&record);
      return absl::OkStatus();
    }
    for (const BatchPart& part : context_->intake->Split(batch, *topic)) {
      for (const int32_t index : part.records)
        outputs_[{topic->id, PartitionIndex(part.partition)}].records.push_back(
            &records[index]);
    }
    return absl::OkStatus();
  }

  absl::Status Encode(const log::LogConfig& config,
                      PartitionOutput& output) const {
    const int64_t bytes_max = std::min(
        {config.message_bytes_max, config.segment_bytes, kWriteBatchBytesMax});
    const int64_t now_ms = context_->clock->WallMs();
    const std::vector<const v1::Record*> records = std::move(output.records);
    v1::RecordBatch part;
    for (size_t next = 0; next < records.size(); part.Clear()) {
      const auto first = static_cast<int32_t>(next);
      for (int64_t bytes = record::kBatchHeaderBytes; next < records.size();
           ++next) {
        bytes += EncodedBytesMax(*records[next]);
        if (bytes > bytes_max && !part.records().empty()) break;
        *part.add_records() = *records[next];
      }
      RETURN_IF_ERROR(CheckStructured(part, config, now_ms).status());
      output.batches.push_back({part.SerializeAsString(), first});
    }
    return absl::OkStatus();
  }

  // A partition whose in-sync replicas are down could not store its marker.
  absl::Status CheckLeaders(const image::ClusterImage& image) const {
    for (const auto& [key, output] : outputs_) {
      const image::PartitionState& state = *image.FindPartition(key);
      if (state.leader != kNoBroker) continue;
      const Leadership leadership = context_->table->LeadershipOf(image, state);
      if (!leadership.awaited.empty())
        return NotLedHere(leadership, key.partition,
                          image.FindTopic(key.topic)->name);
    }
    return absl::OkStatus();
  }

  // Topics and rights may have changed during the wait.
  absl::Status CheckAgain() const {
    const image::ClusterImage image = context_->table->image();
    for (const auto& [key, output] : outputs_) {
      v1::TopicRef topic;
      topic.set_id(key.topic.ToString());
      RETURN_IF_ERROR(
          FindTopic(caller_, v1::OPERATION_WRITE, image, topic).status());
    }
    if (!offsets_.offsets().empty())
      RETURN_IF_ERROR(AuthorizeOffsets(caller_, image, offsets_.group(),
                                       offsets_.offsets()));
    return AuthorizeTransaction(caller_, image, id_);
  }

  void OnCharged(const absl::StatusOr<BytesByBroker>& charged) {
    if (!charged.ok()) return Finish(charged.status());
    charged_ = *charged;
    const absl::Status allowed = CheckAgain();
    if (!allowed.ok()) return Finish(allowed);
    Begin();
  }

  void Begin() {
    if (id_.empty()) {
      const absl::StatusOr<int32_t> slot = writer_->TakeSlot(*context_);
      if (!slot.ok()) return Finish(slot.status());
      slot_ = *slot;
      id_ = RelayIdOf(context_->self, *slot);
    }
    deadline_ = std::min(deadline_, context_->clock->Monotonic() + kTimeout);
    transaction::Call call;
    call.mutable_init()->set_timeout_ms(
        static_cast<int32_t>(absl::ToInt64Milliseconds(kTimeout)));
    internal::v1::WriteStart* const write =
        call.mutable_init()->mutable_write();
    if (sequence_.has_value()) write->set_sequence(*sequence_);
    for (const auto& [key, output] : outputs_)
      *write->add_participants() = transaction::Participant{key}.ToMessage();
    if (!offsets_.offsets().empty())
      write->add_participants()->set_group(offsets_.group());
    const image::ClusterImage image = context_->table->image();
    const image::BrokerState* const self = image.FindBroker(context_->self);
    write->set_broker_id(context_->self.value());
    write->set_broker_epoch(self == nullptr ? INT64_MAX : self->epoch.value());
    Call(std::move(call), TimeLeft(), &Running::OnBegun);
  }

  void Finish(absl::StatusOr<v1::WriteResponse> result) {
    if (!begun_) RefundWrite(*context_, caller_, charged_);
    if (slot_.has_value())
      writer_->ReturnSlot(*slot_,
                          begun_ || !IsRetriable(CodeOf(result.status())));
    done_(std::move(result));
  }

  absl::Duration TimeLeft() const {
    return deadline_ - context_->clock->Monotonic();
  }

  void Call(transaction::Call call, absl::Duration timeout,
            void (Running::*next)(const Result&)) {
    call.set_transactional_id(id_);
    if (!call.has_init()) *call.mutable_producer() = producer_;
    context_->transactions->Call(
        std::move(call), timeout,
        [self = shared_from_this(), next](const Result& result) {
          ((*self).*next)(result);
        });
  }

  void OnBegun(const Result& result) {
    if (!result.ok()) return Finish(result.status());
    if (result->duplicate()) {
      v1::WriteResponse response;
      response.set_duplicate(true);
      response.set_visible(result->visible());
      return Finish(response);
    }
    producer_ = result->producer();
    begun_ = true;
    if (offsets_.offsets().empty()) {
      --open_steps_;
    } else {
      transaction::Call call;
      call.mutable_stage()->mutable_request()->Swap(&offsets_);
      Call(std::move(call), TimeLeft(), &Running::OnStaged);
    }
    ProduceNext();
  }

  void OnStaged(const Result& result) {
    staging_ = result.status();
    EndStep();
  }

  // Sends the next batch of each partition.
  void ProduceNext() {
    produce_ = {};
    produce_.set_transactional_id(id_);
    produce_.set_routing(v1::ROUTING_ANY_BROKER);
    std::vector<PartitionOutput*> sent;
    size_t bytes = 0;
    for (auto& [key, output] : outputs_) {
      if (output.batches.empty() || sent.size() == kBatchesPerFrameMax)
        continue;
      const EncodedOutput& next = output.batches.front();
      bytes += next.bytes.size();
      if (bytes > kWriteStepBytesMax && !sent.empty()) break;
      v1::ProduceBatch* const batch = produce_.add_batches();
      batch->mutable_topic()->set_id(key.topic.ToString());
      batch->set_partition(key.partition.value());
      batch->mutable_producer()->set_producer_id(producer_.producer_id());
      batch->mutable_producer()->set_producer_epoch(producer_.epoch());
      batch->mutable_producer()->set_base_sequence(next.base_sequence);
      CHECK(batch->mutable_structured()->ParseFromString(next.bytes))
          << "Encode has written a valid message";
      sent.push_back(&output);
    }
    if (sent.empty()) return EndStep();
    // This broker has checked rights and quota, and a node has no quota.
    RouteProduce(
        context_, access::NodeCaller(context_->self.value()), &produce_,
        deadline_,
        [self = shared_from_this(), sent](const v1::ProduceResponse& response) {
          self->OnProduced(sent, response);
        });
  }

  void OnProduced(const std::vector<PartitionOutput*>& sent,
                  const v1::ProduceResponse& response) {
    bool repeats = false;
    for (int i = 0; i < std::ssize(sent); ++i) {
      const v1::ProduceResult& result = response.results(i);
      PartitionOutput& output = *sent[i];
      const absl::Status error = FromProto(result.error());
      if (error.ok()) {
        output.batches.pop_front();
        if (!output.result.has_value()) output.result = result;
        output.result->set_last_offset(result.last_offset());
      } else if (MayRepeatAfter(CodeOf(error))) {
        repeats = true;
      } else {
        producing_.Update(
            InPartition(error, result.partition(), result.topic()));
      }
    }
    if (!producing_.ok()) return EndStep();
    if (!repeats) return ProduceNext();
    context_->reading->At(0)->After(
        kRefusedBatchPause,
        [self = shared_from_this()] { self->ProduceNext(); });
  }

  // The abort must precede the timeout, so that the client learns the cause.
  bool MayRepeatAfter(ErrorCode code) const {
    return (code == ErrorCode::kOverloaded ||
            code == ErrorCode::kQuotaExceeded ||
            code == ErrorCode::kNotEnoughReplicas) &&
           TimeLeft() > kTimeout / 2 && !context_->leaders->stopped();
  }

  void EndStep() {
    if (--open_steps_ > 0) return;
    const bool commit = producing_.ok() && staging_.ok();
    transaction::Call call;
    call.mutable_end()->set_commit(commit);
    call.mutable_end()->set_await_markers(commit && await_visible_);
    Call(std::move(call), commit ? TimeLeft() : kAbortPatience,
         commit ? &Running::OnCommitted : &Running::OnAborted);
  }

  // If the abort has failed, the timeout aborts the transaction.
  void OnAborted(const Result&) {
    const absl::Status cause = producing_.ok() ? staging_ : producing_;
    const ErrorCode code = CodeOf(cause);
    // Another attempt may commit the same sequence.
    if (code == ErrorCode::kProducerFenced ||
        code == ErrorCode::kInvalidProducerEpoch)
      return Finish(Unknown(cause));
    Finish(NothingCommitted(cause));
  }

  void OnCommitted(const Result& result) {
    if (CodeOf(result.status()) == ErrorCode::kTransactionAborted)
      return Finish(result.status());
    if (!result.ok()) return Finish(Unknown(result.status()));
    v1::WriteResponse response;
    response.set_visible(result->visible());
    for (auto& [key, output] : outputs_)
      *response.add_results() = *std::move(output.result);
    Finish(std::move(response));
  }

  static absl::Status Unknown(const absl::Status& cause) {
    if (CodeOf(cause) == ErrorCode::kRequestTimedOut) return cause;
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("it is not known whether the write is committed: ",
                     cause.message()),
        "repeat the call with the same id and sequence");
  }

  TransactionWriter* const writer_;
  const RoutingContext* const context_;
  const access::Caller caller_;
  const ResultCallback<v1::WriteResponse> done_;

  // From the request. Begin takes a slot if the id is empty.
  std::string id_;
  std::optional<int64_t> sequence_;
  bool await_visible_ = false;
  v1::AddOffsetsRequest offsets_;
  std::map<TopicPartition, PartitionOutput> outputs_;

  absl::Duration deadline_;
  BytesByBroker charged_;
  std::optional<int32_t> slot_;
  bool begun_ = false;
  transaction::Incarnation producer_;
  v1::ProduceRequest produce_;
  // Producing and staging run side by side. The later one continues.
  std::atomic<int> open_steps_ = 2;
  absl::Status producing_;
  absl::Status staging_;
};

absl::StatusOr<int32_t> TransactionWriter::TakeSlot(
    const RoutingContext& context) {
  const image::ClusterImage image = context.table->image();
  const auto usable = [&](int32_t slot) {
    return !LacksCoordinator(image, RelayIdOf(context.self, slot));
  };
  absl::MutexLock lock(&mutex_);
  while (slots_ < kSlotsMax &&
         std::none_of(free_slots_.begin(), free_slots_.end(), usable)) {
    const int32_t slot = slots_++;
    (usable(slot) ? free_slots_ : failed_slots_).push_back(slot);
  }
  for (const bool any : {false, true}) {
    for (std::deque<int32_t>* const slots : {&free_slots_, &failed_slots_}) {
      const auto found =
          any ? slots->begin()
              : std::find_if(slots->begin(), slots->end(), usable);
      if (found == slots->end()) continue;
      const int32_t slot = *found;
      slots->erase(found);
      return slot;
    }
  }
  return MakeError(ErrorCode::kOverloaded,
                   absl::StrCat("the broker runs ", kSlotsMax,
                                " writes without an id, which is the limit"),
                   "try again later, or call another broker");
}

void TransactionWriter::ReturnSlot(int32_t slot, bool usable) {
  absl::MutexLock lock(&mutex_);
  (usable ? free_slots_ : failed_slots_).push_back(slot);
}

void TransactionWriter::Write(const RoutingContext* context,
                              const access::Caller& caller,
                              const v1::WriteRequest& request,
                              absl::Duration deadline, KeepWaiting keep_waiting,
                              ResultCallback<v1::WriteResponse> done) {
  std::make_shared<Running>(this, context, caller, deadline, std::move(done))
      ->Start(request, std::move(keep_waiting));
}

}  // namespace barnabas::broker
