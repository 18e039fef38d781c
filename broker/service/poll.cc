#include "broker/service/poll.h"

#include <grpcpp/server_context.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/access/listener_addresses.h"
#include "broker/access/partition_reader.h"
#include "broker/access/read_wait.h"
#include "broker/access/topic_lookup.h"
#include "broker/routing/group_router.h"
#include "broker/service/grpc_call.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kWaitMax = kMinuteMs;
constexpr int64_t kBytesDefault = kMiB;
constexpr int64_t kBytesMin = kKiB;
// The most bytes that the fields of a partition need besides topic and records.
constexpr int64_t kFieldBytes = 64;

// A partition of the request. `reader` is empty if it failed.
struct Place {
  int32_t partition = 0;
  absl::Status error;
  std::optional<PartitionReader> reader;
};

class PollCall : public grpc::ServerUnaryReactor,
                 public DrainableStream,
                 public std::enable_shared_from_this<PollCall> {
 public:
  PollCall(const ServiceContext* context, grpc::CallbackServerContext* call,
           const v1::PollRequest* request, v1::PollResponse* response)
      : context_(context),
        caller_(CallerOf(*context, *call)),
        held_(context->held->Open(call->peer())),
        loop_(context->reading->At(context->streams->NewId())),
        request_(*request),
        response_(response) {}

  // `deadline` limits the time for reading committed offsets.
  void Begin(absl::Duration deadline) {
    self_ = shared_from_this();
    context_->streams->Add(self_);
    loop_->PostAlways([self = shared_from_this(), deadline] {
      if (self->request_.group().empty()) return self->Start();
      self->ReadCommitted(deadline);
    });
  }

  void GoAway() override {
    loop_->PostAlways([self = shared_from_this()] {
      self->Answer(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                             "poll another broker"));
    });
  }
  void OnCancel() override {
    loop_->PostAlways([self = shared_from_this()] {
      self->Answer(absl::CancelledError("the client has disconnected"));
    });
  }
  void OnDone() override {
    context_->streams->Remove(this);
    const std::shared_ptr<PollCall> self = std::move(self_);
  }

 private:
  void ReadCommitted(absl::Duration deadline) {
    const image::ClusterImage image = context_->table->image();
    const auto topic = FindTopic(caller_, image, request_.topic());
    if (!topic.ok()) return Answer(topic.status());
    v1::GetOffsetsRequest read;
    read.set_group(request_.group());
    read.add_topics()->set_topic((*topic)->name);
    context_->groups->Call<v1::GetOffsetsResponse>(
        caller_, read, deadline, [self = shared_from_this()](auto committed) {
          self->loop_->PostAlways([self, committed = std::move(committed)] {
            if (!committed.ok()) return self->Answer(committed.status());
            for (const v1::GroupOffset& offset : committed->offsets()) {
              self->committed_[offset.partition()].set_offset(offset.offset());
            }
            self->Start();
          });
        });
  }

  void Start() {
    // A stopping broker has already sent the response.
    if (answered_) return;
    const absl::Status opened = OpenPlaces();
    if (!opened.ok()) return Answer(opened);
    if (ReadAll() || request_.wait_ms() <= 0) return Answer(absl::OkStatus());
    const int64_t wait_ms = std::min(request_.wait_ms(), kWaitMax);
    std::vector<ReadWait::Place> places;
    for (const Place& place : places_) {
      if (!place.reader.has_value()) continue;
      places.emplace_back(place.reader->partition(), place.reader->next());
    }
    wait_ = ReadWait::Begin(loop_, std::move(places),
                            [self = shared_from_this()] { self->Again(); });
    timer_ = loop_->After(absl::Milliseconds(wait_ms),
                          [self = shared_from_this()] { self->Again(); });
  }

  void Again() {
    if (answered_) return;
    response_->clear_partitions();
    ReadAll();
    Answer(absl::OkStatus());
  }

  absl::Status OpenPlaces() {
    const image::ClusterImage image = context_->table->image();
    ASSIGN_OR_RETURN(const image::TopicState* topic,
                     FindTopic(caller_, image, request_.topic()));
    if (request_.partitions_size() > kBatchesPerFrameMax) {
      return MakeError(ErrorCode::kLimitExceeded, "too many partitions",
                       "poll fewer partitions at once");
    }
    if (!request_.partitions().empty()) {
      for (const v1::PollPartition& asked : request_.partitions()) {
        OpenPlace(image, *topic, asked.partition(), asked.begin());
      }
      return absl::OkStatus();
    }
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      OpenPlace(image, *topic, static_cast<int32_t>(i), {});
    }
    return absl::OkStatus();
  }

  void OpenPlace(const image::ClusterImage& image,
                 const image::TopicState& topic, int32_t partition,
                 const v1::Position& from) {
    Place& place = places_.emplace_back();
    place.partition = partition;
    topic_ = topic.name;
    const auto found = FindPartition(*context_->table, image, topic, partition);
    if (!found.ok()) {
      place.error = found.status();
      return;
    }
    const auto committed = committed_.find(partition);
    const absl::StatusOr<Offset> offset = ResolvePosition(
        **found, from,
        committed == committed_.end() ? request_.begin() : committed->second);
    if (!offset.ok()) {
      place.error = context_->fallback->ForReader(*found, offset.status());
      return;
    }
    place.reader.emplace(*found, *offset, std::nullopt);
  }

  // Fills the response. Returns true if there are records or errors.
  bool ReadAll() {
    const int64_t wanted =
        request_.bytes_max() <= 0
            ? kBytesDefault
            : std::clamp(request_.bytes_max(), kBytesMin, kBatchBytesMax);
    // The limit applies to the whole response, so other fields count as well.
    // Records get at least half of it.
    const int64_t fields = static_cast<int64_t>(places_.size()) *
                           (kFieldBytes + static_cast<int64_t>(topic_.size()));
    bytes_left_ = std::max(wanted - fields, wanted / 2);
    records_left_ = request_.records_max();
    read_bytes_ = 0;
    bool something = false;
    for (size_t i = 0; i < places_.size(); ++i) {
      Place& place = places_[i];
      v1::FetchedPartition* part = response_->add_partitions();
      part->set_topic(topic_);
      part->set_partition(place.partition);
      // First an equal share for each partition, so that one partition cannot
      // exclude the others.
      if (place.error.ok()) {
        const int64_t share =
            bytes_left_ / static_cast<int64_t>(places_.size() - i);
        place.error = context_->fallback->ForReader(
            place.reader->partition(), ReadOne(&place, share, part));
      }
      if (!place.error.ok())
        *part->mutable_error() = ToProto(ForCaller(*context_, place.error));
      something |= !place.error.ok();
    }
    // Then the rest for partitions with more records.
    for (size_t i = 0; places_.size() > 1 && i < places_.size(); ++i) {
      v1::FetchedPartition* part =
          response_->mutable_partitions(static_cast<int>(i));
      if (!places_[i].error.ok() ||
          part->next_offset() >= part->high_watermark()) {
        continue;
      }
      // The next poll returns the error again.
      ReadOne(&places_[i], bytes_left_, part).IgnoreError();
    }
    return something || read_bytes_ > 0;
  }

  // Adds at most about `bytes_max` of records to `part`.
  absl::Status ReadOne(Place* place, int64_t bytes_max,
                       v1::FetchedPartition* part) {
    AnswerRoom room = {.bytes = bytes_max, .oversize = read_bytes_ == 0};
    if (request_.records_max() > 0) {
      room.records = records_left_;
      if (records_left_ <= 0) room = {.oversize = false};
    }
    context_->metrics->fetch_requests()->Increment();
    ASSIGN_OR_RETURN(const ReadResult read,
                     FillAnswer(request_.lane(), room, context_->buffers,
                                &*place->reader, part));
    if (!read.encoded.empty()) part->mutable_encoded()->append(read.encoded);
    if (part->has_structured() && part->structured().records().empty()) {
      part->clear_payload();
    }
    bytes_left_ -= read.bytes;
    records_left_ -= read.records;
    read_bytes_ += read.bytes;
    return absl::OkStatus();
  }

  void Answer(const absl::Status& status) {
    if (std::exchange(answered_, true)) return;
    // The response and its encoded form.
    held_->Add(2 * read_bytes_);
    if (wait_ != nullptr) wait_->Cancel();
    loop_->Cancel(timer_);
    // Some readers may contain batches that did not fit in the response.
    places_.clear();
    Finish(rpc::ToGrpc(ForCaller(*context_, status)));
  }

  const ServiceContext* const context_;
  const access::Caller caller_;
  const std::unique_ptr<rpc::PeerMemoryUsage::Share> held_;
  env::EventLoop* const loop_;
  const v1::PollRequest request_;
  v1::PollResponse* const response_;

  std::shared_ptr<PollCall> self_;
  std::string topic_;
  // The offsets of the group, by partition.
  std::map<int32_t, v1::Position> committed_;
  std::vector<Place> places_;
  std::shared_ptr<ReadWait> wait_;
  env::TimerId timer_ = 0;
  int64_t bytes_left_ = 0;
  int64_t records_left_ = 0;
  int64_t read_bytes_ = 0;
  bool answered_ = false;
};

}  // namespace

grpc::ServerUnaryReactor* StartPoll(const ServiceContext* context,
                                    grpc::CallbackServerContext* call,
                                    const v1::PollRequest* request,
                                    v1::PollResponse* response) {
  auto poll = std::make_shared<PollCall>(context, call, request, response);
  poll->Begin(context->groups->DeadlineAfter(TimeLeft(*call)));
  return poll.get();
}

}  // namespace barnabas::broker
