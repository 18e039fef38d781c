#include "broker/dispatch/dispatch_context.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/partition_table.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/split_mix.h"

namespace barnabas::broker {

internal::v1::QueuePlace PlaceOf(const TopicPartition& partition) {
  internal::v1::QueuePlace place;
  place.set_topic_id(partition.topic.ToString());
  place.set_partition(partition.partition.value());
  return place;
}

TopicPartition PartitionOf(const internal::v1::QueuePlace& place) {
  return {TopicId::Parse(place.topic_id()).value_or(TopicId()),
          PartitionIndex(place.partition())};
}

SubjectCall CallTo(SubjectCall::Subject subject, const TopicPartition& target,
                   const google::protobuf::Message& body) {
  SubjectCall call;
  call.set_subject(subject);
  call.mutable_target()->set_topic_id(target.topic.ToString());
  call.mutable_target()->set_partition(target.partition.value());
  call.set_body(body.SerializeAsString());
  return call;
}

DispatchContext::DispatchContext(const BrokerContext* broker, PeerRouter* peers,
                                 env::Registry* registry,
                                 const QueueLimits& limits)
    : broker_(broker),
      peers_(peers),
      limits_(limits),
      deliveries_(registry->AddCounter(
          "barnabas_queue_deliveries_total",
          "Records that this broker has leased to workers of queues.")),
      expired_(registry->AddCounter(
          "barnabas_queue_expired_leases_total",
          "Deliveries that were not settled before their lease ended.")),
      unfinished_gauge_(registry->AddGauge(
          "barnabas_queue_unfinished_records",
          "Unfinished records of queues that this broker has in memory.")) {
  size_t index = 0;
  for (const char* action :
       {"accept", "release", "reject", "extend", "return", "skip"}) {
    settlements_.at(index++) = registry->AddCounter(
        "barnabas_queue_settlements_total",
        "Settlements that this broker has applied to records of queues.",
        {{"action", action}});
  }
}

queue::Instant DispatchContext::Now() const {
  // A step ahead must not end the leases and delays that a new leader loads.
  const ClockWatch* const watch = broker_->table->clock();
  return {Monotonic(),
          watch == nullptr ? broker_->clock->WallMs() : watch->SteadyWallMs()};
}

size_t DispatchContext::LoopIndexOf(const std::string& queue) const {
  return SplitMix64(JavaStringHash(queue)) % broker_->reading->size();
}

void DispatchContext::CallCoordinator(const CoordinatorCall& call,
                                      absl::Duration timeout,
                                      CoordinatorDone done) const {
  SubjectCall envelope;
  envelope.set_subject(SubjectCall::SUBJECT_QUEUE_COORDINATOR);
  envelope.mutable_target()->set_group(call.queue());
  envelope.set_body(call.SerializeAsString());
  Call(std::move(envelope), timeout, LoopOf(call.queue()), std::move(done));
}

int64_t DispatchContext::AdmitRoom(const std::string& queue,
                                   int64_t held) const {
  const int64_t unused = limits_.unfinished_max - unfinished_;
  const int64_t reserve =
      limits_.unfinished_max * limits_.reserve_percent / 100;
  const int64_t guaranteed = limits_.unfinished_min - held;
  if (unused > reserve) return std::max(unused - reserve, guaranteed);
  const absl::MutexLock lock(&mutex_);
  const auto partitions = partition_counts_.find(queue);
  // A partition that has ended has no share.
  if (partitions == partition_counts_.end()) return 0;
  const int64_t share =
      reserve / std::ssize(partition_counts_) / partitions->second;
  return std::max(std::min(share - held, unused), guaranteed);
}

void DispatchContext::AddPartitions(const std::string& queue, int64_t change) {
  const absl::MutexLock lock(&mutex_);
  const int64_t count = partition_counts_[queue] += change;
  CHECK_GE(count, 0) << "a partition of a queue ends only once";
  if (count == 0) partition_counts_.erase(queue);
}

void DispatchContext::AddUnfinished(int64_t change) {
  if (change == 0) return;
  const int64_t total = unfinished_ += change;
  CHECK_GE(total, 0) << "a partition subtracts only records that it has added";
  unfinished_gauge_->Add(static_cast<double>(change));
}

absl::Status DispatchContext::BeginWait() {
  if (++waiting_ <= queue::kWaitingCallsMax) return absl::OkStatus();
  --waiting_;
  return MakeError(ErrorCode::kOverloaded,
                   absl::StrCat(queue::kWaitingCallsMax,
                                " calls already wait for records of queues at "
                                "this broker"),
                   "call another broker, or use fewer workers");
}

void DispatchContext::EndWait() {
  const int32_t waiting = --waiting_;
  CHECK_GE(waiting, 0) << "each wait ends only once";
}

void DispatchContext::SetFault(v1::HealthKind kind, const std::string& queue,
                               const TopicPartition& partition,
                               const absl::Status& why) {
  absl::MutexLock lock(&mutex_);
  auto& partitions = faults_[{kind, queue}];
  partitions[partition] = why;
  if (why.ok()) partitions.erase(partition);
  if (partitions.empty()) faults_.erase({kind, queue});
}

void DispatchContext::AddFindings(internal::v1::BrokerFaults* faults) const {
  // Of each kind.
  constexpr int kNamedQueuesMax = 20;
  absl::MutexLock lock(&mutex_);
  std::map<v1::HealthKind, int> named;
  for (const auto& [what, partitions] : faults_) {
    if (++named[what.first] > kNamedQueuesMax) continue;
    const absl::Status& why = partitions.begin()->second;
    internal::v1::BrokerFinding* const finding = faults->add_findings();
    finding->set_level(v1::HEALTH_LEVEL_WARNING);
    finding->set_kind(what.first);
    finding->set_subject("queue " + what.second);
    finding->set_message(std::string(why.message()));
    finding->set_hint(HintOf(why));
  }
}

}  // namespace barnabas::broker
