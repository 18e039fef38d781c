#include "broker/service/tail.h"

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/partition_reader.h"
#include "broker/requests/read_wait.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/relayed_tail.h"
#include "broker/routing/tail_positions.h"
#include "broker/service/grpc_call.h"
#include "broker/service/local_poll.h"
#include "client/rpc/status_bridge.h"
#include "metadata/view/topic_access.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {
namespace {

// Size of the records in one message. A larger record gets its own message.
constexpr int64_t kBytesPerMessage = 256 * kKiB;
constexpr char kResumeHint[] =
    "call another broker with the last `next_offset` of each partition in "
    "`positions`";

// Removes the structured records after the first `most`, and returns the number
// of the others. Encoded batches count their offsets.
int64_t CountUpTo(int64_t most, v1::FetchedPartition* part) {
  if (part->has_encoded()) {
    const auto header = record::BatchHeader::Parse(part->encoded());
    return header.has_value()
               ? part->next_offset() - header->base_offset.value()
               : 0;
  }
  if (part->structured().records_size() > most) {
    auto* records = part->mutable_structured()->mutable_records();
    const auto kept = static_cast<int>(most);
    part->set_next_offset((*records)[kept].offset());
    records->DeleteSubrange(kept, records->size() - kept);
  }
  return part->structured().records_size();
}

class TailCall : public grpc::ServerWriteReactor<v1::TailResponse>,
                 public DrainableStream,
                 public std::enable_shared_from_this<TailCall> {
 public:
  TailCall(const ServiceContext* context,
           const grpc::CallbackServerContext* call,
           const v1::TailRequest& request)
      : context_(context),
        caller_(rpc::CallerOf(*call)),
        held_(context->held->Open(call->peer())),
        loop_(context->reading->At(context->streams->NewId())),
        request_(request),
        relays_(
            IsRelayed(request.routing(), request.lane() == v1::LANE_ENCODED)),
        local_(MakeLocalPoll(context, caller_)) {}

  void Begin() {
    self_ = shared_from_this();
    SetCaller(caller_);
    context_->streams->Add(self_);
    loop_->PostAlways([self = shared_from_this()] { self->Start(); });
  }

  void OnWriteDone(bool ok) override {
    loop_->PostAlways([self = shared_from_this(), ok] {
      self->writing_ = false;
      if (!ok) self->ending_.over = true;
      self->ContinueReading();
    });
  }
  void GoAway() override {
    Stop(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                   kResumeHint));
  }
  void OnRulesChanged() override {
    const absl::Status allowed =
        view::CheckTopic(context_->table->image(), caller_, v1::OPERATION_READ,
                         request_.topic());
    if (!allowed.ok()) Stop(allowed);
  }

  void OnExpired(const absl::Status& why) override { Stop(why); }

  void OnCancel() override {
    Stop(absl::CancelledError("the client has disconnected"));
  }
  void OnDone() override {
    context_->streams->Remove(this);
    const std::shared_ptr<TailCall> self = std::move(self_);
  }

 private:
  // The progress of ending the call.
  struct Ending {
    bool over = false;
    bool finished = false;
    absl::Status status;
  };

  void Stop(const absl::Status& why) {
    loop_->PostAlways([self = shared_from_this(), why] {
      if (!self->ending_.over) self->ending_.status = why;
      self->ending_.over = true;
      self->ContinueReading();
    });
  }

  void Start() {
    if (ending_.over) return;
    absl::StatusOr<TailPositions::Begins> begins = FindBegins();
    if (!begins.ok()) return Stop(begins.status());
    relayed_ = std::make_shared<RelayedTail>(RelayedTail::Deps{
        context_, caller_, loop_, local_, topic_, topic_id_, request_.lane(),
        [this] { ContinueReading(); }, request_.isolation()});
    LocalPoll poll = local_;
    if (relays_) {
      poll = [this](const v1::PollRequest& request, auto done) {
        return RoutePoll(context_, caller_, request, absl::InfiniteDuration(),
                         local_, std::move(done));
      };
    }
    positions_ = std::make_shared<TailPositions>(
        TailPositions::Deps{
            loop_, std::move(poll), relays_, topic_id_, request_.until(),
            [this](const auto& found) { Open(found); }, request_.isolation()},
        *std::move(begins));
    positions_->Start();
  }

