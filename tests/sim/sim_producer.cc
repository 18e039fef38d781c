#include "tests/sim/sim_producer.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/producer/delivery_errors.h"
#include "proto/types/error.h"
#include "storage/record/batch_builder.h"
#include "storage/record/batch_header.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kRetryDelay = absl::Milliseconds(20);
constexpr uint64_t kRecordsPerKey = 4;
// A silent broker is left if the metadata names another leader.
constexpr absl::Duration kSilenceMax = absl::Milliseconds(1500);

}  // namespace

// A connection to one run of a broker. It receives the responses there.
class SimProducer::Connection final
    : public broker::ProduceSink,
      public std::enable_shared_from_this<SimProducer::Connection> {
 public:
  Connection(SimProducer* producer, BrokerNode* broker)
      : producer_(producer), broker_(broker), life_(broker->lives()) {
    SimLinks* const links = producer->deps_.links;
    const int32_t self = producer->options_.id;
    out_ = std::make_shared<SimPipe>(links, self, broker->id().value());
    in_ = std::make_shared<SimPipe>(links, broker->id().value(), self);
  }

  BrokerNode* broker() const { return broker_; }
  bool IsAlive() const { return broker_->up() && broker_->lives() == life_; }
  // Whether messages got lost, which the client notices by missing heartbeats.
  bool IsLost() const { return in_->IsLost() || out_->IsLost(); }

  void Write(broker::ProducedBatch batch) {
    batch.sink = shared_from_this();
    // The task runs on the loop of the client because that of the broker may
    // not exist any more.
    out_->Send(producer_->deps_.loop,
               [self = shared_from_this(), key = producer_->options_.partition,
                batch = std::move(batch)]() mutable {
                 if (!self->IsAlive()) return;
                 self->broker_->Produce(key, std::move(batch));
               });
  }

  void Answer(uint64_t ticket,
              const absl::StatusOr<broker::ProduceReceipt>& receipt) override {
    in_->Send(producer_->deps_.loop,
              [self = shared_from_this(), ticket, receipt] {
                if (self->producer_->connection_ != self) return;
                self->producer_->OnAnswer(ticket, receipt);
              });
  }
  void OnResponsesEnd() override {}

 private:
  SimProducer* const producer_;
  BrokerNode* const broker_;
  const int64_t life_;
  std::shared_ptr<SimPipe> out_;
  std::shared_ptr<SimPipe> in_;
};

SimProducer::SimProducer(const Options& options, const Deps& deps)
    : options_(options),
      deps_(deps),
      identity_{ProducerId(options.id), ProducerEpoch(0)} {}

void SimProducer::Turn() {
  Expire();
  CheckConnection();
  if (window_.NeedsRestart()) {
    identity_.epoch =
        ProducerEpoch(static_cast<int16_t>(identity_.epoch.value() + 1));
    window_.Restart(identity_);
  }
  while (window_.IsOpen() && Now() >= not_before_) {
    if (connection_ == nullptr) {
      BrokerNode* const leader = FindLeader();
      if (leader == nullptr) break;
      connection_ = std::make_shared<Connection>(this, leader);
    }
    client::PendingBatchPtr batch = window_.TakeRetry();
    if (batch == nullptr) {
      if (finishing_ || window_.IsInFlight()) break;
      batch = NewBatch();
    }
    Send(std::move(batch));
  }
  // Sometimes several batches are in flight.
  if (!finishing_ && window_.IsOpen() && connection_ != nullptr &&
      Now() >= not_before_ && window_.FirstRetryBytes() == 0 && Draw(3) == 0) {
    Send(NewBatch());
  }
  const auto pause =
      static_cast<uint64_t>(absl::ToInt64Microseconds(options_.pause_max));
  deps_.loop->After(
      absl::Microseconds(1000 + static_cast<int64_t>(Draw(pause))),
      [this] { Turn(); });
}

BrokerNode* SimProducer::FindLeader() {
  const Leader named = deps_.find_leader(options_.partition);
  if (named.epoch >= leader_.epoch) leader_ = named;
  return leader_.broker != nullptr && leader_.broker->up() ? leader_.broker
                                                           : nullptr;
}

void SimProducer::CheckConnection() {
  if (connection_ == nullptr) return;
  if (!connection_->IsAlive()) return Break();
  const bool waits = window_.IsInFlight();
  const bool silent = Now() - last_sign_ > kSilenceMax;
  if (silent && connection_->IsLost()) return Break();
  BrokerNode* const leader = FindLeader();
  if (leader == nullptr || leader == connection_->broker()) return;
  if (!waits || silent) Break();
}

