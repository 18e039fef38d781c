#include "client/consumer/assigned_consumer.h"

#include <glog/logging.h>

#include <algorithm>
#include <deque>
#include <limits>
#include <map>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "client/channels.h"
#include "client/first_contact_waiter.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::client {
namespace {

// The default number of records per Poll: few enough to stay in a core's cache
// until they are used, and enough to make the cost of a Poll negligible.
constexpr int64_t kRecordsAtOnce = 2048;

absl::Status NotAssigned(const ConsumerPartition& partition) {
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("partition ", partition.partition, " of ",
                                partition.topic, " is not assigned"),
                   "assign it first");
}

constexpr char kDamagedBatchPayload[] = "barnabas/damaged-batch";

absl::Status MarkAsDamage(absl::Status status) {
  if (CodeOf(status) == ErrorCode::kCorruptRecord) {
    status.SetPayload(kDamagedBatchPayload, absl::Cord());
  }
  return status;
}

// Records and the memory that their views refer to.
class FrameRecords final : public ConsumedRecords {
 public:
  FrameRecords(const ConsumerPartition& partition,
               std::shared_ptr<ReceivedFetch> frame, RecordChunk chunk)
      : partition_(partition),
        frame_(std::move(frame)),
        chunk_(std::move(chunk)) {}

  const std::string& topic() const override { return partition_.topic; }
  int32_t partition() const override { return partition_.partition; }
  int32_t leader_epoch() const override {
    return frame_->view.message.fetch().leader_epoch();
  }
  int64_t high_watermark() const override {
    return frame_->view.message.fetch().high_watermark();
  }
  int64_t last_stable_offset() const override {
    const v1::FetchFrame& frame = frame_->view.message.fetch();
    return frame.has_last_stable_offset() ? frame.last_stable_offset()
                                          : frame.high_watermark();
  }
  absl::Span<const record::RecordView> records() const override {
    return chunk_.records;
  }
  int64_t log_start() const override {
    return frame_->view.message.fetch().log_start();
  }

 private:
  const ConsumerPartition partition_;
  const std::shared_ptr<ReceivedFetch> frame_;
  const RecordChunk chunk_;
};

// The thread of a consumer that shares none. It is a base class, so that it
// exists before the consumer and ends after it.
struct ConsumerThread {
  ~ConsumerThread() { loop->Stop(); }

  const env::SystemClock clock;
  FirstContactWaiter contact;
  const std::shared_ptr<env::ThreadEventLoop> loop =
      std::make_shared<env::ThreadEventLoop>(
          env::ThreadEventLoop::Options{&clock, "consumer"});
};

class StandaloneConsumer final : public ConsumerThread,
                                 public AssignedConsumer {
 public:
  StandaloneConsumer(const ConsumerOptions& options,
                     std::shared_ptr<rpc::ChannelPool> channels)
      : AssignedConsumer(options,
                         {std::move(channels), loop,
                          [waiter = &contact](const absl::Status& status) {
                            waiter->Notify(status);
                          },
                          nullptr}) {}

  absl::Status Close() override {
    const absl::Status closed = AssignedConsumer::Close();
    loop->Stop();
    return closed;
  }
};

}  // namespace

AssignedConsumer::AssignedConsumer(const ConsumerOptions& options, Deps deps)
    : options_(options),
      loop_(std::move(deps.loop)),
      clock_(loop_->clock()),
      inbox_(std::move(deps.on_news)) {
  RunOnLoop(loop_.get(), [&] {
    fetcher_ = std::make_shared<Fetcher>(Fetcher::Deps{
        options_, std::move(deps.channels), loop_, env::RandomSeed(), &inbox_,
        std::move(deps.on_contact), std::move(deps.awaits_right)});
    fetcher_->Start();
  });
}

AssignedConsumer::~AssignedConsumer() {
  AssignedConsumer::Close().IgnoreError();
}

absl::StatusOr<AssignedConsumer::Place*> AssignedConsumer::Find(
    const ConsumerPartition& partition) {
  const auto found = places_.find(partition);
  if (found == places_.end()) return NotAssigned(partition);
  return &found->second;
}

void AssignedConsumer::DropFrames(Place* place) {
  place->cursor.reset();
  for (const FetchEvent& event : place->frames) {
    event.credit->Return(event.frame->view.message.fetch().credit_bytes());
  }
  place->frames.clear();
}

