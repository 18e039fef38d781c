#include "broker/coordinator/coordinator.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/group/join_rules.h"
#include "broker/peer/peer_router.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/config/effective.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::broker {

Coordinator::Coordinator(Deps deps)
    : deps_(std::move(deps)),
      counters_(deps_.registry),
      transaction_metrics_(deps_.registry),
      session_count_(
          deps_.registry->AddGauge("barnabas_group_sessions",
                                   "Members of consumer groups that are "
                                   "connected to this coordinator.")),
      applier_({.loop = deps_.loop,
                .worker = deps_.worker,
                .open = deps_.open,
                .on_change =
                    [this](PartitionIndex table) {
                      groups_.OnTableChanged(table);
                      transactions_.OnTableChanged(table);
                    },
                .registry = deps_.registry}),
      router_({deps_.self, deps_.loop, deps_.partitions, deps_.network,
               std::bind_front(&Coordinator::Serve, this),
               deps_.inquiry_interval}),
      groups_({kGroupState, deps_.self, deps_.partitions, deps_.create_topic,
               [this](const auto& partition, LeaderEpoch epoch) {
                 return std::make_shared<Shard>(
                     Shard::Deps{deps_.self, deps_.loop, &applier_, &metadata_,
                                 &counters_, deps_.clock, &router_,
                                 &deps_.partitions->orphans(),
                                 &deps_.partitions->losses()},
                     partition, epoch);
               }}),
      transactions_(
          {kTransactionState, deps_.self, deps_.partitions, deps_.create_topic,
           [this](const auto& partition, LeaderEpoch epoch) {
             return std::make_shared<TransactionShard>(
                 TransactionShard::Deps{deps_.self, deps_.loop, &applier_,
                                        &transaction_metadata_,
                                        &transaction_metrics_, deps_.clock,
                                        &router_, &deps_.partitions->losses()},
                 partition, epoch);
           }}) {}

void Coordinator::OnMetadataChanged() {
  const image::ClusterImage image = deps_.partitions->image();
  if (image.version() == metadata_.image.version()) return;
  if (&image.rules() != &metadata_.image.rules()) ++metadata_.topics_version;
  metadata_.image = image;
  groups_.SetImage(image);
  transactions_.SetImage(image);
  if (!groups_.exists() && !transactions_.exists()) return;
  std::vector<std::pair<TopicId, size_t>> sizes;
  image.ForEachTopic([&](const image::TopicState& topic) {
    sizes.emplace_back(topic.id, topic.partitions.size());
  });
  if (sizes != topic_sizes_) ++metadata_.topics_version;
  topic_sizes_ = std::move(sizes);
  const auto settings = config::ClusterConfigOf(image);
  metadata_.retention_ms = settings.offsets_retention_ms();
  metadata_.initial_rebalance_delay =
      absl::Milliseconds(settings.group_initial_rebalance_delay_ms());
  transaction_metadata_ = {image, settings.transaction_max_timeout_ms(),
                           settings.transactional_id_expiration_ms()};
  UpdateShards();
  if (!std::exchange(ticking_, true)) Tick();
}

void Coordinator::UpdateShards() {
  std::vector<std::shared_ptr<Partition>> hosted;
  groups_.Update(&hosted);
  transactions_.Update(&hosted);
  applier_.SetPartitions(hosted);
}

void Coordinator::Tick() {
  OnMetadataChanged();
  // A partition that is copied again is replaced without a new image.
  UpdateShards();
  groups_.Tick();
  transactions_.Tick();
  const int64_t now_ms = deps_.loop->clock().WallMs();
  int64_t oldest_ms = now_ms;
  transactions_.ForEach<TransactionShard>([&](const TransactionShard& shard) {
    oldest_ms = std::min(oldest_ms, shard.OldestStartMs().value_or(now_ms));
  });
  const int64_t oldest_seconds = (now_ms - oldest_ms) / kSecondMs;
  transaction_metrics_.oldest_age->Set(static_cast<double>(oldest_seconds));
  if (checks_restore_) WatchComparisons();
  deps_.loop->After(group::GroupCore::kTick, [this] { Tick(); });
}

void Coordinator::WatchComparisons() {
  // Other brokers repeat a comparison within 5 s (TransactionGate), and report
  // its result with their next heartbeat.
  constexpr absl::Duration kComparisonTime = absl::Seconds(7);
  bool delayed = router_.TakeComparisonDelayed();
  transactions_.ForEach<TransactionShard>(
      [&](const TransactionShard& shard) { delayed |= !shard.started(); });
  metadata_.image.ForEachTopic([&](const image::TopicState& topic) {
    for (const image::PartitionState& partition : topic.partitions)
      delayed |= !partition.HasLeader();
  });
  const absl::Duration now = deps_.loop->clock().Monotonic();
  undelayed_since_ = delayed ? now : std::min(undelayed_since_, now);
  if (now - undelayed_since_ >= kComparisonTime) checks_restore_ = false;
}

