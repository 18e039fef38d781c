#include "broker/service/local_poll.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/requests/listener_addresses.h"
#include "broker/requests/partition_reader.h"
#include "broker/requests/read_wait.h"
#include "broker/requests/topic_lookup.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kDownloadPatience = absl::Seconds(2);

// A partition of the request. `reader` is empty if it failed.
struct Place {
  int32_t partition = 0;
  absl::Status error;
  std::optional<PartitionReader> reader;
  // It is set if the lookup of the position, or the last read, is pending.
  SharedDownload download;
};

class PartitionPoll : public std::enable_shared_from_this<PartitionPoll> {
 public:
  PartitionPoll(const ServiceContext* context, access::Caller caller,
                env::EventLoop* loop, v1::PollRequest request,
                ResultCallback<v1::PollResponse> done)
      : context_(context),
        caller_(std::move(caller)),
        loop_(loop),
        request_(std::move(request)),
        done_(std::move(done)) {}

  // `waited` is the time that it has waited for its quota.
  void Start(absl::Duration waited = absl::ZeroDuration()) {
    if (done_ == nullptr) return;
    const image::ClusterImage image = context_->table->image();
    const auto topic =
        FindTopic(caller_, v1::OPERATION_READ, image, request_.topic());
    if (!topic.ok()) return Answer(topic.status());
    if (!request_.positions_only()) {
      const absl::StatusOr<absl::Duration> debt =
          TryCharge(*context_, caller_, access::QuotaKind::kConsumerBytes, 0,
                    std::max(kQuotaPatience - waited, absl::ZeroDuration()));
      if (!debt.ok()) return Answer(debt.status());
      if (*debt > absl::ZeroDuration()) {
        const absl::Duration pause = ReadPauseFor(*debt);
        timer_ =
            loop_->After(pause, [self = shared_from_this(),
                                 sum = waited + pause] { self->Start(sum); });
        return;
      }
    }
    topic_ = (*topic)->name;
    for (const v1::PollPartition& asked : request_.partitions())
      OpenPlace(image, **topic, asked);
    if (const SharedDownload lookup = FirstDownload()) {
      const absl::Duration now = loop_->clock().Monotonic();
      lookups_until_ = std::min(lookups_until_, now + kDownloadTimeout);
      if (now < lookups_until_) {
        places_.clear();
        return AwaitDownload(
            loop_, lookup, lookups_until_ - now,
            [self = shared_from_this(), waited] { self->Start(waited); });
      }
    }
    if (ReadAll()) return Answer(absl::OkStatus());
    // Callers take an empty response for the end of the partitions.
    const absl::Duration wait =
        FirstDownload() != nullptr
            ? std::max(WaitOf(request_), kDownloadPatience)
            : WaitOf(request_);
    if (wait == absl::ZeroDuration()) return Answer(absl::OkStatus());
    timer_ = loop_->After(
        wait, [self = shared_from_this()] { self->Again(/*may_wait=*/false); });
    AwaitRecords();
  }

  void Answer(const absl::Status& status) {
    if (done_ == nullptr) return;
    if (wait_ != nullptr) wait_->Cancel();
    loop_->Cancel(timer_);
    // Some readers may contain batches that did not fit in the response.
    places_.clear();
    const auto done = std::exchange(done_, nullptr);
    if (!status.ok()) return done(status);
    done(std::move(response_));
  }

 private:
  SharedDownload FirstDownload() const {
    for (const Place& place : places_) {
      if (place.download != nullptr) return place.download;
    }
    return nullptr;
  }

  // Waits for new records, and for the downloads of all pending reads.
  void AwaitRecords() {
    std::vector<ReadWait::Place> places;
    places.reserve(places_.size());
    for (const Place& place : places_)
      places.emplace_back(place.reader->partition(), place.reader->next());
    wait_ = ReadWait::Begin(
        loop_, std::move(places),
        [self = shared_from_this()] { self->Again(/*may_wait=*/true); },
        IsolationOf(request_.isolation()));
  }

  void Again(bool may_wait) {
    if (done_ == nullptr) return;
    response_.clear_partitions();
    if (ReadAll()) return Answer(absl::OkStatus());
    // A read may need the manifest first, and then a block.
    if (may_wait && FirstDownload() != nullptr) return AwaitRecords();
    for (int i = 0; i < response_.partitions_size(); ++i) {
      const Place& place = places_[i];
      const absl::Status why = place.download != nullptr
                                   ? Downloading()
                                   : place.reader->CheckMayGrow();
      if (!why.ok())
        *response_.mutable_partitions(i)->mutable_error() =
            ToProto(ForCaller(*context_, why));
    }
    Answer(absl::OkStatus());
  }