void AssignedConsumer::Begin(const ConsumerPartition& partition, StartAt from,
                             Place* place, int32_t last_epoch, bool suspect) {
  DropFrames(place);
  *place = Place{.topic_id = std::move(place->topic_id),
                 .held = place->held,
                 .epochs = std::move(place->epochs)};
  place->token = ++last_token_;
  place->start = from;
  place->last_epoch = last_epoch;
  if (from.kind == StartAt::Kind::kOffset) place->position = from.value;
  if (last_epoch >= 0)
    place->epochs.Add(from.value - 1, from.value, last_epoch);
  if (suspect) place->suspect_at = place->position;
  loop_->PostAlways([weak = std::weak_ptr(fetcher_), partition, from,
                     last_epoch, suspect, token = place->token,
                     topic_id = place->topic_id] {
    if (const auto fetcher = weak.lock()) {
      fetcher->Begin(partition, token, from, last_epoch, topic_id, suspect);
    }
  });
}

void AssignedConsumer::End(const ConsumerPartition& partition, Place* place) {
  DropFrames(place);
  // Pending events are outdated.
  place->token = ++last_token_;
  loop_->PostAlways([weak = std::weak_ptr(fetcher_), partition] {
    if (const auto fetcher = weak.lock()) fetcher->End(partition);
  });
}

void AssignedConsumer::Add(const ConsumerPartition& partition,
                           const std::string& topic_id, StartAt from,
                           int32_t last_epoch) {
  Place& place = places_[partition];
  place.topic_id = topic_id;
  Begin(partition, from, &place, last_epoch);
}

void AssignedConsumer::Remove(const ConsumerPartition& partition) {
  const auto removed = places_.extract(partition);
  if (removed.empty()) return;
  End(partition, &removed.mapped());
  delays_.erase(partition);
  std::erase_if(troubles_, [&partition](const PartitionTrouble& trouble) {
    return trouble.partition == partition;
  });
}

std::optional<AssignedConsumer::ReadPosition> AssignedConsumer::KnownPosition(
    const ConsumerPartition& partition) const {
  const auto found = places_.find(partition);
  if (found == places_.end() || !found->second.position.has_value()) {
    return std::nullopt;
  }
  return ReadPosition{*found->second.position, found->second.last_epoch};
}

int32_t AssignedConsumer::EpochBefore(const ConsumerPartition& partition,
                                      int64_t offset) const {
  const auto found = places_.find(partition);
  if (found == places_.end()) return -1;
  const Place& place = found->second;
  return place.position == offset && place.last_epoch >= 0
             ? place.last_epoch
             : place.epochs.Before(offset);
}

absl::Status AssignedConsumer::Assign(
    absl::Span<const ConsumerPartition> partitions, StartAt from) {
  if (closed_) {
    return MakeError(ErrorCode::kInvalidRequest, "the consumer is closed");
  }
  std::map<ConsumerPartition, Place> before;
  before.swap(places_);
  for (const ConsumerPartition& partition : partitions) {
    if (places_.contains(partition)) continue;
    const auto kept = before.find(partition);
    if (kept != before.end()) {
      places_[partition] = std::move(kept->second);
      before.erase(kept);
    } else {
      Begin(partition, from, &places_[partition]);
    }
  }
  for (auto& [partition, place] : before) End(partition, &place);
  return absl::OkStatus();
}

absl::Status AssignedConsumer::Seek(const ConsumerPartition& partition,
                                    StartAt to) {
  return Seek(partition, to, /*last_epoch=*/-1);
}

absl::Status AssignedConsumer::Seek(const ConsumerPartition& partition,
                                    StartAt to, int32_t last_epoch) {
  ASSIGN_OR_RETURN(Place * place, Find(partition));
  const bool paused = place->paused;
  Begin(partition, to, place, last_epoch);
  if (paused) return Pause(partition);
  return absl::OkStatus();
}

absl::Status AssignedConsumer::Pause(const ConsumerPartition& partition) {
  ASSIGN_OR_RETURN(Place * place, Find(partition));
  if (std::exchange(place->paused, true)) return absl::OkStatus();
  // Prefetched records would use credit that other partitions need. A start
  // such as the end is determined first, because it would be another one later.
  if (place->position.has_value()) End(partition, place);
  return absl::OkStatus();
}

absl::Status AssignedConsumer::Resume(const ConsumerPartition& partition) {
  ASSIGN_OR_RETURN(Place * place, Find(partition));
  if (!std::exchange(place->paused, false)) return absl::OkStatus();
  if (!place->stalled.ok() || !place->position.has_value())
    return absl::OkStatus();
  const std::optional<int64_t> end_reported = place->end_reported;
  Begin(partition, StartAt::Offset(*place->position), place, place->last_epoch);
  place->end_reported = end_reported;
  return absl::OkStatus();
}