  absl::StatusOr<TailPositions::Begins> FindBegins() {
    const image::ClusterImage image = context_->table->image();
    ASSIGN_OR_RETURN(
        const image::TopicState* topic,
        FindTopic(caller_, v1::OPERATION_READ, image, request_.topic()));
    topic_ = topic->name;
    topic_id_ = topic->id;
    ASSIGN_OR_RETURN(const std::vector<int32_t> named,
                     NamedPartitions(request_.partitions(), *topic));
    v1::Position begin = request_.begin();
    if (begin.at_case() == v1::Position::AT_NOT_SET) begin.set_end(true);
    TailPositions::Begins begins;
    for (const int32_t partition : named) begins[partition] = begin;
    for (const v1::PollPartition& own : request_.positions()) {
      const auto found = begins.find(own.partition());
      if (found == begins.end()) {
        return MakeError(
            ErrorCode::kInvalidRequest,
            absl::StrCat("`positions` names partition ", own.partition(),
                         ", which is not among the partitions to read"),
            "remove it, or add it to `partitions`");
      }
      if (own.begin().at_case() != v1::Position::AT_NOT_SET)
        found->second = own.begin();
    }
    return begins;
  }

  void Open(const TailPositions::Found& found) {
    const bool is_first = timer_ == 0;
    for (const auto& [partition, range] : found) {
      if (!range.ok()) {
        if (is_first) return Stop(range.status());
        relayed_->AddError(partition, 0, range.status());
        continue;
      }
      stops_[partition] = range->until;
      std::shared_ptr<Partition> replica =
          context_->table->Find({topic_id_, PartitionIndex(partition)});
      if (is_first && replica != nullptr) {
        // On a follower, its first read passes it to `relayed_`.
        std::optional<Offset> until;
        if (range->until.has_value()) until = Offset(*range->until);
        readers_.emplace_back(std::move(replica), Offset(range->begin), until,
                              ReadFrom::kLeader,
                              IsolationOf(request_.isolation()));
      } else if (relays_) {
        relayed_->Add(partition, range->begin, range->until);
      } else {
        return Stop(MakeError(ErrorCode::kNotLeader,
                              absl::StrCat("partition ", partition, " of ",
                                           topic_, " has left this broker"),
                              "call its next leader"));
      }
    }
    if (is_first) {
      StartSendInitialMetadata();
      ArmHeartbeat();
    }
    ContinueReading();
  }

  // Writes the next message, waits for records, or ends the call.
  void ContinueReading() {
    if (relayed_ != nullptr) {
      const int64_t bytes = relayed_->waiting_bytes();
      held_->Add(bytes - std::exchange(held_bytes_, bytes));
    }
    if (ending_.finished || writing_) return;
    // The call may be done, and released, before this function returns.
    const std::shared_ptr<TailCall> self = shared_from_this();
    if (!ending_.over) Fill();
    if (response_.frame_case() != v1::TailResponse::FRAME_NOT_SET) {
      writing_ = true;
      outgoing_.Clear();
      std::swap(outgoing_, response_);
      StartWrite(&outgoing_);
      return;
    }
    if (!ending_.over) return;
    ending_.finished = true;
    if (waiting_ != nullptr) waiting_->Cancel();
    if (relayed_ != nullptr) relayed_->Stop();
    if (positions_ != nullptr) positions_->Stop();
    loop_->Cancel(timer_);
    Finish(rpc::ToGrpc(ForCaller(*context_, ending_.status)));
  }

  // Creates the next message in response_, if there is one. The partitions of
  // this broker and the others take turns.
  void Fill() {
    if (std::exchange(beat_, false)) {
      response_.mutable_heartbeat()->set_time_ms(context_->clock->WallMs());
      return;
    }
    relayed_first_ = !relayed_first_;
    if (relayed_first_ && TakeRelayed()) return;
    if (ReadHere() || TakeRelayed()) return;
    if (HasEnough() ||
        (readers_.empty() && relayed_->IsDone() && positions_->IsDone())) {
      ending_.over = true;
    } else if (waiting_ == nullptr && !throttled_ && !readers_.empty()) {
      Await();
    }
  }

  bool HasEnough() const {
    return request_.records_max() > 0 && sent_ >= request_.records_max();
  }

  // Both return whether they have created a message.
  bool TakeRelayed() {
    if (HasEnough()) return false;
    std::optional<v1::TailResponse> message = relayed_->Next();
    if (!message.has_value()) return false;
    response_ = *std::move(message);
    if (request_.records_max() > 0 && response_.has_records())
      sent_ += CountUpTo(request_.records_max() - sent_,
                         response_.mutable_records());
    return true;
  }

