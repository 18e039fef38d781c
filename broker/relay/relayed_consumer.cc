#include "broker/relay/relayed_consumer.h"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/access/partition_reader.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

using ChangeKind = client::AssignmentChange::Kind;

// The interval at which timeouts are checked.
constexpr absl::Duration kTick = absl::Milliseconds(500);
constexpr absl::Duration kSilenceMax = absl::Seconds(3);
// Timeouts of the phases. The one for joining adds to the session timeout, for
// which a static member may have to wait.
constexpr absl::Duration kOpenPatience = absl::Seconds(30);
constexpr absl::Duration kJoinPatience = absl::Seconds(10);
constexpr absl::Duration kDrainPatience = absl::Seconds(1);
constexpr absl::Duration kLeavePatience = absl::Seconds(5);

constexpr int64_t kPrefetchBytes = 2 * kMiB;
// These keep a frame below the 4 MiB that gRPC clients accept by default.
constexpr int64_t kFrameBytesMax = 3 * kMiB;
constexpr size_t kPartitionsPerFrameMax = 10 * 1000;
// The most that tag and length add to a record.
constexpr int64_t kRecordPrefixBytes = 5;
// At this number of waiting frames or confirmations, their source pauses.
constexpr size_t kBacklogMax = 1024;

template <typename Number>
Number Limited(Number wanted, Number by_default, Number most) {
  return wanted == 0 ? by_default : std::min(wanted, most);
}

absl::StatusOr<v1::ConsumeOpen> ApplyLimits(v1::ConsumeOpen open) {
  if (open.done_timeout_ms() < 0 || open.records_max() < 0 ||
      open.bytes_max() < 0 || open.frames_max() < 0) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "done_timeout_ms, records_max, bytes_max or frames_max is negative",
        "use a positive number, or 0 for the default");
  }
  open.set_records_max(Limited(open.records_max(), 500, 10 * 1000));
  open.set_bytes_max(Limited(open.bytes_max(), kMiB, kFrameBytesMax));
  open.set_frames_max(Limited(open.frames_max(), 4, 64));
  if (open.done_timeout_ms() == 0) open.set_done_timeout_ms(5 * kMinuteMs);
  if (open.session_timeout_ms() == 0) open.set_session_timeout_ms(15 * 1000);
  if (open.client_name().empty()) open.set_client_name("barnabas-relay");
  return open;
}

client::StartAt StartOf(const v1::Position& position) {
  switch (position.at_case()) {
    case v1::Position::kEnd:
      return client::StartAt::End();
    case v1::Position::kOffset:
      return client::StartAt::Offset(position.offset());
    case v1::Position::kTimestampMs:
      return client::StartAt::Time(position.timestamp_ms());
    case v1::Position::kLast:
      return client::StartAt::Last(position.last());
    case v1::Position::kStart:
    case v1::Position::AT_NOT_SET:
      break;
  }
  return client::StartAt::Start();
}

client::GroupConsumerOptions OptionsOf(const v1::ConsumeOpen& open,
                                       const std::string& bootstrap) {
  client::GroupConsumerOptions options;
  options.consumer.client.bootstrap = {bootstrap};
  options.consumer.client.client_name = open.client_name();
  options.consumer.prefetch_bytes = kPrefetchBytes;
  options.consumer.frame_bytes = kPrefetchBytes / 4;
  options.group = open.group();
  options.instance_id = open.instance_id();
  options.assignor = open.assignor();
  options.session_timeout = absl::Milliseconds(open.session_timeout_ms());
  // A release waits for a full window, the revocation and the commit.
  options.poll_interval_max = std::min(
      client::kPollIntervalMax,
      absl::Milliseconds(open.done_timeout_ms()) * (open.frames_max() + 1) +
          kJoinPatience);
  options.start = StartOf(open.begin());
  if (open.fail_out_of_range())
    options.out_of_range = client::OutOfRange::kFail;
  return options;
}

}  // namespace

RelayedConsumer::RelayedConsumer(Deps deps)
    : deps_(std::move(deps)), phase_until_(Now() + kOpenPatience) {}

void RelayedConsumer::Post(env::Task task) {
  // Not limited, because there is at most one task of each kind.
  deps_.loop->PostAlways(
      [weak = weak_from_this(), task = std::move(task)]() mutable {
        const std::shared_ptr<RelayedConsumer> self = weak.lock();
        if (self == nullptr || self->phase_ == Phase::kEnded) return;
        task();
        self->Advance();
      });
}

void RelayedConsumer::Wake() {
  if (!wake_posted_.exchange(true)) Post([this] { wake_posted_ = false; });
}

void RelayedConsumer::OnRequest(absl::StatusOr<v1::ConsumeRequest> request) {
  Post([this, request = std::move(request)] {
    if (phase_ == Phase::kLeaving) return;
    needs_request_ = true;
    const absl::Status taken =
        request.ok() ? TakeRequest(*request) : request.status();
    if (!taken.ok()) Leave(taken);
  });
}

