#include "broker/service/tail.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/access/listener_addresses.h"
#include "broker/access/partition_reader.h"
#include "broker/access/read_wait.h"
#include "broker/access/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Size of the records in one message. A larger record gets its own message.
constexpr int64_t kBytesPerMessage = 256 * kKiB;

class TailCall : public grpc::ServerWriteReactor<v1::TailResponse>,
                 public DrainableStream,
                 public std::enable_shared_from_this<TailCall> {
 public:
  TailCall(const ServiceContext* context,
           const grpc::CallbackServerContext* call,
           const v1::TailRequest& request)
      : context_(context),
        caller_(CallerOf(*context, *call)),
        loop_(context->reading->At(context->streams->NewId())),
        request_(request) {}

  void Begin() {
    self_ = shared_from_this();
    context_->streams->Add(self_);
    StartSendInitialMetadata();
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
    Stop(MakeError(
        ErrorCode::kShuttingDown, "the broker is stopping",
        "call another broker, and begin after the last record received"));
  }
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
    const absl::Status opened = OpenReaders();
    if (!opened.ok() && !ending_.over) {
      ending_.status = opened;
      ending_.over = true;
    }
    ArmHeartbeat();
    ContinueReading();
  }

  absl::Status OpenReaders() {
    const image::ClusterImage image = context_->table->image();
    ASSIGN_OR_RETURN(const image::TopicState* topic,
                     FindTopic(caller_, image, request_.topic()));
    topic_ = topic->name;
    ASSIGN_OR_RETURN(std::vector<int32_t> partitions,
                     NamedPartitions(request_.partitions(), *topic));
    std::sort(partitions.begin(), partitions.end());
    partitions.erase(std::unique(partitions.begin(), partitions.end()),
                     partitions.end());
    v1::Position end;
    end.set_end(true);
    for (const int32_t partition : partitions) {
      ASSIGN_OR_RETURN(
          std::shared_ptr<Partition> found,
          FindPartition(*context_->table, image, *topic, partition));
      const absl::StatusOr<Offset> from =
          ResolvePosition(*found, request_.begin(), end);
      RETURN_IF_ERROR(context_->fallback->ForReader(found, from.status()));
      const absl::StatusOr<std::optional<Offset>> until =
          ResolveStop(*found, request_.until());
      RETURN_IF_ERROR(context_->fallback->ForReader(found, until.status()));
      readers_.emplace_back(std::move(found), *from, *until);
    }
    return absl::OkStatus();
  }

  // Writes the next message, waits for records, or ends the call.
  void ContinueReading() {
    if (ending_.finished || writing_) return;
    if (!ending_.over && (waiting_ == nullptr || beat_)) Fill();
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
    loop_->Cancel(timer_);
    Finish(rpc::ToGrpc(ForCaller(*context_, ending_.status)));
  }

  // Creates the next message in response_, if there are records.
  void Fill() {
    if (std::exchange(beat_, false)) {
      response_.mutable_heartbeat()->set_time_ms(context_->clock->WallMs());
      return;
    }
    for (size_t tried = 0; tried < readers_.size(); ++tried) {
      PartitionReader reader = std::move(readers_.front());
      readers_.pop_front();
      if (reader.AtEnd()) {
        v1::PartitionEnd* end = response_.mutable_end();
        end->set_partition(reader.partition()->key().partition.value());
        end->set_next_offset(reader.next().value());
        return;
      }
      const absl::Status read =
          context_->fallback->ForReader(reader.partition(), ReadOne(&reader));
      if (!read.ok()) {
        response_.mutable_records()->set_topic(topic_);
        response_.mutable_records()->set_partition(
            reader.partition()->key().partition.value());
        *response_.mutable_records()->mutable_error() =
            ToProto(ForCaller(*context_, read));
        return;
      }
      // Continue with a reader that has batches in memory until none are left,
      // so that a call keeps those of one partition at most.
      if (reader.HoldsBatches()) {
        readers_.push_front(std::move(reader));
      } else {
        readers_.push_back(std::move(reader));
      }
      if (response_.frame_case() != v1::TailResponse::FRAME_NOT_SET) return;
    }
    const bool enough =
        request_.records_max() > 0 && sent_ >= request_.records_max();
    if (readers_.empty() || enough) {
      ending_.over = true;
      return;
    }
    Await();
  }

  absl::Status ReadOne(PartitionReader* reader) {
    AnswerRoom room = {.bytes = kBytesPerMessage};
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
    waiting_ =
        ReadWait::Begin(loop_, std::move(places), [self = shared_from_this()] {
          self->waiting_.reset();
          self->ContinueReading();
        });
  }

  void ArmHeartbeat() {
    timer_ = loop_->After(kHeartbeat, [weak = weak_from_this()] {
      const std::shared_ptr<TailCall> self = weak.lock();
      if (self == nullptr || self->ending_.finished) return;
      self->ArmHeartbeat();
      if (self->writing_ || self->waiting_ == nullptr) return;
      self->beat_ = true;
      self->ContinueReading();
    });
  }

  const ServiceContext* const context_;
  const access::Caller caller_;
  env::EventLoop* const loop_;
  const v1::TailRequest request_;

  std::shared_ptr<TailCall> self_;
  std::string topic_;
  // The first one is read next.
  std::deque<PartitionReader> readers_;
  std::shared_ptr<ReadWait> waiting_;
  env::TimerId timer_ = 0;
  // The message that is being created, and the one that is being written.
  v1::TailResponse response_;
  v1::TailResponse outgoing_;
  int64_t sent_ = 0;
  bool beat_ = false;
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
