#include "broker/routing/routed_poll.h"

#include <algorithm>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/requests/listener_addresses.h"
#include "broker/requests/partition_reader.h"
#include "broker/requests/topic_lookup.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "storage/env/random.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {
namespace {

constexpr int64_t kPollBytesDefault = kMiB;
constexpr int64_t kPollBytesMin = kKiB;
// The most bytes that the fields of a partition need besides topic and records.
constexpr int64_t kPartitionFieldBytes = 64;
// How long records that were read wait for the answers of other leaders.
constexpr absl::Duration kSlowLeader = absl::Seconds(1);

bool HasRecords(const v1::FetchedPartition& part) {
  return !part.structured().records().empty() || !part.encoded().empty();
}

// One call to each leader, for the partitions of `request`.
class PollRound final
    : public TypedRoutedCall<v1::PollRequest, v1::PollResponse> {
 public:
  using Parts = std::vector<absl::StatusOr<v1::FetchedPartition>>;

  // The limits of `request` are those of the records alone. Leaders share them,
  // unless the round waits for records until `wait_until`.
  PollRound(const RoutingContext* context, const access::Caller& caller,
            const std::vector<Item>& items, absl::Duration deadline,
            LocalPoll local, v1::PollRequest request, size_t topic_name_bytes,
            std::optional<absl::Duration> wait_until,
            std::function<void(Parts)> done)
      : TypedRoutedCall(context, caller, items, deadline, std::move(local)),
        common_(std::move(request)),
        topic_name_bytes_(static_cast<int64_t>(topic_name_bytes)),
        wait_until_(wait_until),
        parts_(items.size()),
        done_(std::move(done)) {
    partitions_.Swap(common_.mutable_partitions());
  }

 private:
  v1::PollRequest RequestFor(const Indexes& items, absl::Duration) override {
    v1::PollRequest request = common_;
    for (const size_t index : items)
      *request.add_partitions() = partitions_[static_cast<int>(index)];
    const auto count = static_cast<int64_t>(items.size());
    const int64_t all = wait_until_.has_value() ? count : partitions_.size();
    const auto share = [&](int64_t limit) {
      return (limit * count + all - 1) / all;
    };
    request.set_bytes_max(share(common_.bytes_max()) +
                          count * (kPartitionFieldBytes + topic_name_bytes_));
    request.set_records_max(static_cast<int32_t>(share(common_.records_max())));
    if (wait_until_.has_value()) {
      request.set_wait_ms(absl::ToInt64Milliseconds(absl::Ceil(
          *wait_until_ - context().clock->Monotonic(), absl::Milliseconds(1))));
    }
    return request;
  }

  Outcome TakeResponse(const Indexes& items, v1::PollResponse& response,
                       bool) override {
    Outcome outcome;
    if (response.partitions_size() != std::ssize(items)) return outcome;
    for (v1::FetchedPartition& part : *response.mutable_partitions()) {
      const size_t index = items[outcome.results.size()];
      const absl::Status& error =
          outcome.results.emplace_back(FromProto(part.error()));
      if (wait_until_.has_value()) {
        // The leader ends its wait for all its partitions.
        if (error.ok() || !IsLeaderChange(error))
          outcome.end_within = absl::ZeroDuration();
      } else if (HasRecords(part)) {
        outcome.end_within = kSlowLeader;
      }
      parts_[index] = std::move(part);
    }
    return outcome;
  }

  void Finish(std::vector<absl::Status> results) override {
    for (size_t index = 0; index < results.size(); ++index) {
      if (!results[index].ok()) parts_[index] = results[index];
    }
    std::exchange(done_, nullptr)(std::move(parts_));
  }

  v1::PollRequest common_;
  google::protobuf::RepeatedPtrField<v1::PollPartition> partitions_;
  const int64_t topic_name_bytes_;
  const std::optional<absl::Duration> wait_until_;
  Parts parts_;
  // Released by Finish, because an abandoned attempt may outlast the broker.
  std::function<void(Parts)> done_;
};

// The rounds follow each other, so only Cancel needs the lock.
class RoutedPoll : public std::enable_shared_from_this<RoutedPoll> {
 public:
  RoutedPoll(const RoutingContext* context, access::Caller caller,
             const v1::PollRequest& request, const image::TopicState& topic,
             absl::Duration deadline, LocalPoll local,
             ResultCallback<v1::PollResponse> done)
      : context_(context),
        caller_(std::move(caller)),
        request_(request),
        topic_(topic.name),
        topic_id_(topic.id),
        deadline_(deadline),
        wait_until_(std::min(deadline, Now() + WaitOf(request))),
        local_(std::move(local)),
        done_(std::move(done)),
        bytes_left_(RecordBytesOf(request, request.partitions_size(),
                                  topic.name.size())),
        records_left_(request.records_max() > 0 ? request.records_max()
                                                : INT32_MAX) {
    for (const v1::PollPartition& asked : request.partitions()) {
      items_.push_back(ReadItem(topic, asked.partition()));
      v1::FetchedPartition* entry = response_.add_partitions();
      entry->set_topic(topic_);
      entry->set_partition(asked.partition());
    }
  }