  void OpenPlace(const image::ClusterImage& image,
                 const image::TopicState& topic,
                 const v1::PollPartition& asked) {
    Place& place = places_.emplace_back();
    place.partition = asked.partition();
    const auto found =
        FindPartition(*context_->table, image, topic, asked.partition());
    if (!found.ok()) {
      place.error = found.status();
      return;
    }
    const ReadStatusOr<Offset> offset =
        ResolvePosition(**found, asked.begin(), asked.begin(),
                        ReadFrom::kLeader, IsolationOf(request_.isolation()));
    if (!offset.ok()) {
      place.error = context_->fallback->ForReader(
          *found, offset.WithoutWaiting().status());
      place.download = offset.download();
      return;
    }
    place.reader.emplace(*found, offset.value(), std::nullopt,
                         ReadFrom::kLeader, IsolationOf(request_.isolation()));
  }

  // Fills the response. Returns true if there are records or errors.
  bool ReadAll() {
    bytes_left_ = std::min(
        RecordBytesOf(request_, places_.size(), topic_.size()),
        AllowanceOf(*context_, caller_, access::QuotaKind::kConsumerBytes)
            .available);
    records_left_ = request_.records_max();
    read_bytes_ = 0;
    bool something = false;
    for (size_t i = 0; i < places_.size(); ++i) {
      Place& place = places_[i];
      v1::FetchedPartition* part = response_.add_partitions();
      part->set_topic(topic_);
      part->set_partition(place.partition);
      const Offset from =
          place.reader.has_value() ? place.reader->next() : Offset(0);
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
      // It may have passed markers and aborted records.
      something |= !place.error.ok() || place.reader->next() != from;
    }
    // Then the rest for partitions with more records.
    for (size_t i = 0; places_.size() > 1 && i < places_.size(); ++i) {
      v1::FetchedPartition* part =
          response_.mutable_partitions(static_cast<int>(i));
      if (!places_[i].error.ok() ||
          part->next_offset() >= part->high_watermark()) {
        continue;
      }
      // The next poll returns the error again.
      ReadOne(&places_[i], bytes_left_, part).IgnoreError();
    }
    Charge(*context_, caller_, access::QuotaKind::kConsumerBytes, read_bytes_);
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
    if (request_.positions_only()) room = {.oversize = false};
    context_->metrics->fetch_requests()->Increment();
    ASSIGN_OR_RETURN(const ReadResult read,
                     FillAnswer(request_.lane(), room, context_->buffers,
                                &*place->reader, part));
    place->download = read.download;
    if (!read.encoded.empty()) part->mutable_encoded()->append(read.encoded);
    if (part->has_structured() && part->structured().records().empty()) {
      part->clear_payload();
    }
    bytes_left_ -= read.bytes;
    records_left_ -= read.records;
    read_bytes_ += read.bytes;
    return absl::OkStatus();
  }

  const ServiceContext* const context_;
  const access::Caller caller_;
  env::EventLoop* const loop_;
  const v1::PollRequest request_;
  // Null after the answer.
  ResultCallback<v1::PollResponse> done_;

  v1::PollResponse response_;
  std::string topic_;
  std::vector<Place> places_;
  std::shared_ptr<ReadWait> wait_;
  env::TimerId timer_ = 0;
  absl::Duration lookups_until_ = absl::InfiniteDuration();
  int64_t bytes_left_ = 0;
  int64_t records_left_ = 0;
  int64_t read_bytes_ = 0;
};

}  // namespace

LocalPoll MakeLocalPoll(const ServiceContext* context, access::Caller caller) {
  env::EventLoop* const loop = context->reading->At(context->streams->NewId());
  return [context, loop, caller = std::move(caller)](
             v1::PollRequest request,
             ResultCallback<v1::PollResponse> done) -> CancelCall {
    const auto poll = std::make_shared<PartitionPoll>(
        context, caller, loop, std::move(request), std::move(done));
    loop->PostAlways([poll] { poll->Start(); });
    return [loop, weak = std::weak_ptr(poll)] {
      if (const auto running = weak.lock()) {
        loop->PostAlways([running] {
          running->Answer(absl::CancelledError("the poll has ended"));
        });
      }
    };
  };
}

}  // namespace barnabas::broker