absl::Status AssignedConsumer::SkipCorrupt(const ConsumerPartition& partition) {
  ASSIGN_OR_RETURN(Place * place, Find(partition));
  const std::optional<OffsetRange> range = OffsetRangeOf(place->stalled);
  if (CodeOf(place->stalled) != ErrorCode::kCorruptRecord ||
      !range.has_value()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the partition did not stop at a corrupt batch");
  }
  return Seek(partition,
              StartAt::Offset(std::max(range->end.value(),
                                       place->position.value_or(0) + 1)));
}

absl::StatusOr<int64_t> AssignedConsumer::Position(
    const ConsumerPartition& partition) {
  const absl::Duration until =
      clock_.Monotonic() + options_.client.request_timeout;
  while (true) {
    ASSIGN_OR_RETURN(Place * place, Find(partition));
    if (place->position.has_value()) return *place->position;
    if (!place->stalled.ok()) return place->stalled;
    const absl::Duration left = until - clock_.Monotonic();
    if (left <= absl::ZeroDuration() || place->paused) break;
    if (TakeNews(left)) inbox_.Wake();
    for (const PartitionTrouble& trouble : troubles_) {
      if (trouble.partition == partition) return trouble.status;
    }
  }
  const auto delay = delays_.find(partition);
  if (delay != delays_.end()) return delay->second.status;
  return MakeError(ErrorCode::kRequestTimedOut,
                   "no broker returned the start offset",
                   "see whether the partition has a leader: barnabas topic "
                   "describe");
}

bool AssignedConsumer::TakeNews(absl::Duration timeout) {
  bool woken = false;
  for (FetchEvent& event : inbox_.Take(timeout, &woken)) {
    TakeEvent(std::move(event));
  }
  return woken;
}

void AssignedConsumer::Follow(const ConsumerPartition& partition) {
  if (places_.contains(partition)) return;
  // The assignment may have changed since the event was created.
  const auto first = places_.lower_bound(
      {partition.topic, std::numeric_limits<int32_t>::min()});
  if (first == places_.end() || first->first.topic != partition.topic) return;
  Begin(partition, StartAt::Start(), &places_[partition]);
}

void AssignedConsumer::TakeEvent(FetchEvent event) {
  if (event.unassigned) return Follow(event.partition);
  const auto found = places_.find(event.partition);
  if (found == places_.end() || found->second.token != event.token) {
    if (event.frame != nullptr) {
      event.credit->Return(event.frame->view.message.fetch().credit_bytes());
    }
    return;
  }
  Place& place = found->second;
  // A new leader may begin with a lower one.
  place.high_watermark =
      event.started_at.has_value()
          ? event.high_watermark
          : std::max(place.high_watermark, event.high_watermark);
  place.end_known = event.end_known.value_or(place.end_known);
  if (event.started_at.has_value() && !place.position.has_value()) {
    place.position = event.started_at;
  }
  if (event.last_epoch >= 0 && place.last_epoch < 0 &&
      place.position == event.started_at) {
    place.last_epoch = event.last_epoch;
    place.epochs.Add(*place.position - 1, *place.position, place.last_epoch);
  }
  // A new session does not show that the object store has returned.
  if (const auto delay = delays_.find(event.partition);
      event.started_at.has_value() && delay != delays_.end() &&
      CodeOf(delay->second.status) != ErrorCode::kRemoteUnavailable)
    delays_.erase(delay);
  if (!event.delay.ok()) {
    delays_[event.partition] = {event.partition, event.delay,
                                event.delayed_for};
  }
  if (!event.trouble.ok()) {
    // A missing topic may still be created, so the fetcher continues to try.
    const bool may_come = CodeOf(event.trouble) == ErrorCode::kUnknownTopic ||
                          CodeOf(event.trouble) == ErrorCode::kUnknownPartition;
    if (may_come) {
      troubles_.push_back({event.partition, event.trouble});
    } else {
      // Brokers do not decode the batches that they send, so they find only
      // damage.
      Stall(event.partition, MarkAsDamage(event.trouble), &place);
    }
  }
  if (event.frame != nullptr) place.frames.push_back(std::move(event));
  if (place.paused && place.position.has_value()) End(found->first, &place);
}