  void Begin() {
    std::vector<int> all(items_.size());
    std::iota(all.begin(), all.end(), 0);
    // The first partitions may use up the limits, so each comes first at times.
    std::rotate(
        all.begin(),
        all.begin() + static_cast<ptrdiff_t>(env::RandomSeed() % all.size()),
        all.end());
    Run(Round::kFirst, std::move(all));
  }

  void Cancel() {
    absl::ReleasableMutexLock lock(&mutex_);
    cancelled_ = true;
    const std::shared_ptr<RoutedCall> round = round_.lock();
    lock.Release();
    if (round != nullptr)
      round->End(absl::CancelledError("the poll has ended"));
  }

 private:
  enum class Round { kFirst, kMore, kWait };

  void Run(Round kind, std::vector<int> entries) {
    v1::PollRequest request;
    request.mutable_topic()->set_id(topic_id_.ToString());
    if (!request_.positions_only()) request.set_lane(request_.lane());
    request.set_positions_only(request_.positions_only());
    request.set_isolation(request_.isolation());
    request.set_bytes_max(bytes_left_);
    if (request_.records_max() > 0)
      request.set_records_max(static_cast<int32_t>(records_left_));
    std::vector<RoutedCall::Item> items;
    for (const int entry : entries) {
      items.push_back(items_[entry]);
      v1::PollPartition* asked = request.add_partitions();
      *asked = request_.partitions(entry);
      if (kind != Round::kFirst) {
        asked->mutable_begin()->set_offset(
            response_.partitions(entry).next_offset());
      }
    }
    const absl::Duration from = kind == Round::kWait ? wait_until_ : Now();
    const auto round = std::make_shared<PollRound>(
        context_, caller_, items,
        std::min(deadline_,
                 from + (kind == Round::kFirst ? first_timeout_ : kSlowLeader)),
        local_, std::move(request), topic_.size(),
        kind == Round::kWait ? std::optional(wait_until_) : std::nullopt,
        [self = shared_from_this(), kind,
         entries = std::move(entries)](PollRound::Parts parts) {
          self->OnRound(kind, entries, std::move(parts));
        });
    absl::ReleasableMutexLock lock(&mutex_);
    round_ = round;
    const bool cancelled = cancelled_;
    lock.Release();
    if (cancelled) return Answer();
    round->Start();
  }

  void OnRound(Round kind, const std::vector<int>& entries,
               PollRound::Parts parts) {
    if (kind == Round::kFirst) AdaptTimeout(parts);
    bool failed = false;
    std::vector<int> more;
    for (size_t i = 0; i < entries.size(); ++i) {
      v1::FetchedPartition* entry = response_.mutable_partitions(entries[i]);
      if (parts[i].ok()) {
        Add(&*parts[i], entry);
        if (entry->next_offset() < entry->high_watermark())
          more.push_back(entries[i]);
      } else if (kind == Round::kFirst ||
                 (kind == Round::kWait &&
                  !IsRetriable(CodeOf(parts[i].status())))) {
        // The other errors of later rounds are left to the next poll.
        *entry->mutable_error() =
            ToProto(ForCaller(*context_, parts[i].status()));
        failed = true;
      }
    }
    if (kind == Round::kWait && bytes_ == 0) RefuseIfReplaced();
    if (kind != Round::kFirst || request_.positions_only()) return Answer();
    // Leaders stop a little below their share, so a small rest is normal.
    const bool has_room =
        records_left_ > 0 && bytes_left_ >= std::max(kPollBytesMin, bytes_ / 4);
    if (bytes_ > 0 && has_room && !more.empty())
      return Run(Round::kMore, std::move(more));
    if (bytes_ > 0 || failed || Now() >= wait_until_) return Answer();
    Run(Round::kWait, entries);
  }

  // If this broker is cut off, the next poll would find no other leader either.
  void RefuseIfReplaced() {
    for (v1::FetchedPartition& entry : *response_.mutable_partitions()) {
      const std::shared_ptr<Partition> here =
          context_->table->Find({topic_id_, PartitionIndex(entry.partition())});
      if (here == nullptr || entry.has_error()) continue;
      const absl::Status leads = here->CheckNotReplaced();
      if (!leads.ok()) *entry.mutable_error() = ToProto(leads);
    }
  }

