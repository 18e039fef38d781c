#include "tests/sim/sim_transactional_producer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "proto/types/error.h"
#include "storage/record/batch_builder.h"
#include "tests/sim/controller_node.h"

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
    if (reconnects) connection_ = ++deps_.shared->connections;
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
      [call, id = id_, connections = &deps_.shared->connections,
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
  connection_ = ++deps_.shared->connections;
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
    if (id_->kind == Kind::kOrphan)
      deps_.checker->ExpectOrphans(ProducerId(producer_.producer_id()));
    id_->kind == Kind::kMember ? Join() : Begin();
  });
}

void SimTransactionalProducer::OnCoordinatorOf(
    const std::string& group, const std::function<void(BrokerNode&)>& work) {
  for (const auto& node : *deps_.brokers) {
    const image::TopicState* const topic =
        node->up() ? node->image().FindTopic(kOffsetsTopic) : nullptr;
    if (topic != nullptr &&
        LeaderIn(node->image(),
                 {topic->id, OffsetsPartitionOf(
                                 group, kSimOffsetsPartitions)}) == node->id())
      return node->coordinator_loop().PostAlways(
          [node = node.get(), work] { work(*node); });
  }
}

void SimTransactionalProducer::Join() {
  const uint64_t session = ++deps_.shared->connections;
  member_id_ = absl::StrCat("worker/", session);
  const auto frame = std::make_shared<v1::JoinSessionRequest>();
  v1::JoinGroup* const join = frame->mutable_join();
  join->set_group(kSimWorkers);
  join->set_member_id(member_id_);
  join->set_consumer_id("worker");
  join->set_replace(true);
  join->set_session_timeout_ms(1000 + static_cast<int32_t>(Draw(3000)));
  join->mutable_subscription()->add_topics(deps_.partitions->front().name);
  OnCoordinatorOf(kSimWorkers, [this, weak = weak_from_this(), session,
                                frame](BrokerNode& node) {
    node.coordinator().Join(
        {}, session, frame,
        [this, weak](const v1::JoinSessionResponse& response) {
          if (weak.expired() || response.assignment().partitions().empty())
            return;
          Later(deps_.links->DrawDelay(),
                [this, response] { OnAssigned(response.assignment()); });
        });
  });
  Later(absl::Seconds(1), [this] {
    if (!position_.has_value()) End();
  });
}

void SimTransactionalProducer::OnAssigned(
    const v1::MemberAssignment& assignment) {
  member_epoch_ = std::max(member_epoch_, assignment.member_epoch());
  deps_.shared->owner_epoch =
      std::max(deps_.shared->owner_epoch, member_epoch_);
  if (position_.has_value()) return;
  position_ = assignment.partitions(0).committed_offset();
  deps_.checker->CheckPosition(*position_);
  Begin();
}

void SimTransactionalProducer::Begin() {
  const SentTransaction* const earlier = transaction_;
  transaction_ = &deps_.checker->Begin(id_->name);
  is_stray_ = old_client_ && !is_stray_ && earlier != nullptr &&
              earlier->committed == false && Draw(3) == 0;
  if (is_stray_) {
    transaction_->records.push_back({earlier->records[0].partition, "0"});
    return Produce(0);
  }
  transaction_->of_zombie = id_->init_answered > init_;
  transaction_->input = position_;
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
  const broker::BatchTransaction named{id_->name, !old_client_};
  Request(
      [key](const image::ClusterImage& image) { return LeaderIn(image, key); },
      [key, bytes, named, shared = deps_.shared](
          BrokerNode& node, uint64_t connection, const Reply& reply) {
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
        batch.transaction =
            std::make_shared<broker::BatchTransaction>(broker::BatchTransaction{
                named.id, named.adds, connection, shared->connections});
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
  const bool commit = Draw(3) > 0 && id_->kind != Kind::kOrphan && !is_stray_;
  const bool member = position_.has_value();
  if (old_client_ || (!member && Draw(2) == 0)) return Finish(commit);
  transaction_->has_offset = true;
  transaction::Call call;
  call.mutable_stage()->set_add(true);
  v1::AddOffsetsRequest* const request =
      call.mutable_stage()->mutable_request();
  request->set_group(member ? kSimWorkers : id_->name);
  request->set_member_id(member_id_);
  request->set_member_epoch(member_epoch_);
  v1::GroupOffset* const offset = request->add_offsets();
  offset->set_topic(deps_.partitions->front().name);
  offset->set_offset(member ? *position_ + 1 : 2 * transaction_->number);
  const bool replaced = member && deps_.shared->owner_epoch > member_epoch_;
  Call(call, [=, this, before = attempt_,
              epoch = member_epoch_](const Result& result) {
    if (!result.ok()) return OnFailed(result.status());
    // A higher epoch may also be its own.
    if (replaced && epoch == member_epoch_)
      deps_.checker->Break(absl::StrCat(
          "G4: ", member_id_,
          " stages an offset after another member has got the partition"));
    // A repeated request might arrive after the plain commit.
    if (!member && attempt_ == before + 2 && Draw(3) == 0) CommitPlainly();
    Later(absl::Milliseconds(Draw(20)), [this, commit] { Finish(commit); });
  });
}

void SimTransactionalProducer::CommitPlainly() {
  v1::CommitOffsetsRequest request;
  request.set_group(id_->name);
  v1::GroupOffset* const offset = request.add_offsets();
  offset->set_topic(deps_.partitions->front().name);
  offset->set_offset(2 * transaction_->number + 1);
  OnCoordinatorOf(id_->name, [request, id = id_, init = init_,
                              checker = deps_.checker](BrokerNode& node) {
    // A successor may have committed a higher one.
    if (id->inits_arrived != init) return;
    node.coordinator().Call(
        OffsetsPartitionOf(id->name, kSimOffsetsPartitions),
        std::make_shared<const group::Request>(request),
        [request, checker](const absl::StatusOr<group::Response>& response) {
          if (response.ok() &&
              std::get<v1::CommitOffsetsResponse>(*response).refused().empty())
            checker->OnPlainCommit(request.group(),
                                   request.offsets(0).offset());
        });
  });
}

void SimTransactionalProducer::OnFailed(const absl::Status& why) {
  if (CodeOf(why) == ErrorCode::kUnknownMember) {
    ++deps_.checker->counts().refused_members;
    is_last_ = true;
  }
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
    return is_last_ || position_.has_value() ? End() : Init(/*resumes=*/true);
  }
  deps_.checker->OnOutcome(*transaction_, commit, "T8");
  if (commit && id_->kind == Kind::kNew && Draw(15) == 0) {
    // The answer is lost, and the process pauses. A successor may start.
    id_->paused = true;
    return Later(absl::Milliseconds(Draw(300)), [this] {
      id_->paused = false;
      Finish(/*commit=*/true);
    });
  }
  if (is_last_) return End();
  if (commit && position_.has_value()) ++*position_;
  if (!old_client_) {
    if (result->producer().producer_id() != producer_.producer_id())
      ++deps_.checker->counts().renewed_ids;
    producer_ = result->producer();
    sequences_.clear();
  }
  Later(absl::Milliseconds(Draw(60)), [this] { Begin(); });
}

}  // namespace barnabas::sim