void AssignedConsumer::Stall(const ConsumerPartition& partition,
                             const absl::Status& why, Place* place) {
  // Frames fetched before the error are complete, so return them first.
  place->stalled = why;
  if (place->frames.empty()) troubles_.push_back({partition, why});
}

void AssignedConsumer::FinishFrame(Place* place) {
  const FetchEvent& event = place->frames.front();
  const v1::FetchFrame& frame = event.frame->view.message.fetch();
  place->position = std::max(place->position.value_or(0), frame.next_offset());
  event.credit->Return(frame.credit_bytes());
  place->cursor.reset();
  place->frames.pop_front();
}

size_t AssignedConsumer::ReadPlace(const ConsumerPartition& partition,
                                   int64_t records_max, Place* place,
                                   PollOutcome* outcome) {
  RecordChunk chunk;
  std::shared_ptr<ReceivedFetch> frame;
  absl::Status status;
  while (chunk.records.empty() && status.ok() && !place->frames.empty()) {
    frame = place->frames.front().frame;
    if (!place->position.has_value()) place->position = 0;
    if (place->cursor == nullptr) {
      place->cursor = std::make_unique<FrameCursor>(frame->view.encoded,
                                                    options_.check_crc);
    }
    status = place->cursor->Read(records_max, &*place->position, &chunk,
                                 &place->epochs);
    if (place->cursor->last_epoch() >= 0) {
      place->last_epoch = place->cursor->last_epoch();
    }
    if (status.ok() && place->cursor->AtEnd()) {
      FinishFrame(place);
      if (place->frames.empty() && !place->stalled.ok()) {
        troubles_.push_back({partition, place->stalled});
      }
    }
  }
  const size_t inflated_bytes = chunk.inflated_bytes;
  if (!chunk.records.empty()) {
    outcome->batches.push_back(std::make_unique<FrameRecords>(
        partition, std::move(frame), std::move(chunk)));
  }
  if (status.ok()) return inflated_bytes;
  const bool damaged = place->cursor->found_damage();
  if (damaged && place->suspect_at != place->position) {
    LOG(WARNING) << "Partition " << partition.partition << " of "
                 << partition.topic << " is read again from offset "
                 << *place->position
                 << ", and the broker checks it: " << status.message();
    Begin(partition, StartAt::Offset(*place->position), place,
          place->last_epoch, /*suspect=*/true);
  } else {
    End(partition, place);
    Stall(partition, damaged ? MarkAsDamage(status) : status, place);
  }
  return inflated_bytes;
}

void AssignedConsumer::BeginWith(std::deque<ConsumerPartition> order) {
  first_ = FirstTurn(std::move(order));
}

FirstTurn::Records AssignedConsumer::RecordsOf(
    const ConsumerPartition& partition) const {
  using Records = FirstTurn::Records;
  const auto found = places_.find(partition);
  if (found == places_.end()) return Records::kNone;
  const Place& place = found->second;
  if (!place.frames.empty() && !place.held) return Records::kReady;
  if (place.paused || !place.stalled.ok()) return Records::kNone;
  if (place.held) return Records::kHeld;
  return IsAtEnd(place) ? Records::kNone : Records::kExpected;
}

bool AssignedConsumer::TryChooseFirst() {
  const FirstTurn::Choice choice = first_.Choose(
      [this](const ConsumerPartition& each) { return RecordsOf(each); },
      clock_.Monotonic());
  if (choice.needs_timer) {
    loop_->After(FirstTurn::kPatience, [weak = std::weak_ptr(fetcher_), this] {
      // An event without a partition only makes Poll look again.
      if (!weak.expired()) inbox_.Put(FetchEvent());
    });
  }
  if (choice.partition.has_value()) {
    turn_ = *choice.partition;
    turn_is_new_ = true;
  }
  return !choice.waits;
}

bool AssignedConsumer::IsAtEnd(const Place& place) {
  return place.frames.empty() && place.stalled.ok() &&
         place.position.has_value() && !place.paused && place.end_known &&
         place.high_watermark >= 0 && *place.position >= place.high_watermark;
}