  // Gives later polls more time if a leader has not answered the first round,
  // because it may have been sending a large batch on a slow link.
  void AdaptTimeout(const PollRound::Parts& parts) {
    const absl::Duration time = Now() - began_;
    if (time < first_timeout_) return context_->leaders->OnPollEnded(time);
    if (std::any_of(parts.begin(), parts.end(), [](const auto& part) {
          return CodeOf(part.status()) == ErrorCode::kLeaderNotAvailable;
        })) {
      context_->leaders->OnPollExpired(first_timeout_);
    }
  }

  // Adds the records of `part` that fit. The first one always does.
  void Add(v1::FetchedPartition* part, v1::FetchedPartition* entry) {
    entry->set_high_watermark(part->high_watermark());
    if (part->has_last_stable_offset())
      entry->set_last_stable_offset(part->last_stable_offset());
    entry->set_log_start(part->log_start());
    entry->set_leader_epoch(part->leader_epoch());
    const int64_t before = entry->next_offset();
    entry->set_next_offset(part->next_offset());
    if (request_.positions_only()) {
      // An earlier version of the leader returns a record nevertheless.
      if (!part->structured().records().empty())
        entry->set_next_offset(part->structured().records(0).offset());
      return;
    }
    if (!part->encoded().empty()) {
      const auto header = record::BatchHeader::Parse(part->encoded());
      const int64_t begin = std::max(
          before, header.has_value() ? header->base_offset.value() : 0);
      if (TryTake(std::ssize(part->encoded()), part->next_offset() - begin)) {
        entry->mutable_encoded()->append(part->encoded());
      } else {
        entry->set_next_offset(begin);
      }
      return;
    }
    if (!part->has_structured()) return;
    auto* records = part->mutable_structured()->mutable_records();
    int count = 0;
    while (count < records->size() &&
           TryTake(BytesAsSent((*records)[count]), 1)) {
      ++count;
    }
    if (count < records->size()) {
      entry->set_next_offset((*records)[count].offset());
      records->DeleteSubrange(count, records->size() - count);
    }
    if (records->empty()) return;
    auto* kept = entry->mutable_structured()->mutable_records();
    if (kept->empty()) return kept->Swap(records);
    for (v1::Record& record : *records) *kept->Add() = std::move(record);
  }

  bool TryTake(int64_t bytes, int64_t records) {
    if (bytes_ > 0 && (bytes > bytes_left_ || records_left_ <= 0)) return false;
    bytes_ += bytes;
    bytes_left_ -= bytes;
    records_left_ -= records;
    return true;
  }

  void Answer() { done_(std::move(response_)); }
  absl::Duration Now() const { return context_->clock->Monotonic(); }

  const RoutingContext* const context_;
  const access::Caller caller_;
  const v1::PollRequest request_;
  const std::string topic_;
  const TopicId topic_id_;
  const absl::Duration deadline_;
  const absl::Duration began_ = Now();
  const absl::Duration first_timeout_ = context_->leaders->PollTimeout();
  const absl::Duration wait_until_;
  const LocalPoll local_;
  const ResultCallback<v1::PollResponse> done_;

  // Both have one entry for each partition of the request.
  std::vector<RoutedCall::Item> items_;
  v1::PollResponse response_;
  int64_t bytes_ = 0;
  int64_t bytes_left_;
  int64_t records_left_;

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  std::weak_ptr<RoutedCall> round_ ABSL_GUARDED_BY(mutex_);
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace

absl::Duration WaitOf(const v1::PollRequest& request) {
  if (request.positions_only()) return absl::ZeroDuration();
  return absl::Milliseconds(
      std::clamp<int64_t>(request.wait_ms(), 0, kMinuteMs));
}

int64_t RecordBytesOf(const v1::PollRequest& request, size_t partitions,
                      size_t topic_name_bytes) {
  const int64_t wanted =
      request.bytes_max() <= 0
          ? kPollBytesDefault
          : std::clamp(request.bytes_max(), kPollBytesMin, kBatchBytesMax);
  // The limit applies to the whole response, so other fields count as well.
  // Records get at least half of it.
  const auto fields = static_cast<int64_t>(
      partitions * (kPartitionFieldBytes + topic_name_bytes));
  return std::max(wanted - fields, wanted / 2);
}

CancelCall RoutePoll(const RoutingContext* context,
                     const access::Caller& caller,
                     const v1::PollRequest& request, absl::Duration deadline,
                     LocalPoll local, ResultCallback<v1::PollResponse> done) {
  const image::ClusterImage image = context->table->image();
  const auto topic =
      FindTopic(caller, v1::OPERATION_READ, image, request.topic());
  if (!topic.ok()) {
    done(topic.status());
    return nullptr;
  }
  const auto poll =
      std::make_shared<RoutedPoll>(context, caller, request, **topic, deadline,
                                   std::move(local), std::move(done));
  poll->Begin();
  return [weak = std::weak_ptr(poll)] {
    if (const auto running = weak.lock()) running->Cancel();
  };
}

}  // namespace barnabas::broker