  bool ReadHere() {
    if (waiting_ != nullptr || throttled_ || readers_.empty()) return false;
    const Allowance quota =
        AllowanceOf(*context_, caller_, access::QuotaKind::kConsumerBytes);
    if (quota.wait > absl::ZeroDuration()) {
      throttled_ = true;
      loop_->After(ReadPauseFor(quota.wait), [self = shared_from_this()] {
        self->throttled_ = false;
        self->ContinueReading();
      });
      return false;
    }
    for (size_t left = readers_.size(); left > 0; --left) {
      PartitionReader reader = std::move(readers_.front());
      readers_.pop_front();
      if (reader.AtEnd()) {
        v1::PartitionEnd* end = response_.mutable_end();
        end->set_partition(reader.partition()->key().partition.value());
        end->set_next_offset(reader.next().value());
        return true;
      }
      const absl::Status read = context_->fallback->ForReader(
          reader.partition(), ReadOne(&reader, quota.available));
      const int32_t partition = reader.partition()->key().partition.value();
      if (relays_ && IsLeaderChange(read)) {
        relayed_->Add(partition, reader.next().value(), stops_.at(partition));
        continue;
      }
      if (!read.ok()) {
        response_.mutable_records()->set_topic(topic_);
        response_.mutable_records()->set_partition(partition);
        response_.mutable_records()->set_next_offset(reader.next().value());
        *response_.mutable_records()->mutable_error() =
            ToProto(ForCaller(*context_, read));
        return true;
      }
      // Continue with a reader that has batches in memory until none are left,
      // so that a call keeps those of one partition at most.
      if (reader.HoldsBatches()) {
        readers_.push_front(std::move(reader));
      } else {
        readers_.push_back(std::move(reader));
      }
      if (response_.has_records()) return true;
    }
    return false;
  }

  absl::Status ReadOne(PartitionReader* reader, int64_t bytes_max) {
    AnswerRoom room = {.bytes = std::min(kBytesPerMessage, bytes_max)};
    if (request_.records_max() > 0) {
      room.records = request_.records_max() - sent_;
      if (room.records <= 0) return absl::OkStatus();
    }
    context_->metrics->fetch_requests()->Increment();
    const Offset from = reader->next();
    v1::FetchedPartition part;
    ASSIGN_OR_RETURN(
        const ReadResult read,
        FillAnswer(request_.lane(), room, context_->buffers, reader, &part));
    if (reader->next() == from) return absl::OkStatus();
    if (!read.encoded.empty()) {
      part.set_encoded(read.encoded.data(), read.encoded.size());
    }
    sent_ += read.records;
    Charge(*context_, caller_, access::QuotaKind::kConsumerBytes, read.bytes);
    part.set_topic(topic_);
    part.set_partition(reader->partition()->key().partition.value());
    *response_.mutable_records() = std::move(part);
    return absl::OkStatus();
  }

  void Await() {
    std::vector<ReadWait::Place> places;
    for (const PartitionReader& reader : readers_) {
      places.emplace_back(reader.partition(), reader.next());
    }
    waiting_ = ReadWait::Begin(
        loop_, std::move(places),
        [self = shared_from_this()] {
          self->waiting_.reset();
          self->ContinueReading();
        },
        IsolationOf(request_.isolation()));
  }

  // A broker that is cut off cannot relay to the next leader either.
  absl::Status CheckReadersMayGrow() const {
    RETURN_IF_ERROR(relayed_->CheckMayGrow());
    if (waiting_ == nullptr) return absl::OkStatus();
    for (const PartitionReader& reader : readers_)
      RETURN_IF_ERROR(reader.CheckMayGrow());
    return absl::OkStatus();
  }

  void ArmHeartbeat() {
    timer_ = loop_->After(kHeartbeat, [weak = weak_from_this()] {
      const std::shared_ptr<TailCall> self = weak.lock();
      if (self == nullptr || self->ending_.finished) return;
      self->ArmHeartbeat();
      if (self->writing_) return;
      if (const absl::Status cut = self->CheckReadersMayGrow(); !cut.ok())
        return self->Stop(WithHint(cut, kResumeHint));
      self->beat_ = true;
      self->ContinueReading();
    });
  }

  const ServiceContext* const context_;
  const access::Caller caller_;
  const std::unique_ptr<rpc::PeerMemoryUsage::Share> held_;
  env::EventLoop* const loop_;
  const v1::TailRequest request_;
  const bool relays_;
  const LocalPoll local_;

  std::shared_ptr<TailCall> self_;
  std::string topic_;
  TopicId topic_id_;
  // Like `relayed_`, it is stopped before the call is finished.
  std::shared_ptr<TailPositions> positions_;
  std::map<int32_t, std::optional<int64_t>> stops_;
  // The partitions that this broker does not lead.
  std::shared_ptr<RelayedTail> relayed_;
  bool relayed_first_ = false;
  int64_t held_bytes_ = 0;
  // The first one is read next.
  std::deque<PartitionReader> readers_;
  std::shared_ptr<ReadWait> waiting_;
  env::TimerId timer_ = 0;
  // The message that is being created, and the one that is being written.
  v1::TailResponse response_;
  v1::TailResponse outgoing_;
  int64_t sent_ = 0;
  bool beat_ = false;
  bool throttled_ = false;
  bool writing_ = false;
  Ending ending_;
};

}  // namespace

grpc::ServerWriteReactor<v1::TailResponse>* StartTail(
    const ServiceContext* context, const grpc::CallbackServerContext* call,
    const v1::TailRequest* request) {
  auto tail = std::make_shared<TailCall>(context, call, *request);
  tail->Begin();
  return tail.get();
}

}  // namespace barnabas::broker