void Coordinator::AddFindings(internal::v1::BrokerFaults* faults) {
  router_.AddFindings(faults);
  if (!checks_restore_) return;
  const image::ClusterImage image = deps_.partitions->image();
  // The broker stays fenced until it has applied an image.
  if (image.FindBroker(deps_.self) == nullptr) return;
  if (image.FindTopic(kTransactionsTopic) == nullptr) {
    checks_restore_ = false;
    return;
  }
  internal::v1::BrokerFinding* const finding = faults->add_findings();
  finding->set_level(v1::HEALTH_LEVEL_WARNING);
  // A new kind would crash earlier versions of the command line.
  finding->set_kind(v1::HEALTH_KIND_UNDER_REPLICATED);
  finding->set_message(
      "was restored from a copy, and its transactions are still being checked");
  finding->set_hint(
      "wait; the check ends about 10 s after all partitions are available");
}

absl::StatusOr<std::shared_ptr<Shard>> Coordinator::Find(PartitionIndex index) {
  ASSIGN_OR_RETURN(std::shared_ptr<Shard> shard, groups_.Find<Shard>(index));
  RETURN_IF_ERROR(shard->CheckAvailable());
  return shard;
}

void Coordinator::Join(const access::Caller& caller, group::SessionId session,
                       group::Frame frame, SendToMember send) {
  OnMetadataChanged();
  const auto shard = [&]() -> absl::StatusOr<std::shared_ptr<Shard>> {
    if (!frame->has_join()) {
      return MakeError(ErrorCode::kProtocolError,
                       "the first frame of the stream is not `join`",
                       "send `join` first");
    }
    RETURN_IF_ERROR(group::CheckGroupName(frame->join().group()));
    if (sessions_.size() >= kGroupSessionsMax) {
      return MakeError(
          ErrorCode::kOverloaded,
          absl::StrCat("this broker coordinates ", kGroupSessionsMax,
                       " members, which is the limit"),
          "add brokers, or stop members");
    }
    return Find(groups_.PartitionOf(frame->join().group()));
  }();
  if (!shard.ok()) {
    v1::JoinSessionResponse failure;
    *failure.mutable_failed() = ToProto(shard.status());
    return send(failure);
  }
  sessions_[session] = *shard;
  session_count_->Add(1);
  (*shard)->Join({session, std::move(frame), caller.host, caller},
                 std::move(send));
}

void Coordinator::Receive(group::SessionId session, group::Frame frame) {
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return;
  if (const auto shard = found->second.lock())
    shard->Receive(session, std::move(frame));
}

void Coordinator::Close(group::SessionId session) {
  const auto found = sessions_.extract(session);
  if (found.empty()) return;
  session_count_->Add(-1);
  if (const auto shard = found.mapped().lock()) shard->Close(session);
}

void Coordinator::Call(PartitionIndex index,
                       std::shared_ptr<const group::Request> request,
                       GroupCallDone done) {
  OnMetadataChanged();
  const auto shard = Find(index);
  if (!shard.ok()) return done(shard.status());
  (*shard)->Call(std::move(request), std::move(done));
}

void Coordinator::Call(PartitionIndex index,
                       std::shared_ptr<const group::KafkaRequest> request,
                       KafkaCallDone done) {
  const absl::Status ready = EnsureTopic();
  if (!ready.ok()) return done(ready);
  const auto shard = groups_.Find<Shard>(index);
  if (!shard.ok()) return done(shard.status());
  (*shard)->Call(std::move(request), std::move(done));
}

void Coordinator::Serve(std::shared_ptr<const transaction::Call> call,
                        TransactionDone done) {
  OnMetadataChanged();
  if (call->has_subject()) return ServeSubject(*call, std::move(done));
  absl::Status ready = CheckSupported(metadata_.image, kTransactionState);
  // The caller has newer metadata.
  if (call->has_mark() && !ready.ok()) ready = CoordinatorNotAvailable(ready);
  if (call->has_stage())
    ready.Update(
        group::CheckExistingGroupName(call->stage().request().group()));
  if (!ready.ok()) return done(ready);
  const CallTarget target = TargetOf(metadata_.image, *call);
  if (target.internal == nullptr) return AppendMarker(*call, done);
  if (!ended_.ok()) return done(ended_);
  const auto pass = [&](const auto& shard) {
    if (!shard.ok()) return done(shard.status());
    (*shard)->Call(std::move(call), std::move(done));
  };
  if (target.internal == &kGroupState)
    return pass(groups_.Find<Shard>(target.partition));
  pass(transactions_.Find<TransactionShard>(target.partition));
}