void RelayedConsumer::OnRequestsEnded() {
  Post([this] { Leave(absl::OkStatus()); });
}

void RelayedConsumer::GoAway() {
  Post([this] {
    if (phase_ != Phase::kOpening && phase_ != Phase::kReading) return;
    status_ = MakeError(ErrorCode::kShuttingDown,
                        absl::StrCat("broker ", deps_.self.value(), " stops"),
                        "open the stream on another broker");
    phase_ = Phase::kDraining;
    phase_until_ = Now() + kDrainPatience;
  });
}

absl::Status RelayedConsumer::TakeRequest(const v1::ConsumeRequest& request) {
  if (request.has_open() != (phase_ == Phase::kOpening)) {
    return MakeError(ErrorCode::kProtocolError,
                     request.has_open() ? "the stream has sent `open` twice"
                                        : "the first frame is not `open`",
                     "send `open` first and once");
  }
  switch (request.frame_case()) {
    case v1::ConsumeRequest::kOpen:
      return Open(request.open());
    case v1::ConsumeRequest::kDone: {
      const size_t before = window_.outstanding();
      RETURN_IF_ERROR(window_.OnDone(request.done()));
      if (window_.outstanding() < before || request.done().has_next_offset()) {
        owed_since_ = Now();
      }
      break;
    }
    case v1::ConsumeRequest::kClose:
      Leave(absl::OkStatus());
      break;
    case v1::ConsumeRequest::FRAME_NOT_SET: {
      v1::ConsumeResponse response;
      *response.mutable_unsupported() =
          ToProto(MakeError(ErrorCode::kUnsupportedFrame,
                            "this broker does not support this type of frame",
                            "send only `open`, `done` and `close`"));
      Send(response);
    }
  }
  return absl::OkStatus();
}

absl::Status RelayedConsumer::Open(const v1::ConsumeOpen& open) {
  ASSIGN_OR_RETURN(open_, ApplyLimits(open));
  const client::GroupConsumerOptions options =
      OptionsOf(open_, deps_.bootstrap);
  RETURN_IF_ERROR(client::CheckOptions(options));
  reader_ = std::make_unique<client::GroupReader>(
      options, client::AssignedConsumer::Deps{deps_.channels, deps_.loop,
                                              nullptr, [this] { Wake(); }});
  RETURN_IF_ERROR(reader_->Subscribe(
      {open.topics().begin(), open.topics().end()}, open.pattern()));
  phase_ = Phase::kReading;
  phase_until_ = Now() + options.session_timeout + kJoinPatience;
  v1::ConsumeResponse response;
  response.mutable_ready()->set_broker_id(deps_.self.value());
  response.mutable_ready()->set_heartbeat_ms(
      absl::ToInt64Milliseconds(kSilenceMax));
  Send(response);
  return absl::OkStatus();
}

void RelayedConsumer::Advance() {
  CheckTimeouts();
  if (reader_ != nullptr) {
    reader_->BeginPoll();
    AdvanceCommits();
  }
  if (phase_ == Phase::kReading) {
    const absl::Status delivered = Deliver();
    if (!delivered.ok()) Leave(delivered);
  }
  if (phase_ == Phase::kLeaving) {
    if (reader_ == nullptr || Now() >= phase_until_) return End();
    if (!window_.IsCommitting() && !std::exchange(leave_sent_, true)) {
      const bool slow = CodeOf(status_) == ErrorCode::kSessionExpired;
      reader_->Leave(/*permanent=*/slow,
                     absl::StrCat("its Consume stream ended with ",
                                  std::string(NameOf(CodeOf(status_)))));
    }
    if (leave_sent_ && reader_->HasLeft()) return End();
  } else if (needs_request_ && !deps_.client->IsFull() &&
             window_.waiting_confirmations() < kBacklogMax) {
    needs_request_ = false;
    deps_.client->ReadRequest();
  }
  if (reader_ != nullptr && Now() - sent_at_ >= kSilenceMax - 2 * kTick &&
      !deps_.client->IsCongested()) {
    v1::ConsumeResponse response;
    response.mutable_heartbeat();
    Send(response);
  }
  if (timer_ != 0) return;
  timer_ = deps_.loop->After(kTick, [this] {
    timer_ = 0;
    Wake();
  });
}

