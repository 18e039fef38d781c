#include "client/producer/sender.h"

#include <glog/logging.h>

#include <algorithm>
#include <limits>
#include <optional>

#include "absl/strings/str_cat.h"
#include "client/producer/delivery_errors.h"
#include "proto/types/backoff.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "storage/record/batch_header.h"

namespace barnabas::client {
namespace {

// Streams are fastest with messages of 512 KiB to 1 MiB.
constexpr int64_t kFrameBytes = kMiB;
// After this many streams ended by batches of a partition, these batches fail.
constexpr int kFailedStreamsMax = 3;
// While earlier records are in flight, further ones accumulate for a time
// within these limits.
constexpr absl::Duration kGatherMin = absl::Milliseconds(5);
constexpr absl::Duration kGatherMax = absl::Milliseconds(100);
// A topic that brokers report as unknown for this time was deleted. A single
// broker may be outdated.
constexpr absl::Duration kDeletedAfter = absl::Seconds(5);

// The most consecutive batches of a partition that are halved to find a record
// that the broker refused without naming it. Fewer suffice for a single record.
// Without the limit, a topic that refuses every record would need a round trip
// for each.
constexpr int kSearchesMax = 64;

v1::Acks AcksOf(Acks acks) {
  switch (acks) {
    case Acks::kNone:
      return v1::ACKS_NONE;
    case Acks::kLeader:
      return v1::ACKS_LEADER;
    case Acks::kAll:
      return v1::ACKS_ALL;
  }
  return v1::ACKS_ALL;
}

ClusterView::Deps ViewDeps(const Sender::Deps& deps,
                           std::function<void()> on_round,
                           std::function<bool(const std::string&)> is_silent) {
  return {deps.options.client, deps.channels,       deps.loop,
          deps.seed,           std::move(on_round), std::move(is_silent)};
}

// Returns the limits for splitting a batch that was refused as a whole with
// `error`, or nullopt if splitting does not help.
std::optional<RecutLimits> LimitsAfter(const v1::Error& error,
                                       const PendingBatch& batch,
                                       ProducerPartition* partition) {
  if (batch.records < 2) return std::nullopt;
  RecutLimits limits;
  const int32_t half = (batch.records + 1) / 2;
  switch (error.code()) {
    case v1::ERROR_CODE_BATCH_TOO_LARGE: {
      const auto bytes = static_cast<int64_t>(batch.bytes->size());
      const int64_t limit = error.size().limit_bytes();
      const bool has_limit = limit > 0 && limit < bytes;
      limits.bytes_max = has_limit ? limit : bytes / 2;
      if (has_limit) partition->queue.LimitBatchBytes(limit);
      // The size of compressed parts is an estimate. Halving the number of
      // records guarantees progress.
      const auto header = record::BatchHeader::Parse(*batch.bytes);
      if (header->codec() != record::Codec::kNone) limits.records_max = half;
      return limits;
    }
    case v1::ERROR_CODE_INVALID_RECORD:
    case v1::ERROR_CODE_INVALID_TIMESTAMP:
      if (++partition->searches > kSearchesMax) return std::nullopt;
      limits.records_max = half;
      return limits;
    default:
      return std::nullopt;
  }
}

}  // namespace

Sender::Sender(Deps deps)
    : deps_(std::move(deps)),
      view_(ViewDeps(
          deps_, [this] { OnViewRound(); },
          [this](const std::string& endpoint) {
            return links_.IsSilent(endpoint);
          })),
      links_({deps_.options.client, AcksOf(deps_.options.acks), deps_.channels,
              deps_.loop, deps_.seed, this,
              // Compressing a frame would occupy gRPC's thread for too long.
              deps_.options.compression == record::Codec::kNone,
              deps_.options.transactional_id},
             &view_.table()),
      identities_({deps_.options.client, deps_.channels, deps_.loop, deps_.seed,
                   [this](int failures) { return view_.AnyEndpoint(failures); },
                   [this] { OnIdentityAttempt(); }}) {}

Sender::~Sender() = default;

bool Sender::Idempotent() const {
  return deps_.options.idempotence && deps_.options.acks != Acks::kNone;
}

void Sender::Start() {
  view_.Refresh();
  if (Idempotent() && !Transactional()) identities_.Renew({});
  ArmSweep();
}

void Sender::OnViewRound() {
  std::vector<ProducerPartition*> added;
  deps_.topics->SetRefusal(IsAccessRefusal(view_.last_status())
                               ? view_.last_status()
                               : absl::OkStatus());
  deps_.topics->Update(view_.table(), &added);
  partitions_.insert(partitions_.end(), added.begin(), added.end());
  ReportFirstContact();
  FailDeleted();
  FailUnauthorized();
  ConsiderWaiting();
  LeaveSilentLeaders();
}

void Sender::LeaveSilentLeaders() {
  std::vector<ProducerPartition*> moved = links_.LedElsewhere();
  if (moved.empty()) return;
  deps_.loop->After(kLateAnswers, [this, moved = std::move(moved)] {
    if (stopped_) return;
    for (ProducerPartition* partition : moved) {
      if (!links_.IsLedElsewhere(*partition)) continue;
      LeaderLinks::Leave(partition);
      Consider(partition);
    }
  });
}

void Sender::FailDeleted() {
  for (ProducerPartition* partition : partitions_) {
    const KnownTopic* topic = view_.table().Find(partition->topic);
    if (topic == nullptr || CodeOf(topic->status) != ErrorCode::kUnknownTopic) {
      partition->unknown_since.reset();
    } else if (!partition->unknown_since.has_value()) {
      partition->unknown_since = Now();
    } else if (Now() - *partition->unknown_since > kDeletedAfter) {
      // Its records were deleted with it, so none of them are in doubt.
      for (PendingBatchPtr& batch : TakeAll(partition)) {
        Complete(std::move(batch), topic->status);
      }
    }
  }
}

void Sender::FailUnauthorized() {
  for (ProducerPartition* partition : partitions_) {
    // On a working stream, the leader decides.
    if (partition->window.IsInFlight() ||
        (!partition->waiting && partition->refused.ok()))
      continue;
    const absl::Status why = IsAccessRefusal(identities_.last_status())
                                 ? identities_.last_status()
                                 : view_.AccessRefusalOf(partition->topic);
    if (!why.ok()) FailAll(partition, why);
  }
}

void Sender::WatchTopic(const std::string& topic) {
  view_.Watch(topic);
  const KnownTopic* known = view_.table().Find(topic);
  if (known != nullptr && (!known->status.ok() || known->partitions.empty())) {
    view_.Refresh();
  }
}

void Sender::SetIdentity(const ProducerIdentity& identity) {
  identities_.Set(identity);
  OnIdentityAttempt();
}

void Sender::FailTransaction(ProducerPartition* partition) {
  if (stopped_ || !partition->window.NeedsRestart() ||
      partition->window.identity() != identities_.current())
    return;
  FailAll(
      partition,
      MakeError(
          ErrorCode::kTransactionAborted,
          "the transaction has ended, for example by its timeout, or an "
          "earlier record of it has failed",
          "end the transaction and repeat it; raise its timeout if it takes "
          "that long"));
  RunCallbacks();
}

void Sender::OnIdentityAttempt() {
  ReportFirstContact();
  if (!identities_.last_status().ok()) FailUnauthorized();
  ConsiderWaiting();
}

void Sender::ReportFirstContact() {
  if (deps_.on_contact == nullptr) return;
  if (!view_.last_status().ok()) return deps_.on_contact(view_.last_status());
  const bool lacking = Idempotent() && identities_.current().IsNone();
  if (lacking && identities_.last_status().ok()) return;
  deps_.on_contact(lacking ? identities_.last_status() : absl::OkStatus());
}

void Sender::OnQueued(ProducerPartition* partition) { Consider(partition); }

void Sender::SetUrgent(bool urgent) {
  urgent_ = urgent;
  if (!urgent) return;
  for (ProducerPartition* partition : partitions_) Consider(partition);
}

void Sender::AwaitLeaderOrId(ProducerPartition* partition) {
  partition->waiting = true;
  waiting_.insert(partition);
}

void Sender::ConsiderWaiting() {
  std::set<ProducerPartition*> waiting;
  waiting.swap(waiting_);
  for (ProducerPartition* partition : waiting) partition->waiting = false;
  for (ProducerPartition* partition : waiting) Consider(partition);
}

void Sender::ConsiderAt(ProducerPartition* partition, absl::Duration moment) {
  if (partition->look_at <= moment) return;
  partition->look_at = moment;
  deps_.loop->After(moment - Now(), [this, partition, moment] {
    if (partition->look_at == moment) {
      partition->look_at = absl::InfiniteDuration();
    }
    Consider(partition);
  });
}

// Small frames cost as much as large ones. Records therefore accumulate while a
// frame waits for its response, but only for a limited time.
absl::Duration Sender::LingerOn(const ProduceLink& link) const {
  if (urgent_) return absl::ZeroDuration();
  const absl::Duration linger = deps_.options.linger;
  return link.IsIdle() ? linger : std::max(linger, Now() - link.released_at);
}

void Sender::Gather(ProducerPartition* partition) {
  ProduceLink* const link = partition->link;
  if (link->gathering_partitions.empty()) link->gathering_since = Now();
  if (!std::exchange(partition->gathering, true)) {
    link->gathering_partitions.push_back(partition);
  }
  if (!link->gathering_timer_armed) ArmGatherTimer(link);
}

// With a timer for each partition, each batch would get a frame of its own, and
// the link would never be idle.
void Sender::ArmGatherTimer(ProduceLink* link) {
  const absl::Duration since = link->gathering_since;
  // A distant broker gets several frames in each round trip. A broker that has
  // become slower is busy, and needs fewer and larger frames.
  const absl::Duration answer = link->answer_time();
  const absl::Duration time =
      std::max(answer / 4, answer - link->fastest_answer());
  const absl::Duration due = since + std::clamp(time, kGatherMin, kGatherMax);
  link->gathering_timer_armed = true;
  deps_.loop->After(due - Now(), [this, link, since] {
    link->gathering_timer_armed = false;
    if (stopped_ || link->gathering_partitions.empty()) return;
    if (link->gathering_since != since) return ArmGatherTimer(link);
    ReleaseGathered(link);
    Pump(link);
  });
}

void Sender::ReleaseGathered(ProduceLink* link) {
  link->released_at = Now();
  for (ProducerPartition* partition :
       std::exchange(link->gathering_partitions, {})) {
    partition->gathering = false;
    Consider(partition, link);
  }
}

void Sender::Consider(ProducerPartition* partition, const ProduceLink* pumped) {
  if (stopped_ || partition->ready || partition->waiting) return;
  if (Idempotent()) {
    const ProducerIdentity& current = identities_.current();
    if (current.IsNone()) return AwaitLeaderOrId(partition);
    if (partition->window.NeedsRestart()) {
      if (partition->window.identity() == current) {
        if (Transactional())
          return deps_.loop->PostAlways(
              [this, partition] { FailTransaction(partition); });
        identities_.Renew(current);
        return AwaitLeaderOrId(partition);
      }
      partition->window.Restart(current);
    }
  }
  // Otherwise the next result calls this function again.
  if (!partition->window.IsOpen()) return;
  if (Now() < partition->not_before) {
    return ConsiderAt(partition, partition->not_before);
  }
  const LeaderLinks::Route route = links_.RouteOf(partition);
  if (route.settling) return;
  if (route.link == nullptr) {
    AwaitLeaderOrId(partition);
    partition->refused = NoLeader(partition->topic, partition->index);
    view_.Watch(partition->topic);
    view_.Refresh();
    return;
  }
  partition->link = route.link;
  partition->ready = true;
  partition->link->ready_partitions.push_back(partition);
  if (partition->link != pumped) Pump(partition->link);
}

void Sender::Pump(ProduceLink* link) {
  if (stopped_ || link->ready_partitions.empty()) return;
  link->Open();
  for (int64_t room = link->Room(); room > 0; room = link->Room()) {
    if (!WriteFrame(link, room)) return;
  }
}

Sender::Pick Sender::PickBatch(ProducerPartition* partition, int64_t bytes_max,
                               PendingBatchPtr* batch) {
  if (partition->window.FirstRetryBytes() > 0) {
    if (partition->window.FirstRetryBytes() > bytes_max) return Pick::kNoRoom;
    *batch = partition->window.TakeRetry();
    deps_.counts->retries.fetch_add(1, std::memory_order_relaxed);
    return Pick::kTaken;
  }
  ProduceLink* const link = partition->link;
  PartitionQueue::Taken taken =
      partition->queue.TakeFirst(LingerOn(*link), bytes_max);
  if (taken.no_room) return Pick::kNoRoom;
  if (!taken.batch.has_value()) {
    if (taken.due == absl::InfiniteDuration()) return Pick::kNothing;
    if (link->IsIdle()) {
      ConsiderAt(partition, taken.due);
    } else {
      Gather(partition);
    }
    return Pick::kNothing;
  }
  const record::BatchProducer stamp = partition->window.NextStamp(
      taken.batch->records(), identities_.current());
  *batch = taken.batch->Finish(stamp);
  partition->queue.GiveBack(std::move(taken.batch->builder));
  return Pick::kTaken;
}

bool Sender::WriteFrame(ProduceLink* link, int64_t room) {
  std::vector<rpc::OutgoingBatch> batches;
  std::vector<std::pair<ProducerPartition*, PendingBatchPtr>> picked;
  const absl::Duration now = Now();
  // Under a quota, the credit is small, and a larger frame would cause a long
  // wait.
  const int64_t frame_bytes =
      std::min({room, kFrameBytes, link->credit_bytes()});
  int64_t bytes = 0;
  for (size_t turns = link->ready_partitions.size();
       turns > 0 && bytes < frame_bytes &&
       picked.size() < static_cast<size_t>(kBatchesPerFrameMax);
       --turns) {
    ProducerPartition* partition = link->ready_partitions.front();
    link->ready_partitions.pop_front();
    partition->ready = false;
    if (!partition->window.IsOpen() || now < partition->not_before) {
      Consider(partition, link);
      continue;
    }
    PendingBatchPtr batch;
    const int64_t bytes_max =
        (picked.empty() ? room : frame_bytes - bytes) - kBatchEnvelopeBytesMax;
    const Pick pick = PickBatch(partition, bytes_max, &batch);
    if (pick == Pick::kNothing) continue;
    partition->ready = true;
    if (pick == Pick::kNoRoom) {
      link->ready_partitions.push_front(partition);
      break;
    }
    link->ready_partitions.push_back(partition);
    rpc::OutgoingBatch& outgoing = batches.emplace_back();
    outgoing.envelope.mutable_topic()->set_id(partition->topic_id);
    outgoing.envelope.set_partition(partition->index);
    outgoing.encoded.push_back(
        rpc::SliceOf(std::shared_ptr<const std::string>(batch->bytes)));
    bytes +=
        static_cast<int64_t>(batch->bytes->size()) + kBatchEnvelopeBytesMax;
    picked.emplace_back(partition, std::move(batch));
  }
  if (picked.empty()) return false;
  const uint64_t frame = link->Write(batches);
  std::vector<ProducerPartition*> partitions;
  for (auto& [partition, batch] : picked) {
    partition->window.OnSent(std::move(batch), frame);
    partitions.push_back(partition);
  }
  deps_.counts->batches_sent.fetch_add(static_cast<int64_t>(partitions.size()),
                                       std::memory_order_relaxed);
  if (deps_.options.acks == Acks::kNone) {
    unacknowledged_[link].emplace_back(frame, std::move(partitions));
  }
  return true;
}

void Sender::OnLinkWritable(ProduceLink* link) {
  if (link->IsIdle()) ReleaseGathered(link);
  Pump(link);
}

void Sender::OnLinkStored(ProduceLink* link, const v1::PartitionAck& ack) {
  ProducerPartition* partition =
      links_.Find(link, ack.topic_id(), ack.partition());
  if (partition == nullptr) return;
  partition->failures = 0;
  partition->refused = absl::OkStatus();
  partition->searches = 0;
  Delivery delivery;
  delivery.partition = partition->index;
  delivery.offset = ack.base_offset();
  if (ack.has_append_time_ms()) delivery.append_time_ms = ack.append_time_ms();
  delivery.leader_epoch = ack.leader_epoch();
  delivery.durability = static_cast<int32_t>(ack.durability());
  delivery.duplicate = ack.duplicate();
  delivery.replicas = ack.replicas();
  std::vector<PendingBatchPtr> stored =
      partition->window.OnStored(ack.first_sequence(), ack.last_sequence());
  for (const PendingBatchPtr& batch : stored) link->Resolve(batch->frame);
  // Send after all partitions in the acknowledgement were processed.
  Consider(partition, link);
  for (PendingBatchPtr& batch : stored) {
    const int32_t records = batch->records;
    if (!batch->completed) Complete(std::move(batch), delivery);
    delivery.offset += records;
  }
}

void Sender::OnLinkSent(ProduceLink* link, uint64_t frame) {
  if (deps_.options.acks != Acks::kNone) return;
  auto& waiting = unacknowledged_[link];
  if (waiting.empty() || waiting.front().first != frame) return;
  const std::vector<ProducerPartition*> partitions =
      std::move(waiting.front().second);
  waiting.pop_front();
  for (ProducerPartition* partition : partitions) {
    if (partition->link != link) continue;
    Delivery delivery;
    delivery.partition = partition->index;
    for (PendingBatchPtr& batch : partition->window.OnStored(frame, frame)) {
      link->Resolve(frame);
      if (!batch->completed) Complete(std::move(batch), delivery);
    }
    Consider(partition);
  }
}

void Sender::OnLinkSilent(ProduceLink* link) {
  if (stopped_) return;
  VLOG(1) << "broker " << link->endpoint() << " is silent";
  view_.Refresh();
  LeaveSilentLeaders();
}

void Sender::OnLinkRefused(ProduceLink* link,
                           const v1::ProduceFailure& failure) {
  ProducerPartition* partition = links_.FindRefused(link, failure);
  if (partition == nullptr) {
    // The batch was sent to another leader by now.
    VLOG(1) << "broker " << link->endpoint()
            << " refused a batch that is not in flight, of " << failure.topic()
            << ": " << failure.error().message();
    return;
  }
  if (TryRecut(link, partition, failure)) return;
  const absl::Status status = FromProto(failure.error());
  PendingBatchPtr over;
  const KnownPartition* known =
      view_.table().FindPartition(partition->topic, partition->index);
  const Refusal refusal = partition->window.OnRefused(
      failure.sequence(), CodeOf(status), &over,
      /*only_replica=*/known != nullptr && known->replicas == 1);
  if (refusal != Refusal::kUnknown) link->Resolve(failure.sequence());
  if (refusal == Refusal::kRetry) {
    OnRetriable(partition, link->endpoint(), status);
  }
  Consider(partition);
  if (over == nullptr) return;
  if (refusal == Refusal::kDuplicate) {
    Delivery delivery;
    delivery.partition = partition->index;
    delivery.duplicate = true;
    Complete(std::move(over), delivery);
  } else if (refusal == Refusal::kUncertain) {
    Complete(std::move(over),
             MakeError(ErrorCode::kRequestTimedOut,
                       "an earlier attempt got no result, and the leader does "
                       "not know its sequence number; it is unknown "
                       "whether the record was stored",
                       "check whether it was stored before sending it again"));
  } else {
    Fail(std::move(over), status);
  }
}

bool Sender::TryRecut(ProduceLink* link, ProducerPartition* partition,
                      const v1::ProduceFailure& failure) {
  const uint64_t frame = failure.sequence();
  PendingBatch* const batch = partition->window.FindInFlight(frame);
  const absl::Status status = FromProto(failure.error());
  if (batch == nullptr || batch->ready_made || IsRetriable(CodeOf(status))) {
    return false;
  }
  std::vector<int32_t> refused;
  std::vector<absl::Status> causes;
  for (const v1::RecordError& record : failure.error().records()) {
    const int32_t least = refused.empty() ? 0 : refused.back() + 1;
    if (record.index() < least || record.index() >= batch->records) continue;
    v1::Error cause = failure.error();
    cause.clear_records();
    cause.set_message(record.message());
    refused.push_back(record.index());
    causes.push_back(FromProto(cause));
  }
  const std::optional<RecutLimits> limits =
      refused.empty() ? LimitsAfter(failure.error(), *batch, partition)
                      : RecutLimits();
  if (!limits.has_value()) return false;
  absl::StatusOr<RecutBatch> recut =
      Recut(batch, refused, *limits, deps_.options.compression_level);
  if (!recut.ok()) return false;
  deps_.ledger->OpenMore(
      batch->generation,
      static_cast<int64_t>(recut->parts.size() + recut->left_out.size()) - 1);
  if (recut->parts.empty()) {
    PendingBatchPtr over;
    partition->window.OnRefused(frame, CodeOf(status), &over);
  } else {
    partition->window.Replace(frame, std::move(recut->parts));
  }
  link->Resolve(frame);
  Consider(partition);
  for (size_t i = 0; i < causes.size(); ++i) {
    Complete(std::move(recut->left_out[i]), causes[i]);
  }
  return true;
}

void Sender::OnRetriable(ProducerPartition* partition,
                         const std::string& endpoint,
                         const absl::Status& status) {
  const RetryClass retry = AttributesOf(CodeOf(status)).retry;
  // After a lost sequence, the producer gets a new identity without a delay.
  // Its consequences do not count as failures.
  if (retry == RetryClass::kAfterReinit) return;
  partition->refused = status;
  const absl::Duration now = Now();
  const absl::Duration earliest =
      now + absl::Milliseconds(RetryAfterOf(status).value_or(0));
  const std::optional<BackoffRange> delay =
      view_.OnRefused(partition->topic, partition->index, endpoint, status);
  if (!delay.has_value()) {
    // All batches in flight are refused. They go to the next leader at once.
    partition->not_before = earliest;
  } else if (now < partition->not_before) {
    // This batch was sent before the previous refusal, so it is no new failure.
    partition->not_before = std::max(partition->not_before, earliest);
  } else {
    partition->not_before =
        std::max(now + BackoffDelay(*delay, partition->failures++, deps_.seed),
                 earliest);
  }
  if (retry == RetryClass::kAfterRefresh || retry == RetryClass::kAfterDelay) {
    view_.Watch(partition->topic);
    view_.Refresh();
  }
}

void Sender::OnLinkClosed(ProduceLink* link, const absl::Status& status) {
  NotifyIfStreamsEnded();
  if (stopped_) return;
  VLOG_IF(1, link->failures() <= 1) << "stream to broker " << link->endpoint()
                                    << " ended: " << status.message();
  view_.Refresh();
  unacknowledged_.erase(link);
  link->ready_partitions.clear();
  // Some of them may have another leader by now.
  const std::vector<ProducerPartition*> gathering =
      std::exchange(link->gathering_partitions, {});
  for (ProducerPartition* partition : gathering) partition->gathering = false;
  // Otherwise batches for which a broker ends the stream would cause this
  // repeatedly.
  const bool is_final = IsAccessRefusal(status) ||
                        (!status.ok() && !IsRetriable(CodeOf(status)) &&
                         link->failures() >= kFailedStreamsMax);
  const std::vector<ProducerPartition*> touched = links_.PartitionsOn(link);
  for (ProducerPartition* partition : touched) {
    partition->ready = false;
    partition->gathering = false;
    if (!status.ok()) {
      partition->refused = view_.table().Unreached(link->endpoint(), status);
    }
    partition->window.OnBroken();
    partition->link = nullptr;
  }
  for (ProducerPartition* partition : touched) {
    if (is_final) FailAll(partition, status);
    Consider(partition);
  }
  for (ProducerPartition* partition : gathering) Consider(partition);
}

void Sender::Complete(PendingBatchPtr batch,
                      const absl::StatusOr<Delivery>& outcome) {
  deps_.memory->GiveBack(batch->reserved_bytes);
  if (batch->callbacks.empty() && completed_.empty()) {
    return deps_.ledger->Close(batch->generation, batch->records,
                               outcome.status());
  }
  // This may be gRPC's thread, on which no code of the application must run.
  if (completed_.empty()) deps_.loop->PostAlways([this] { RunCallbacks(); });
  batch->bytes = nullptr;
  completed_.emplace_back(std::move(batch), outcome);
}

void Sender::RunCallbacks() {
  for (auto& [batch, result] : std::exchange(completed_, {})) {
    const int64_t base = result.ok() ? result->offset : -1;
    for (RecordCallback& entry : batch->callbacks) {
      if (base >= 0) result->offset = base + entry.index;
      entry.callback(result);
    }
    // After the callbacks, so that Flush returns when all of them have run.
    deps_.ledger->Close(batch->generation, batch->records, result.status());
  }
}

void Sender::Fail(PendingBatchPtr batch, const absl::Status& why) {
  const absl::Status outcome = batch->in_doubt ? PerhapsStored(why) : why;
  Complete(std::move(batch), outcome);
}

std::vector<PendingBatchPtr> Sender::TakeAll(ProducerPartition* partition) {
  std::vector<PendingBatchPtr> all = partition->window.Clear();
  for (GatheredBatch& gathered :
       partition->queue.Expire(absl::InfiniteDuration())) {
    gathered.batch->records = gathered.records();
    all.push_back(std::move(gathered.batch));
  }
  return all;
}

void Sender::FailAll(ProducerPartition* partition, const absl::Status& why) {
  for (PendingBatchPtr& batch : TakeAll(partition)) {
    Fail(std::move(batch), why);
  }
}

void Sender::ArmSweep() {
  const absl::Duration gap =
      std::clamp(deps_.options.delivery_timeout / 20, absl::Milliseconds(5),
                 absl::Milliseconds(500));
  deps_.loop->After(gap, [this] {
    if (stopped_) return;
    if (deps_.ledger->open_batches() > 0) Sweep();
    ArmSweep();
  });
}

void Sender::Sweep() {
  const absl::Duration age = deps_.options.delivery_timeout;
  const absl::Duration moment = Now() - age;
  for (ProducerPartition* partition : partitions_) {
    std::vector<PendingBatchPtr> expired = partition->window.Expire(moment);
    for (GatheredBatch& gathered : partition->queue.Expire(moment)) {
      gathered.batch->records = gathered.records();
      expired.push_back(std::move(gathered.batch));
    }
    if (expired.empty()) continue;
    const absl::Status why = ExpiryOf(partition->refused, age);
    Consider(partition);
    for (PendingBatchPtr& batch : expired) Fail(std::move(batch), why);
  }
}

void Sender::Stop(const absl::Status& why) {
  stopped_ = true;
  for (ProducerPartition* partition : partitions_) FailAll(partition, why);
  RunCallbacks();
  links_.Close();
  NotifyIfStreamsEnded();
}

void Sender::NotifyIfStreamsEnded() {
  if (stopped_ && !links_.AnyEnding() && !streams_ended_.HasBeenNotified())
    streams_ended_.Notify();
}

}  // namespace barnabas::client