void Coordinator::ServeSubject(const transaction::Call& call,
                               TransactionDone done) {
  // The caller has checked the level, so this broker is behind or starts.
  const absl::Status ready =
      image::RequireLevel(metadata_.image, image::kQueuesLevel, "a queue");
  if (!ready.ok()) {
    return done(MakeError(ErrorCode::kBrokerNotAvailable,
                          absl::StrCat("broker ", deps_.self.value(),
                                       " lacks the newest metadata"),
                          "try again in a moment"));
  }
  if (call.subject().subject() != SubjectCall::SUBJECT_QUEUE_COORDINATOR)
    return router_.Serve(call.subject(), std::move(done));
  if (!ended_.ok()) return done(ended_);
  const auto shard = Find(TargetOf(metadata_.image, call).partition);
  if (!shard.ok()) return done(shard.status());
  auto request = std::make_shared<group::QueueCall>();
  if (!request->ParseFromString(call.subject().body()))
    return done(MalformedPeerMessage());
  (*shard)->Call(std::move(request), std::move(done));
}

void Coordinator::AppendMarker(const transaction::Call& call,
                               const TransactionDone& done) const {
  const internal::v1::MarkCall& mark = call.mark();
  const std::shared_ptr<Partition> partition = deps_.partitions->Find(
      transaction::Participant::From(mark.participant()).partition);
  if (partition == nullptr)
    return done(MakeError(
        ErrorCode::kLeaderNotAvailable,
        "this broker does not have the partition of the marker", "try again"));
  const record::Marker marker{
      ProducerId(call.producer().producer_id()),
      ProducerEpoch(static_cast<int16_t>(mark.marker_epoch())),
      TransactionNumber(mark.number()), mark.commit()};
  ProducedBatch batch = MarkerBatch(
      marker,
      {.epoch = ProducerEpoch(static_cast<int16_t>(call.producer().epoch())),
       .marked_epoch = LeaderEpoch(mark.marked_end().leader_epoch()),
       .marked_end = Offset(mark.marked_end().offset())},
      deps_.loop->clock(),
      [loop = deps_.loop, done](const absl::StatusOr<ProduceReceipt>& receipt) {
        loop->PostAlways([done, receipt] {
          if (!receipt.ok()) return done(receipt.status());
          transaction::Answer answer;
          answer.mutable_marked_end()->set_leader_epoch(
              receipt->leader_epoch.value());
          answer.mutable_marked_end()->set_offset(receipt->end_offset.value());
          done(std::move(answer));
        });
      });
  partition->loop()->PostAlways(
      [partition, batch = std::move(batch)]() mutable {
        partition->Produce(std::move(batch));
      });
}

void Coordinator::EndKafkaCalls() {
  ended_ = MakeError(ErrorCode::kNotCoordinator, "this broker is stopping",
                     "look for the coordinator again");
  groups_.ForEach<Shard>([this](Shard& shard) { shard.EndKafkaCalls(ended_); });
  router_.Stop();
}

absl::Status Coordinator::EnsureTopic(const InternalTopic& topic) {
  RETURN_IF_ERROR(ended_);
  OnMetadataChanged();
  return (&topic == &kGroupState ? groups_ : transactions_).EnsureTopic();
}

void Coordinator::PauseTransactions(absl::Duration time,
                                    std::function<void()> done) {
  deps_.loop->PostAlways([this, time, done = std::move(done)] {
    transactions_.ForEach<LogRounds>(
        [time](LogRounds& each) { each.Pause(time); });
    // One round that cannot be stored must not use up the pause of all others.
    AwaitStoredRounds(deps_.loop->clock().Monotonic() + time / 2, done);
  });
}

void Coordinator::AwaitStoredRounds(absl::Duration until,
                                    const std::function<void()>& done) {
  bool storing = false;
  transactions_.ForEach<LogRounds>(
      [&](const LogRounds& each) { storing |= each.IsStoring(); });
  if (!storing || deps_.loop->clock().Monotonic() >= until) return done();
  deps_.loop->After(absl::Milliseconds(1),
                    [this, until, done] { AwaitStoredRounds(until, done); });
}

}  // namespace barnabas::broker