void RelayedConsumer::CheckTimeouts() {
  const absl::Duration now = Now();
  if (phase_ == Phase::kOpening && now >= phase_until_) {
    Leave(MakeError(ErrorCode::kSessionExpired,
                    absl::StrCat("the client sent no `open` for ",
                                 absl::FormatDuration(kOpenPatience)),
                    "send `open` first"));
  }
  if (phase_ == Phase::kDraining &&
      (window_.outstanding() == 0 || now >= phase_until_)) {
    Leave(status_);
  }
  if (phase_ != Phase::kReading) return;
  if (window_.outstanding() > 0 &&
      now - owed_since_ >= absl::Milliseconds(open_.done_timeout_ms())) {
    return Leave(MakeError(
        ErrorCode::kSessionExpired,
        absl::StrCat("the client sent no `done` for ", open_.done_timeout_ms(),
                     " ms"),
        "answer each response that has a sequence; if records take long, "
        "raise done_timeout_ms or lower records_max"));
  }
  const absl::Status joined = reader_->membership()->status();
  if (joined.ok()) {
    phase_until_ =
        now + absl::Milliseconds(open_.session_timeout_ms()) + kJoinPatience;
  } else if (now >= phase_until_) {
    // This broker may be cut off from the others.
    Leave(CodeOf(joined) == ErrorCode::kUnreleasedInstanceId
              ? joined
              : MakeError(ErrorCode::kCoordinatorNotAvailable,
                          absl::StrCat("broker ", deps_.self.value(),
                                       " cannot join group ", open_.group(),
                                       ": ", joined.message()),
                          "open the stream on another broker"));
  }
}

void RelayedConsumer::AdvanceCommits() {
  for (const client::CommitOutcome& outcome : reader_->TakeCommitOutcomes()) {
    if (outcome.number == commit_) Confirm(outcome.status);
  }
  std::optional<FrameWindow::Commit> commit = window_.TryBeginCommit();
  if (!commit.has_value()) return;
  const absl::StatusOr<uint64_t> number =
      reader_->Commit(std::move(commit->offsets));
  commit_ = number.value_or(0);
  if (!number.ok()) Confirm(number.status());
  if (commit->releases) reader_->Release();
}

void RelayedConsumer::Confirm(const absl::Status& status) {
  for (v1::ConsumeCommitted& confirmation : window_.OnCommitted(status)) {
    v1::ConsumeResponse response;
    *response.mutable_committed() = std::move(confirmation);
    Send(response);
  }
}

absl::Status RelayedConsumer::Deliver() {
  for (const client::PositionReset& reset : reader_->TakeResets()) {
    v1::ConsumeReset* notice =
        unsent_.emplace_back().notice.mutable_offset_reset();
    notice->set_topic(reset.partition.topic);
    notice->set_partition(reset.partition.partition);
    if (reset.old_offset.has_value()) notice->set_old_offset(*reset.old_offset);
    notice->set_new_offset(reset.new_offset);
  }
  while (unsent_.size() < kBacklogMax || reader_->membership()->HasLost()) {
    const std::optional<client::GroupReader::Change> change =
        reader_->NextChange();
    if (!change.has_value()) break;
    QueueChange(*change);
  }
  if (window_.outstanding() >= open_.frames_max() ||
      deps_.client->IsCongested()) {
    return absl::OkStatus();
  }
  if (unsent_.empty()) RETURN_IF_ERROR(QueueRecords());
  if (unsent_.empty()) return absl::OkStatus();
  Unsent& next = unsent_.front();
  if (next.records == nullptr) {
    SendFrame({.releases = next.releases}, &next.notice);
  } else if (reader_->membership()->MayRead(Now())) {
    SendRecords(&next);
  } else {
    return absl::OkStatus();
  }
  if (next.records == nullptr) unsent_.pop_front();
  // One frame at a time, so that the consumers of a loop take turns.
  Wake();
  return absl::OkStatus();
}

void RelayedConsumer::QueueChange(const client::GroupReader::Change& change) {
  const std::vector<client::ConsumerPartition>& partitions = change.partitions;
  if (change.kind != ChangeKind::kAssigned) {
    std::erase_if(unsent_, [&partitions](const Unsent& unsent) {
      return std::binary_search(partitions.begin(), partitions.end(),
                                unsent.end.partition);
    });
  }
  if (change.kind == ChangeKind::kLost) {
    for (Unsent& unsent : unsent_) unsent.releases = false;
    window_.OnLost(MakeError(
        ErrorCode::kStaleMemberEpoch,
        absl::StrCat("the member has lost its partitions: ", change.reason),
        "keep reading; records that were not committed are delivered again"));
  }
  // A change goes ahead of the records of partitions that stay, so that the
  // next owner does not wait for them.
  auto at = unsent_.end();
  while (at != unsent_.begin() && std::prev(at)->records != nullptr) --at;
  size_t listed = 0;
  do {
    Unsent unsent;
    v1::ConsumeAssignment* notice = unsent.notice.mutable_assignment();
    notice->set_reason(change.reason);
    notice->set_member_id(reader_->membership()->member_id());
    auto* list = notice->mutable_assigned();
    if (change.kind == ChangeKind::kRevoked) list = notice->mutable_revoked();
    if (change.kind == ChangeKind::kLost) list = notice->mutable_lost();
    for (; listed < partitions.size() && list->size() < kPartitionsPerFrameMax;
         ++listed) {
      v1::ConsumePartition* added = list->Add();
      added->set_topic(partitions[listed].topic);
      added->set_partition(partitions[listed].partition);
    }
    unsent.releases =
        change.kind == ChangeKind::kRevoked && listed == partitions.size();
    at = std::next(unsent_.insert(at, std::move(unsent)));
  } while (listed < partitions.size());
}