void AssignedConsumer::Collect(int64_t records_max, PollOutcome* outcome) {
  if (!TryChooseFirst()) return;
  int64_t left = records_max > 0 ? records_max : kRecordsAtOnce;
  size_t inflated_bytes = 0;
  auto at = places_.find(turn_);
  // Finish a partly read frame first, because its batch is in memory.
  const bool is_new = std::exchange(turn_is_new_, false);
  if (at == places_.end() || (at->second.cursor == nullptr && !is_new)) {
    at = places_.upper_bound(turn_);
  }
  for (size_t turns = places_.size(); turns > 0 && left > 0; --turns, ++at) {
    if (at == places_.end()) at = places_.begin();
    auto& [partition, place] = *at;
    if (place.held) continue;
    const size_t before = outcome->batches.size();
    inflated_bytes += ReadPlace(partition, left, &place, outcome);
    if (outcome->batches.size() > before) {
      turn_ = partition;
      left -= static_cast<int64_t>(outcome->batches.back()->records().size());
    }
    if (IsAtEnd(place) && place.end_reported != place.position) {
      place.end_reported = place.position;
      outcome->at_end.push_back(partition);
    }
    if (inflated_bytes >= kInflatedBytesAtOnce) break;
  }
}

std::vector<PartitionTrouble> AssignedConsumer::TakeTroubles() {
  std::vector<PartitionTrouble> reported;
  for (PartitionTrouble& trouble : std::exchange(troubles_, {})) {
    const std::optional<DivergenceDetail> divergence =
        DivergenceOf(trouble.status);
    if (options_.report_truncation || !divergence.has_value() ||
        CodeOf(trouble.status) != ErrorCode::kLogTruncated) {
      reported.push_back(std::move(trouble));
      continue;
    }
    LOG(WARNING) << "Reading continues at offset " << divergence->offset << ": "
                 << trouble.status.message();
    const absl::Status sought =
        Seek(trouble.partition, StartAt::Offset(divergence->offset.value()));
    if (!sought.ok()) reported.push_back({trouble.partition, sought});
  }
  return reported;
}

absl::StatusOr<PollOutcome> AssignedConsumer::Poll(absl::Duration timeout,
                                                   int64_t records_max) {
  if (closed_) {
    return MakeError(ErrorCode::kInvalidRequest, "the consumer is closed");
  }
  PollOutcome outcome;
  if (places_.empty()) return outcome;
  const absl::Duration until = clock_.Monotonic() + timeout;
  bool woken = TakeNews(absl::ZeroDuration());
  while (true) {
    Collect(records_max, &outcome);
    outcome.troubles = TakeTroubles();
    const absl::Duration left = until - clock_.Monotonic();
    if (!outcome.Empty() || !outcome.at_end.empty() || woken ||
        left <= absl::ZeroDuration()) {
      for (auto& [partition, delay] : std::exchange(delays_, {})) {
        outcome.delays.push_back(std::move(delay));
      }
      Intercept(options_, &outcome);
      return outcome;
    }
    woken = TakeNews(left);
  }
}

absl::Status AssignedConsumer::Close() {
  if (std::exchange(closed_, true)) return absl::OkStatus();
  RunOnLoop(loop_.get(), [this] {
    fetcher_->Stop();
    fetcher_.reset();
  });
  places_.clear();
  return absl::OkStatus();
}

bool IsDamagedBatch(const absl::Status& status) {
  return status.GetPayload(kDamagedBatchPayload).has_value();
}

void Intercept(const ConsumerOptions& options, PollOutcome* outcome) {
  for (const ConsumerInterceptor& interceptor : options.interceptors) {
    if (interceptor != nullptr && !outcome->batches.empty())
      interceptor(outcome);
  }
}

absl::Status CheckOptions(const ConsumerOptions& options) {
  const auto wrong = [](std::string_view what) {
    return MakeError(ErrorCode::kInvalidRequest, what);
  };
  if (options.prefetch_bytes <= 0 ||
      options.prefetch_bytes > kFetchCreditBytesMax) {
    return wrong("prefetch_bytes must lie between 1 and 256 MiB");
  }
  if (options.frame_bytes <= 0 || options.frame_bytes > kBatchBytesMax) {
    return wrong("frame_bytes must lie between 1 and 32 MiB");
  }
  if (options.bytes_min < 0 || options.linger < absl::ZeroDuration() ||
      options.client.request_timeout <= absl::ZeroDuration()) {
    return wrong("bytes_min and times must not be below zero");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Consumer>> Consumer::Create(
    const ConsumerOptions& options) {
  RETURN_IF_ERROR(CheckOptions(options));
  ASSIGN_OR_RETURN(auto channels, OpenChannels(options.client));
  auto consumer =
      std::make_unique<StandaloneConsumer>(options, std::move(channels));
  RETURN_IF_ERROR(
      consumer->contact.Wait(options.client.request_timeout, consumer->clock));
  return consumer;
}

}  // namespace barnabas::client