client::PendingBatchPtr SimProducer::NewBatch() {
  auto batch = std::make_unique<client::PendingBatch>();
  batch->opened = Now();
  batch->records = static_cast<int32_t>(1 + Draw(3));
  record::BatchBuilder builder;
  for (int32_t i = 0; i < batch->records; ++i) {
    SentRecord record;
    record.partition = options_.partition;
    record.producer = options_.id;
    record.acks = options_.acks;
    if (options_.keys > 0) {
      // Keys go out of use, so that no later record hides a missed tombstone.
      record.key =
          absl::StrCat("k", records_++ / kRecordsPerKey +
                                Draw(static_cast<uint64_t>(options_.keys)));
      record.tombstone = Draw(4) == 0;
    }
    const std::optional<std::string> key = record.key;
    const bool tombstone = record.tombstone;
    const int64_t number = deps_.history->Add(std::move(record));
    const std::string text = absl::StrCat(number);
    const record::HeaderView header{"number", text};
    std::optional<std::string_view> value = text;
    if (tombstone) value.reset();
    builder.Append(deps_.loop->clock().WallMs(), key, value, {&header, 1});
    batch->callbacks.push_back(
        {i, [history = deps_.history,
             number](const absl::StatusOr<client::Delivery>& answer) {
           history->OnAnswer(number, answer);
         }});
  }
  batch->stamp = window_.NextStamp(batch->records, identity_);
  batch->bytes = std::make_shared<std::string>(builder.Finish(batch->stamp));
  return batch;
}

void SimProducer::Send(client::PendingBatchPtr batch) {
  if (!window_.IsInFlight()) last_sign_ = Now();
  broker::ProducedBatch produced;
  produced.ticket = ++frames_;
  produced.acks = options_.acks;
  produced.arrived = Now();
  produced.header = *record::BatchHeader::Parse(*batch->bytes);
  produced.slices = {*batch->bytes};
  produced.keeper = batch->bytes;
  produced.keeper_bytes = std::ssize(*batch->bytes);
  window_.OnSent(std::move(batch), frames_);
  connection_->Write(std::move(produced));
}

void SimProducer::OnAnswer(
    uint64_t frame, const absl::StatusOr<broker::ProduceReceipt>& answer) {
  last_sign_ = Now();
  if (answer.ok()) {
    refused_ = absl::OkStatus();
    client::Delivery delivery;
    delivery.offset = answer->base_offset.value();
    delivery.duplicate = answer->duplicate;
    for (client::PendingBatchPtr& batch : window_.OnStored(frame, frame)) {
      deps_.on_receipt(options_.partition, options_.acks, batch->records,
                       *answer);
      if (!batch->completed) Complete(std::move(batch), delivery);
    }
    return;
  }
  client::PendingBatchPtr over;
  const client::Refusal refusal =
      window_.OnRefused(frame, CodeOf(answer.status()), &over);
  if (refusal == client::Refusal::kRetry) {
    refused_ = answer.status();
    not_before_ = Now() + kRetryDelay;
  }
  if (over == nullptr) return;
  if (refusal == client::Refusal::kDuplicate) {
    Complete(std::move(over), client::Delivery{.duplicate = true});
  } else {
    Fail(std::move(over), answer.status());
  }
}

void SimProducer::Break() {
  connection_ = nullptr;
  window_.OnBroken();
}

void SimProducer::Expire() {
  std::vector<client::PendingBatchPtr> expired =
      window_.Expire(Now() - options_.delivery_timeout);
  for (client::PendingBatchPtr& batch : expired) {
    Fail(std::move(batch),
         client::ExpiryOf(refused_, options_.delivery_timeout));
  }
}

void SimProducer::Complete(client::PendingBatchPtr batch,
                           const absl::StatusOr<client::Delivery>& outcome) {
  for (client::RecordCallback& entry : batch->callbacks) {
    absl::StatusOr<client::Delivery> result = outcome;
    if (result.ok() && result->offset >= 0) result->offset += entry.index;
    entry.callback(result);
  }
}

void SimProducer::Fail(client::PendingBatchPtr batch, const absl::Status& why) {
  const absl::Status outcome =
      batch->in_doubt ? client::PerhapsStored(why) : why;
  Complete(std::move(batch), outcome);
}

}  // namespace barnabas::sim