absl::Status RelayedConsumer::QueueRecords() {
  ASSIGN_OR_RETURN(client::PollOutcome outcome,
                   reader_->Read(open_.records_max()));
  for (std::unique_ptr<client::ConsumedRecords>& records : outcome.batches) {
    client::CommitOffset end{
        .partition = {records->topic(), records->partition()},
        .offset = records->records().back().offset.value() + 1};
    // The position also covers offsets without a record.
    const auto position = reader_->consumer().KnownPosition(end.partition);
    if (position.has_value() && position->offset >= end.offset) {
      end.offset = position->offset;
      end.leader_epoch = position->epoch;
    }
    unsent_.push_back({.records = std::move(records), .end = std::move(end)});
  }
  for (const auto& [partition, status] : outcome.troubles) {
    if (CodeOf(status) == ErrorCode::kOffsetOutOfRange ||
        CodeOf(status) == ErrorCode::kLogTruncated) {
      absl::Status error = MakeError(
          ErrorCode::kOffsetOutOfRange, std::string(status.message()),
          absl::StrCat("move the offset with `barnabas group seek ",
                       open_.group(), "`, or omit fail_out_of_range"));
      const std::optional<OffsetRange> range = OffsetRangeOf(status);
      return range.has_value() ? WithOffsetRange(error, *range) : error;
    }
    v1::FetchedPartition* notice =
        unsent_.emplace_back().notice.mutable_records();
    notice->set_topic(partition.topic);
    notice->set_partition(partition.partition);
    *notice->mutable_error() = ToProto(status);
  }
  return absl::OkStatus();
}

void RelayedConsumer::SendRecords(Unsent* unsent) {
  const client::ConsumedRecords& source = *unsent->records;
  const auto records = source.records().subspan(unsent->records_sent);
  google::protobuf::Arena arena;
  auto* response =
      google::protobuf::Arena::CreateMessage<v1::ConsumeResponse>(&arena);
  v1::FetchedPartition* fetched = response->mutable_records();
  fetched->set_topic(source.topic());
  fetched->set_partition(source.partition());
  fetched->set_high_watermark(source.high_watermark());
  fetched->set_log_start(source.log_start());
  fetched->set_leader_epoch(source.leader_epoch());
  auto* list = fetched->mutable_structured()->mutable_records();
  FrameWindow::Frame frame{records.front().offset.value(), unsent->end};
  int64_t bytes = 0;
  for (const record::RecordView& view : records) {
    v1::Record* record = list->Add();
    FillRecord(view, record);
    bytes += static_cast<int64_t>(record->ByteSizeLong()) + kRecordPrefixBytes;
    if (bytes > open_.bytes_max() && list->size() > 1) {
      list->RemoveLast();
      frame.end->offset = view.offset.value();
      frame.end->leader_epoch = -1;
      break;
    }
  }
  fetched->set_next_offset(frame.end->offset);
  unsent->records_sent += list->size();
  if (list->size() == records.size()) unsent->records.reset();
  SendFrame(std::move(frame), response);
}

void RelayedConsumer::SendFrame(FrameWindow::Frame frame,
                                v1::ConsumeResponse* response) {
  if (window_.outstanding() == 0) owed_since_ = Now();
  response->set_sequence(window_.Add(std::move(frame)));
  Send(*response);
}

void RelayedConsumer::Send(const v1::ConsumeResponse& response) {
  sent_at_ = Now();
  deps_.client->Send(response);
}

void RelayedConsumer::Leave(const absl::Status& status) {
  if (phase_ == Phase::kLeaving) return;
  status_.Update(status);
  phase_ = Phase::kLeaving;
  phase_until_ = Now() + kLeavePatience;
  unsent_.clear();
}

void RelayedConsumer::End() {
  if (window_.IsCommitting()) {
    status_.Update(MakeError(
        ErrorCode::kCoordinatorNotAvailable,
        "the coordinator did not answer the last commit of the stream",
        "expect its records to be delivered again"));
  }
  status_.Update(window_.last_error());
  phase_ = Phase::kEnded;
  deps_.loop->Cancel(timer_);
  reader_.reset();
  deps_.client->Close(status_);
  deps_.on_ended();
}

}  // namespace barnabas::broker
