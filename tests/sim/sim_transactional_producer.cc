#include "tests/sim/sim_transactional_producer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "proto/types/error.h"
#include "storage/record/batch_builder.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kTransactionRequestTimeout = absl::Milliseconds(400);
constexpr int32_t kTransactionTimeoutMs = 4000;

BrokerId LeaderIn(const image::ClusterImage& image, const TopicPartition& key) {
  const image::PartitionState* const state = image.FindPartition(key);
  return state == nullptr ? kNoBroker : state->leader;
}

}  // namespace

void SimTransactionalProducer::Later(absl::Duration delay,
                                     std::function<void()> task) {
  deps_.loop->After(delay, [weak = weak_from_this(), task = std::move(task)] {
    const auto self = weak.lock();
    if (self != nullptr && !self->ended_) task();
  });
}

void SimTransactionalProducer::Request(const FindLeader& find,
                                       const Deliver& deliver,
                                       const Reply& done) {
  const uint64_t attempt = ++attempt_;
  const auto again = [=, this](bool reconnects) {
    if (attempt != attempt_) return;
    if (reconnects) connection_ = ++*deps_.connections;
    Request(find, deliver, done);
  };
  Later(kTransactionRequestTimeout, [again] { again(/*reconnects=*/true); });
  const Reply reply = [=, this, weak = weak_from_this()](const Result& result) {
    if (weak.expired()) return;
    Later(deps_.links->DrawDelay(), [=, this] {
      if (attempt != attempt_) return;
      const ErrorCode code = CodeOf(result.status());
      const bool closed = code == ErrorCode::kSessionExpired;
      deps_.checker->counts().closed_connections += closed ? 1 : 0;
      if (closed || (IsRetriable(code) &&
                     AttributesOf(code).retry != RetryClass::kAfterReinit))
        return Later(absl::Milliseconds(closed ? 1 : 100),
                     [=] { again(closed); });
      ++attempt_;
      done(result);
    });
  };
  const auto& brokers = *deps_.brokers;
  const BrokerNode& asked = *brokers[Draw(brokers.size())];
  const BrokerId leader = asked.up() ? find(asked.image()) : kNoBroker;
  for (const auto& node : brokers) {
    if (node->id() != leader || !node->up()) continue;
    const bool late = Draw(12) == 0;
    deps_.checker->counts().late_requests += late ? 1 : 0;
    node->coordinator_loop().After(
        late ? kTransactionRequestTimeout + absl::Milliseconds(Draw(300))
             : deps_.links->DrawDelay(),
        [node = node.get(), deliver, connection = connection_, reply] {
          deliver(*node, connection, reply);
        });
  }
}

void SimTransactionalProducer::Call(transaction::Call call, const Reply& done) {
  call.set_transactional_id(id_->name);
  if (!call.has_init() || init_ != 0) *call.mutable_producer() = producer_;
  Request(
      [call](const image::ClusterImage& image) {
        const broker::CallTarget target = broker::TargetOf(image, call);
        return target.topic == nullptr
                   ? kNoBroker
                   : LeaderIn(image, {target.topic->id, target.partition});
      },
      [call, id = id_, connections = deps_.connections,
       old_client = old_client_](BrokerNode& node, uint64_t connection,
                                 const Reply& reply) {
        const auto sent = std::make_shared<transaction::Call>(call);
        if (old_client) {
          sent->mutable_connection()->set_number(connection);
          sent->mutable_connection()->set_newest(*connections);
        }
        const int64_t arrival =
            call.has_init() && !call.has_producer() ? ++id->inits_arrived : 0;
        node.coordinator().Serve(sent, [reply, arrival](Result result) {
          if (result.ok()) result->set_number(arrival);
          reply(std::move(result));
        });
      },
      done);
}

void SimTransactionalProducer::Start() {
  connection_ = ++*deps_.connections;
  Init(/*resumes=*/false);
}

void SimTransactionalProducer::Init(bool resumes) {
  transaction::Call call;
  call.mutable_init()->set_timeout_ms(kTransactionTimeoutMs);
  Call(call, [this, resumes](const Result& result) {
    if (!result.ok()) {
      ++deps_.checker->counts().fenced;
      return End();
    }
    if (!resumes) {
      init_ = static_cast<int64_t>(result->number());
      id_->init_answered = std::max(id_->init_answered, init_);
    }
    producer_ = result->producer();
    sequences_.clear();
    Begin();
  });
}

