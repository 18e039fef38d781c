#include "broker/partition/partition_acks.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {
namespace {

absl::Status PerhapsStored(const absl::Status& why) {
  absl::Status status = MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat("the batch was written to the leader's log, but it is not "
                   "known whether it remains stored: ",
                   why.message()),
      "refresh metadata and send the batch again with the same sequence");
  const std::optional<LeaderHint> leader = LeaderOf(why);
  return leader.has_value() ? WithLeader(std::move(status), *leader) : status;
}

// The responses of other partitions in the group leave together with these.
void EndResponses(std::shared_ptr<ProduceSink> sink) {
  ProduceSink* const key = sink.get();
  env::TaskGroup::AtEnd(key,
                        [sink = std::move(sink)] { sink->OnResponsesEnd(); });
}

}  // namespace

void PartitionAcks::Add(const ProducedBatch& batch, OffsetRange range,
                        LeaderEpoch epoch, const log::AppendOutcome& outcome) {
  const ProduceReceipt receipt{
      .base_offset = range.begin,
      .end_offset = range.end,
      .leader_epoch = epoch,
      .append_time_ms = outcome.append_time_ms,
      .duplicate = outcome.duplicate,
  };
  metrics_->stored()->Increment();
  const absl::Duration now = clock_->Monotonic();
  const absl::Duration posted = std::max(batch.arrived, batch.posted);
  const absl::Duration taken = std::max(posted, batch.taken);
  metrics_->stages().Record(ProduceStage::kCheck, posted - batch.arrived);
  metrics_->stages().Record(ProduceStage::kQueue, taken - posted);
  metrics_->stages().Record(ProduceStage::kAppend, now - taken);
  if (batch.acks == v1::ACKS_NONE) {
    NoteLatency(batch.acks, batch.arrived, now);
    batch.sink->Answer(batch.ticket, receipt);
    batch.sink->OnResponsesEnd();
    return;
  }
  Queue& queue = batch.acks == v1::ACKS_LEADER ? own_ : all_;
  queue.Push(range.end, Pending{batch.sink, batch.ticket, batch.acks,
                                batch.arrived, now, receipt});
}

void PartitionAcks::NoteLatency(v1::Acks acks, absl::Duration arrived,
                                absl::Duration now) {
  metrics_->ProduceLatency(acks)->Record(
      absl::ToInt64Nanoseconds(now - arrived));
}

void PartitionAcks::NoteWaits(const Pending& ack, absl::Duration now) {
  NoteLatency(ack.acks, ack.arrived, now);
  const absl::Duration synced = std::min(ack.synced, now);
  metrics_->stages().Record(ProduceStage::kSync, synced - ack.stored);
  if (ack.acks == v1::ACKS_LEADER) return;
  metrics_->stages().Record(ProduceStage::kFollowers, now - synced);
}

void PartitionAcks::Release(Offset own_position, Offset high_watermark,
                            Lookup stored) {
  if (Empty()) return;
  const absl::Duration now = clock_->Monotonic();
  all_.VisitOnce(own_position, [now](Pending& ack) { ack.synced = now; });
  ReleaseQueue(own_, own_position, now, stored);
  ReleaseQueue(all_, high_watermark, now, stored);
}

void PartitionAcks::ReleaseQueue(Queue& queue, Offset position,
                                 absl::Duration now, Lookup stored) {
  std::shared_ptr<ProduceSink> last;
  queue.Release(position, [&](Pending ack) {
    const Stored where = stored(ack.acks, ack.receipt.end_offset);
    ack.receipt.durability = where.durability;
    ack.receipt.replicas = where.replicas;
    NoteWaits(ack, now);
    if (last != nullptr && last != ack.sink) EndResponses(std::move(last));
    ack.sink->Answer(ack.ticket, ack.receipt);
    last = std::move(ack.sink);
  });
  if (last != nullptr) EndResponses(std::move(last));
}

void PartitionAcks::Refuse(const ProducedBatch& batch,
                           const absl::Status& why) {
  metrics_->refused()->Increment();
  metrics_->CountProduceError(CodeOf(why));
  batch.sink->Answer(batch.ticket, why);
  batch.sink->OnResponsesEnd();
}

void PartitionAcks::AbandonAll(const absl::Status& why) {
  const absl::Status status = PerhapsStored(why);
  const absl::Duration now = clock_->Monotonic();
  const auto abandon = [this, now, &status](const Pending& ack) {
    NoteWaits(ack, now);
    ack.sink->Answer(ack.ticket, status);
    ack.sink->OnResponsesEnd();
  };
  own_.ReleaseAll(abandon);
  all_.ReleaseAll(abandon);
}

void PartitionAcks::AbandonExpired() {
  const absl::Duration oldest = clock_->Monotonic() - kWaitMax;
  const absl::Status status =
      PerhapsStored(MakeError(ErrorCode::kNotEnoughReplicas,
                              "the in-sync replicas did not store it in time"));
  const auto is_expired = [oldest](const Pending& ack) {
    return ack.stored <= oldest;
  };
  const auto abandon = [this, &status](const Pending& ack) {
    metrics_->CountProduceError(CodeOf(status));
    NoteWaits(ack, clock_->Monotonic());
    ack.sink->Answer(ack.ticket, status);
    ack.sink->OnResponsesEnd();
  };
  own_.ReleaseWhile(is_expired, abandon);
  all_.ReleaseWhile(is_expired, abandon);
}

}  // namespace barnabas::broker
