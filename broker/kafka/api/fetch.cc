// Fetch: returns the batches of partitions, and waits for them if necessary.
//
// A fetch is answered when it has `min_bytes`, when a partition has an error,
// after `max_wait_ms`, or when it is interrupted. With `read_committed` it ends
// at the last stable offset, and lists the aborted transactions for the client.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/fetch_state.h"
#include "broker/kafka/partitions.h"
#include "broker/requests/batch_reads.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/log/log_reader.h"

namespace barnabas::broker {
namespace {

// The version of the Reader of kafka-go 0.4, which returns markers as records.
constexpr kafka::Version kFetchOfKafkaGo = 10;
constexpr kafka::Version kFetchByTopicId = 13;
constexpr int64_t kFetchResponseBytesMax = 55 * kMiB;
constexpr absl::Duration kFetchWaitMax = absl::Seconds(30);
// A partition whose role is changing wakes its readers at once. After so many
// such rounds in a row, the fetch pauses.
constexpr int kImmediateRoundsMax = 2;
constexpr absl::Duration kFetchPause = absl::Milliseconds(5);

class FetchCall : public std::enable_shared_from_this<FetchCall> {
 public:
  FetchCall(KafkaCallPtr call, const kafka::FetchRequest& request)
      : call_(std::move(call)),
        state_(call_->fetch_state().shared_from_this()),
        rack_(request.rack_id),
        wait_(std::min(absl::Milliseconds(request.max_wait_ms), kFetchWaitMax)),
        bytes_max_(
            std::clamp<int64_t>(request.max_bytes, 0, kFetchResponseBytesMax)),
        bytes_min_(std::min<int64_t>(request.min_bytes,
                                     std::max<int64_t>(bytes_max_, 1))),
        isolation_(request.isolation_level != 0 ? Isolation::kCommitted
                                                : Isolation::kUncommitted),
        ending_(wait_ <= absl::ZeroDuration() || bytes_min_ <= 0 ||
                (!state_->incremental() && state_->requested().empty())) {}

  // Examines the changed partitions, and then answers or waits.
  void Run();

 private:
  absl::Status Examine(const image::ClusterImage& image,
                       FetchedPartition& fetched) const;
  BrokerId ReplicaInRack(const image::ClusterImage& image,
                         const image::PartitionState& state) const;
  void Read(std::vector<FetchedPartition*> readable);
  void OnRead(const std::vector<FetchedPartition*>& readable,
              BatchReads& reads);
  void Wait();
  // Ends the wait after `left`, or within a second after `rules` are replaced.
  void ArmTimer(absl::Duration left,
                std::shared_ptr<const access::Rules> rules);
  void End();
  absl::Status CheckNotReplaced() const;
  void Respond(
      const absl::flat_hash_map<const FetchedPartition*, BatchRead*>& reads);
  void Refuse(FetchedPartition& fetched,
              kafka::FetchResponse::Partition& result,
              kafka::FetchResponse& response) const;

  const KafkaCallPtr call_;
  const std::shared_ptr<FetchState> state_;
  const std::string rack_;
  const absl::Duration wait_;
  const int64_t bytes_max_;
  const int64_t bytes_min_;
  const Isolation isolation_;