void SimTransactionalProducer::Begin() {
  transaction_ = &deps_.checker->Begin(id_->name);
  transaction_->of_zombie = id_->init_answered > init_;
  transaction::Call call;
  call.mutable_admit()->set_add(true);
  for (int64_t left = 1 + Draw(3); left > 0; --left) {
    const TopicPartition& key =
        (*deps_.partitions)[Draw(deps_.partitions->size())].key;
    transaction_->records.push_back({key, absl::StrCat(Draw(4))});
    *call.mutable_admit()->add_participants() =
        transaction::Participant{key}.ToMessage();
  }
  if (!old_client_) return Produce(0);
  Call(call, [this](const Result& result) {
    result.ok() ? Produce(0) : OnFailed(result.status());
  });
}

void SimTransactionalProducer::Produce(size_t index) {
  if (index == transaction_->records.size()) return AddOffset();
  const TopicPartition key = transaction_->records[index].partition;
  record::BatchBuilder builder;
  builder.Append(deps_.loop->clock().WallMs(), transaction_->records[index].key,
                 TransactionChecker::ValueOf(*transaction_, index));
  const auto bytes = std::make_shared<const std::string>(
      builder.Finish({ProducerId(producer_.producer_id()),
                      ProducerEpoch(static_cast<int16_t>(producer_.epoch())),
                      sequences_[key]++}));
  const auto named = std::make_shared<const broker::BatchTransaction>(
      broker::BatchTransaction{id_->name, !old_client_});
  Request(
      [key](const image::ClusterImage& image) { return LeaderIn(image, key); },
      [key, bytes, named](BrokerNode& node, uint64_t, const Reply& reply) {
        broker::ProducedBatch batch;
        batch.sink = std::make_shared<broker::CallbackSink>(
            [reply](const absl::StatusOr<broker::ProduceReceipt>& receipt) {
              if (!receipt.ok()) return reply(receipt.status());
              transaction::Answer answer;
              answer.set_number(receipt->base_offset.value());
              reply(answer);
            });
        batch.header = *record::BatchHeader::Parse(*bytes);
        batch.slices = {*bytes};
        batch.keeper = bytes;
        batch.any_first_sequence = true;
        batch.transaction = named;
        node.Produce(key, std::move(batch));
      },
      [this, index](const Result& result) {
        if (!result.ok()) return OnFailed(result.status());
        transaction_->records[index].offset =
            Offset(static_cast<int64_t>(result->number()));
        Produce(index + 1);
      });
}

void SimTransactionalProducer::AddOffset() {
  const bool commit = Draw(3) > 0;
  if (old_client_ || Draw(2) == 0) return Finish(commit);
  transaction_->has_offset = true;
  transaction::Call call;
  call.mutable_stage()->set_add(true);
  call.mutable_stage()->mutable_request()->set_group(id_->name);
  v1::GroupOffset* const offset =
      call.mutable_stage()->mutable_request()->add_offsets();
  offset->set_topic(deps_.partitions->front().name);
  offset->set_offset(transaction_->number);
  Call(call, [this, commit](const Result& result) {
    result.ok() ? Finish(commit) : OnFailed(result.status());
  });
}

void SimTransactionalProducer::OnFailed(const absl::Status&) {
  deps_.checker->OnOutcome(*transaction_, /*committed=*/false, "T2");
  // An old client raises its epoch, so that a delayed batch is refused.
  old_client_ ? Init(/*resumes=*/true) : Finish(/*commit=*/false);
}

void SimTransactionalProducer::Finish(bool commit) {
  transaction_->commit_sent |= commit;
  transaction::Call call;
  call.mutable_end()->set_commit(commit);
  call.mutable_end()->set_keeps_epoch(old_client_);
  Call(call,
       [this, commit](const Result& result) { OnFinished(commit, result); });
}

void SimTransactionalProducer::OnFinished(bool commit, const Result& result) {
  const ErrorCode code = CodeOf(result.status());
  if (code == ErrorCode::kTransactionAborted && !old_client_) {
    deps_.checker->OnOutcome(*transaction_, /*committed=*/false, "T8");
    return Finish(/*commit=*/false);
  }
  if (!result.ok()) {
    // A late request of an old client may have begun a transaction that has
    // timed out since.
    if (id_->inits_arrived == init_ && !old_client_)
      deps_.checker->Break(
          absl::StrCat("T8: ", id_->name,
                       " has no successor, but cannot end its transaction: ",
                       result.status().message()));
    return Init(/*resumes=*/true);
  }
  deps_.checker->OnOutcome(*transaction_, commit, "T8");
  if (!old_client_) {
    producer_ = result->producer();
    sequences_.clear();
  }
  Later(absl::Milliseconds(Draw(60)), [this] { Begin(); });
}

}  // namespace barnabas::sim