  // The next round answers, however little it finds.
  bool ending_;
  bool reading_ = false;
  bool answered_ = false;
  env::TimerId timer_ = 0;
  int immediate_rounds_ = 0;
  // The partitions of the present round. They remain while this call runs.
  std::vector<FetchedPartition*> examined_;
};

BrokerId FetchCall::ReplicaInRack(const image::ClusterImage& image,
                                  const image::PartitionState& state) const {
  BrokerId chosen = kNoBroker;
  for (const BrokerId id : state.isr) {
    const image::BrokerState* const broker = image.FindBroker(id);
    if (LiveEndpointOf(*call_, broker) == nullptr || broker->rack != rack_ ||
        broker->stopping)
      continue;
    if (id == call_->context().self) return kNoBroker;
    if (chosen == kNoBroker) chosen = id;
  }
  return chosen;
}

absl::Status FetchCall::Examine(const image::ClusterImage& image,
                                FetchedPartition& fetched) const {
  const KafkaContext& context = call_->context();
  fetched.preferred_replica = kNoBroker;
  if (fetched.partition == nullptr) {
    const auto topic = FindKafkaTopic(*call_, v1::OPERATION_READ, image,
                                      fetched.topic->name, fetched.topic->id);
    ASSIGN_OR_RETURN(std::shared_ptr<Partition> found,
                     FindKafkaPartition(*call_, image, topic, fetched.index));
    // A cursor is valid only in its own log.
    if (fetched.cursor_owner.lock() != found) fetched.cursor = {};
    fetched.cursor_owner = found;
    fetched.partition = std::move(found);
  } else {
    // A renewed token may have other groups.
    RETURN_IF_ERROR(Authorize(call_->caller(), v1::OPERATION_READ, image,
                              access::Topic(fetched.partition->topic())));
  }
  // Only a client that names its rack reads from a follower (KIP-392).
  const image::PartitionState* const state =
      rack_.empty() ? nullptr : image.FindPartition(fetched.partition->key());
  const bool follows =
      state != nullptr && state->leader != context.self &&
      std::count(state->isr.begin(), state->isr.end(), context.self) > 0;
  // A follower that has left the in-sync replicas refers its readers to the
  // leader. After an error, franz-go would find unchanged metadata, and ask
  // this broker again for 30 minutes.
  if (state != nullptr && !follows && state->leader != context.self &&
      fetched.epoch.value_or(state->leader_epoch) == state->leader_epoch &&
      LiveEndpointOf(*call_, image.FindBroker(state->leader)) != nullptr) {
    fetched.preferred_replica = state->leader;
    fetched.positions.log_start = kNoOffset;
    fetched.positions.high_watermark = kNoOffset;
    fetched.positions.stable_end = kNoOffset;
    return absl::OkStatus();
  }
  fetched.source = follows ? ReadFrom::kAnyReplica : ReadFrom::kLeader;
  const absl::StatusOr<Partition::Positions> now =
      fetched.partition->Serve(fetched.epoch, fetched.source);
  RETURN_IF_ERROR(context.fallback->ForReader(fetched.partition, now.status()));
  fetched.positions = *now;
  if (fetched.offset > now->log_end)
    RETURN_IF_ERROR(fetched.partition->CheckNotReplaced());
  if (fetched.offset < now->log_start || fetched.offset > now->log_end) {
    return log::OutOfRange(fetched.offset, {.log_start = now->log_start,
                                            .durable_end = now->durable_end,
                                            .log_end = now->log_end,
                                            .tombstone_floor = {}});
  }
  if (state != nullptr && !follows && fetched.offset <= now->high_watermark)
    fetched.preferred_replica = ReplicaInRack(image, *state);
  return absl::OkStatus();
}

void FetchCall::Run() {
  if (answered_ || reading_) return;
  if (state_->closed()) return Respond({});
  const image::ClusterImage image = call_->context().table->image();
  examined_ = state_->Changed(image);
  std::vector<FetchedPartition*> readable;
  // The bytes of the partitions that were read before in this call.
  int64_t estimate = 0;
  bool unknown = false;
  for (FetchedPartition* const fetched : examined_) {
    fetched->status = Examine(image, *fetched);
    if (!fetched->status.ok() || fetched->preferred_replica != kNoBroker) {
      ending_ = true;
    } else if (fetched->offset < fetched->positions.EndFor(isolation_)) {
      readable.push_back(fetched);
      // Retention makes a log smaller.
      const int64_t bytes =
          fetched->positions.size_bytes -
          fetched->size_at_offset.value_or(fetched->positions.size_bytes);
      unknown |= bytes <= 0;
      estimate += std::max<int64_t>(bytes, 0);
    }
  }
  if (!ending_ && !unknown && estimate < bytes_min_) return Wait();
  Read(std::move(readable));
}

void FetchCall::Read(std::vector<FetchedPartition*> readable) {
  if (readable.size() > 1) {
    std::stable_sort(
        readable.begin(), readable.end(),
        [](const auto* a, const auto* b) { return a->turn < b->turn; });
  }
  std::vector<BatchRead> wanted;
  wanted.reserve(readable.size());
  for (const FetchedPartition* const each : readable)
    wanted.push_back({each->partition, each->source, each->offset,
                      each->bytes_max, each->cursor, isolation_,
                      call_->version() == kFetchOfKafkaGo});
  BatchReads reads(
      &call_->context(), std::move(wanted),
      std::min(bytes_max_, AllowanceOf(call_->context(), call_->caller(),
                                       access::QuotaKind::kConsumerBytes)
                               .available),
      state_->sends_files());
  if (reads.ReadCached()) return OnRead(readable, reads);
  reading_ = true;
  // A connection has only one fetch at a time, which limits the tasks.
  call_->reading_loop().PostAlways([self = shared_from_this(),
                                    readable = std::move(readable),
                                    reads = std::move(reads)]() mutable {
    reads.ReadFromDisk();
    env::EventLoop& loop = self->call_->loop();
    loop.RunOrPost([self = std::move(self), readable = std::move(readable),
                    reads = std::move(reads)]() mutable {
      self->reading_ = false;
      self->OnRead(readable, reads);
    });
  });
}

void FetchCall::OnRead(const std::vector<FetchedPartition*>& readable,
                       BatchReads& reads) {
  absl::flat_hash_map<const FetchedPartition*, BatchRead*> results;
  for (size_t i = 0; i < readable.size(); ++i) {
    FetchedPartition& fetched = *readable[i];
    BatchRead& read = reads.reads()[i];
    const Partition::Positions& positions = fetched.positions;
    fetched.status = read.status;
    fetched.postponed = reads.IsPostponed(i);
    // Waiting adds nothing to a read that a limit or a segment's end has ended.
    ending_ |= !read.status.ok() ||
               (reads.bytes() > 0 && read.next < positions.EndFor(isolation_));
    // The partition may have grown since it was examined.
    if (isolation_ == Isolation::kCommitted ||
        positions.stable_end == positions.high_watermark)
      fetched.positions.stable_end = std::max(
          positions.stable_end, read.size() > 0 ? read.next : Offset(0));
    fetched.positions.high_watermark =
        std::max(positions.high_watermark,
                 std::min(read.next, fetched.partition->high_watermark()));
    fetched.size_at_offset =
        read.next == positions.log_end
            ? std::make_optional(positions.size_bytes - read.size())
            : std::nullopt;
    if (read.size() > 0) results[&fetched] = &read;
  }
  if (ending_ || reads.bytes() >= bytes_min_ || state_->closed()) {
    call_->ChargeFetched(reads.bytes());
    return Respond(results);
  }
  Wait();
}

void FetchCall::Wait() {
  for (FetchedPartition* const fetched : examined_) state_->Watch(*fetched);
  state_->Rest();
  const std::shared_ptr<FetchCall> self = shared_from_this();
  if (state_->Await([self] { self->Run(); })) {
    immediate_rounds_ = 0;
  } else {
    call_->loop().After(++immediate_rounds_ > kImmediateRoundsMax
                            ? kFetchPause
                            : absl::ZeroDuration(),
                        [self] { self->Run(); });
  }
  if (timer_ != 0) return;
  ArmTimer(wait_, call_->context().table->image().rules().shared_from_this());
  call_->OnInterrupt([self] { self->End(); });
}

void FetchCall::ArmTimer(absl::Duration left,
                         std::shared_ptr<const access::Rules> rules) {
  const absl::Duration step = std::min(left, absl::Seconds(1));
  timer_ =
      call_->loop().After(step, [self = shared_from_this(), rest = left - step,
                                 rules = std::move(rules)] {
        if (rest <= absl::ZeroDuration() ||
            &self->call_->context().table->image().rules() != rules.get())
          return self->End();
        self->ArmTimer(rest, rules);
      });
}

void FetchCall::End() {
  ending_ = true;
  Run();
}

absl::Status FetchCall::CheckNotReplaced() const {
  // This saves the pass over all partitions while heartbeats are answered.
  if (call_->context().table->contacts().HeardControllerSince(
          call_->loop().clock().Monotonic() - absl::Seconds(1))) {
    return absl::OkStatus();
  }
  return state_->CheckNotReplaced();
}

void FetchCall::Respond(
    const absl::flat_hash_map<const FetchedPartition*, BatchRead*>& reads) {
  answered_ = true;
  if (timer_ != 0) {
    call_->loop().Cancel(timer_);
    state_->StopAwaiting();
  }
  if (state_->closed()) return call_->Skip();
  // One empty response tells a client that it has read everything here. Only a
  // closed connection makes it ask another broker for the leader.
  const absl::Status leads =
      reads.empty() ? CheckNotReplaced() : absl::OkStatus();
  if (state_->CountStale(!leads.ok()) > 1)
    return call_->Close(AsStd(leads.message()));
  if (state_->incremental()) {
    examined_ = state_->changed();
    std::sort(
        examined_.begin(), examined_.end(), [](const auto* a, const auto* b) {
          return std::pair(a->topic, a->index) < std::pair(b->topic, b->index);
        });
  }
  kafka::FetchResponse response{.session_id = state_->session_id()};
  std::vector<OutgoingRecords> records;
  const FetchedTopic* topic = nullptr;
  for (FetchedPartition* const fetched :
       state_->incremental() ? examined_ : state_->requested()) {
    kafka::FetchResponse::Partition result{
        .partition_index = fetched->index,
        .high_watermark = -1,
        .aborted_transactions = std::nullopt};
    if (!fetched->status.ok()) Refuse(*fetched, result, response);
    const auto read = fetched->changed ? reads.find(fetched) : reads.end();
    const Partition::Positions& now = fetched->positions;
    const std::array positions = {now.high_watermark, now.stable_end,
                                  now.log_start};
    const bool news = std::exchange(fetched->reported, positions) != positions;
    if (result.error_code != kafka::Error::kNone) {
      fetched->reported.fill(kNoOffset);
    } else {
      result.high_watermark = now.high_watermark.value();
      result.last_stable_offset = now.stable_end.value();
      result.log_start_offset = now.log_start.value();
      result.preferred_read_replica = fetched->preferred_replica == kNoBroker
                                          ? -1
                                          : fetched->preferred_replica.value();
      if (isolation_ == Isolation::kCommitted)
        result.aborted_transactions.emplace();
      if (read != reads.end()) {
        BatchRead& batches = *read->second;
        for (const log::AbortedTransaction& aborted : batches.aborted) {
          if (isolation_ == Isolation::kCommitted)
            result.aborted_transactions->push_back(
                {aborted.producer.value(), aborted.first.value()});
        }
        result.records = {batches.few_bytes,
                          static_cast<size_t>(batches.records.size)};
        if (batches.records.size > 0)
          records.push_back(std::move(batches.records));
        fetched->cursor = batches.cursor;
        fetched->turn = state_->NextTurn();
      } else if (fetched->preferred_replica == kNoBroker) {
        if (fetched->changed && fetched->status.ok() &&
            fetched->offset >= now.EndFor(isolation_))
          state_->Watch(*fetched);
        if (state_->incremental() && !news) continue;
      }
    }
    if (std::exchange(topic, fetched->topic) != fetched->topic)
      response.responses.push_back({fetched->topic->name, fetched->topic->id});
    response.responses.back().partitions.push_back(std::move(result));
  }
  state_->Rest();
  call_->Reply(response, &records);
}

void FetchCall::Refuse(FetchedPartition& fetched,
                       kafka::FetchResponse::Partition& result,
                       kafka::FetchResponse& response) const {
  // Only the leader may make a consumer reset its position.
  const bool ask_leader =
      fetched.source == ReadFrom::kAnyReplica &&
      CodeOf(fetched.status) == ErrorCode::kOffsetOutOfRange;
  result.error_code =
      ask_leader
          ? call_->Count(kafka::Error::kNotLeaderOrFollower)
          : call_->ErrorOf(fetched.status, call_->version() >= kFetchByTopicId);
  if (result.error_code == kafka::Error::kCorruptMessage)
    call_->Log(fetched.status);
  const image::ClusterImage image = call_->context().table->image();
  const image::TopicState* const topic =
      KnownTopicOf(image, fetched.topic->name, fetched.topic->id);
  // Earlier versions cannot have the address of the leader.
  if (call_->version() >= 16)
    result.current_leader =
        RedirectionOf(*call_, result.error_code, fetched.status, image, topic,
                      fetched.index, response.node_endpoints);
  // A repair replaces the object without a change of the metadata.
  FetchState::Unwatch(fetched);
  fetched.partition = nullptr;
}

}  // namespace

void ServeFetch(const KafkaCallPtr& call, const kafka::FetchRequest& request) {
  const kafka::Error error =
      call->fetch_state().Begin(request, call->version() >= kFetchByTopicId);
  if (error != kafka::Error::kNone)
    return call->Reply(kafka::FetchResponse{.error_code = call->Count(error)});
  std::make_shared<FetchCall>(call, request)->Run();
}

}  // namespace barnabas::broker
