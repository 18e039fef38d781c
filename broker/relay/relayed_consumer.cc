#include "broker/relay/relayed_consumer.h"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/requests/partition_reader.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::broker {
namespace {

using ChangeKind = client::AssignmentChange::Kind;

// The interval at which timeouts are checked.
constexpr absl::Duration kTick = absl::Milliseconds(500);
constexpr absl::Duration kSilenceMin = absl::Seconds(1);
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
// At this number of waiting frames or confirmations, their source pauses.
constexpr size_t kBacklogMax = 1024;
// The same for the memory of the outputs that wait for a commit.
constexpr int64_t kOutputBytesMax = 8 * kMiB;
// The memory of a parsed batch, record or header, without its content.
constexpr int64_t kOutputElementBytes = 128;
constexpr absl::Duration kThrottleReportGap = absl::Seconds(1);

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

absl::Status NotOwned(const client::ConsumerPartition& partition) {
  return MakeError(
      ErrorCode::kStaleMemberEpoch,
      absl::StrCat(
          "partition ", partition.partition, " of ",
          absl::CEscape(partition.topic.substr(0, kTopicNameLengthMax)),
          " does not belong to this member"),
      "keep reading; its owner continues at the last committed offset");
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
  options.consumer.read_uncommitted =
      open.isolation() == v1::ISOLATION_READ_UNCOMMITTED;
  options.group = open.group();
  options.instance_id = open.instance_id();
  options.consumer_id = open.consumer_id();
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
  Post([this, request = std::move(request)]() mutable {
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

void RelayedConsumer::GoAway(const absl::Status& why) {
  Post([this, why] {
    going_away_ = true;
    if (phase_ != Phase::kOpening && phase_ != Phase::kReading) return;
    status_ = why;
    phase_ = Phase::kDraining;
    phase_until_ = Now() + kDrainPatience;
  });
}

absl::Status RelayedConsumer::TakeRequest(v1::ConsumeRequest& request) {
  if (request.has_open() != (phase_ == Phase::kOpening)) {
    return MakeError(ErrorCode::kProtocolError,
                     request.has_open() ? "the stream has sent `open` twice"
                                        : "the first frame is not `open`",
                     "send `open` first and once");
  }
  const int named =
      request.commit().offsets_size() + request.control().partitions_size();
  if (named > kPartitionsPerGroupMax) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("a frame names ", named, " partitions; the limit is ",
                     kPartitionsPerGroupMax),
        "name each partition once");
  }
  if (deps_.write != nullptr &&
      (request.open().manual_commit() || request.has_control())) {
    return MakeError(ErrorCode::kProtocolError,
                     "a Process stream has no `manual_commit` or `control`",
                     "answer each frame with `done`, or use Consumer.Consume");
  }
  switch (request.frame_case()) {
    case v1::ConsumeRequest::kOpen:
      return Open(request.open());
    case v1::ConsumeRequest::kDone:
      return TakeDone(*request.mutable_done());
    case v1::ConsumeRequest::kRelease:
      return window_.OnRelease(request.release().sequence());
    case v1::ConsumeRequest::kCommit:
      return TakeCommit(request.commit());
    case v1::ConsumeRequest::kControl:
      return TakeControl(request.control());
    case v1::ConsumeRequest::kRenew:
      // The stream has checked the token.
      break;
    case v1::ConsumeRequest::kClose:
      Leave(absl::OkStatus());
      break;
    case v1::ConsumeRequest::FRAME_NOT_SET: {
      v1::ConsumeResponse response;
      *response.mutable_unsupported() =
          ToProto(MakeError(ErrorCode::kUnsupportedFrame,
                            "this broker does not support this type of frame",
                            "upgrade the broker"));
      Send(response);
    }
  }
  return absl::OkStatus();
}

absl::Status RelayedConsumer::TakeDone(v1::ConsumeDone& done) {
  if (!done.outputs().empty() && deps_.write == nullptr) {
    return MakeError(ErrorCode::kProtocolError,
                     "a `done` of a Consume stream has outputs",
                     "call Transactions.Process");
  }
  const size_t before = window_.outstanding();
  const uint64_t added = window_.offsets_added();
  RETURN_IF_ERROR(window_.OnDone(done));
  if (window_.outstanding() < before || done.has_next_offset())
    owed_since_ = Now();
  if (done.outputs().empty()) return absl::OkStatus();
  // Nothing would keep the outputs from being stored again.
  if (window_.offsets_added() == added) {
    return MakeError(
        ErrorCode::kProtocolError,
        "a `done` has outputs, but reports no new record",
        "send outputs with the `done` of the records that they result from");
  }
  const auto bytes = static_cast<int64_t>(done.ByteSizeLong());
  int64_t elements = done.outputs_size();
  for (v1::ProduceBatch& batch : *done.mutable_outputs()) {
    for (const v1::Record& record : batch.structured().records())
      elements += 1 + record.headers_size();
    *outputs_.add_batches() = std::move(batch);
  }
  output_bytes_ += bytes;
  output_memory_ += bytes + elements * kOutputElementBytes;
  output_reservations_.push_back(deps_.client->RequestMemory());
  return absl::OkStatus();
}

bool RelayedConsumer::HasEnoughOutputs() const {
  return output_memory_ >= kOutputBytesMax ||
         (!output_reservations_.empty() && output_reservations_.back().scarce);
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
  window_ = FrameWindow(open_.manual_commit());
  phase_ = Phase::kReading;
  phase_until_ = Now() + options.session_timeout + kJoinPatience;
  v1::ConsumeResponse response;
  response.mutable_ready()->set_broker_id(deps_.self.value());
  response.mutable_ready()->set_heartbeat_ms(
      absl::ToInt64Milliseconds(SilenceMax()));
  response.mutable_ready()->set_has_controls(true);
  Send(response);
  return absl::OkStatus();
}

absl::Duration RelayedConsumer::SilenceMax() const {
  return std::clamp(absl::Milliseconds(open_.session_timeout_ms()) / 3,
                    kSilenceMin, kSilenceMax);
}

absl::Status RelayedConsumer::TakeCommit(const v1::ConsumeCommit& commit) {
  if (!open_.manual_commit()) {
    return MakeError(ErrorCode::kProtocolError,
                     "the stream has sent `commit`, but each `done` commits",
                     "set `manual_commit` in `open`");
  }
  absl::Status refusal;
  std::vector<client::CommitOffset> offsets;
  for (const v1::ConsumeOffset& chosen : commit.offsets()) {
    client::CommitOffset offset{{chosen.topic(), chosen.partition()},
                                chosen.offset(),
                                -1,
                                chosen.metadata()};
    absl::Status valid = client::CheckCommitOffset(offset);
    if (!reader_->Has(offset.partition))
      valid.Update(NotOwned(offset.partition));
    if (valid.ok()) offsets.push_back(std::move(offset));
    refusal.Update(valid);
  }
  window_.OnCommit(commit.number(), std::move(offsets), refusal);
  return absl::OkStatus();
}

absl::Status RelayedConsumer::TakeControl(const v1::ConsumeControl& control) {
  if (!control.pause() && !control.resume() && !control.has_seek()) {
    return MakeError(ErrorCode::kProtocolError, "a `control` has no action",
                     "set `seek`, or set `pause` or `resume` to true");
  }
  absl::Status status;
  for (const v1::ConsumePartition& named : control.partitions())
    status.Update(Control(control, {named.topic(), named.partition()}));
  v1::ConsumeResponse response;
  response.mutable_controlled();
  if (!status.ok())
    *response.mutable_controlled()->mutable_error() = ToProto(status);
  Send(response);
  return absl::OkStatus();
}

absl::Status RelayedConsumer::Control(
    const v1::ConsumeControl& control,
    const client::ConsumerPartition& partition) {
  if (!reader_->Has(partition)) return NotOwned(partition);
  // The client skips these records even if the request is refused.
  const std::optional<int64_t> skipped =
      control.resume() ? std::nullopt : Withdraw(partition);
  if (reader_->IsRevoked(partition)) return NotOwned(partition);
  client::AssignedConsumer& consumer = reader_->consumer();
  if (control.resume()) return consumer.Resume(partition);
  if (control.pause()) RETURN_IF_ERROR(consumer.Pause(partition));
  const client::CommitOffset sought{partition, control.seek(), -1, ""};
  const absl::Status valid = client::CheckCommitOffset(sought);
  if (control.has_seek() && valid.ok()) {
    // An offset outside of the log would stop all later members too.
    if (!open_.fail_out_of_range()) window_.OnSeek(sought);
    return consumer.Seek(partition, client::StartAt::Offset(sought.offset));
  }
  if (skipped.has_value())
    RETURN_IF_ERROR(consumer.ReturnTo(partition, *skipped));
  return valid;
}

std::optional<int64_t> RelayedConsumer::Withdraw(
    const client::ConsumerPartition& partition) {
  std::optional<int64_t> first = window_.Withdraw(partition);
  std::erase_if(unsent_, [&](const Unsent& unsent) {
    if (unsent.records == nullptr || unsent.end.partition != partition)
      return false;
    first = first.value_or(
        unsent.records->records()[unsent.records_sent].offset.value());
    return true;
  });
  return first;
}

bool RelayedConsumer::HasUrgent() const {
  return std::any_of(unsent_.begin(), unsent_.end(),
                     [](const Unsent& unsent) { return unsent.IsUrgent(); });
}

void RelayedConsumer::UpdateHold() {
  const bool unsure = !reader_->membership()->MayRead(Now());
  // A loss reaches the client before the hold ends.
  const bool held =
      held_ ? (unsure && reader_->HasPartitions()) || HasUrgent()
            : unsure && reader_->HasPartitions() && window_.outstanding() > 0;
  if (held == std::exchange(held_, held)) return;
  v1::ConsumeResponse response;
  response.mutable_hold()->set_held(held);
  Send(response);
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
    if (delivered.ok()) UpdateHold();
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
             window_.waiting_confirmations() < kBacklogMax &&
             !HasEnoughOutputs()) {
    needs_request_ = false;
    deps_.client->ReadRequest();
  }
  const absl::Duration tick = std::min(kTick, SilenceMax() / 3);
  if (reader_ != nullptr && Now() - sent_at_ >= SilenceMax() - 2 * tick &&
      !deps_.client->IsCongested()) {
    v1::ConsumeResponse response;
    response.mutable_heartbeat();
    Send(response);
  }
  if (timer_ != 0) return;
  timer_ = deps_.loop->After(tick, [this] {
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
  // The next `done` is not read meanwhile.
  if (HasEnoughOutputs() || deps_.client->AwaitsMemory()) owed_since_ = now;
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
  if (abandoned_) return;
  std::optional<FrameWindow::Commit> commit = window_.TryBeginCommit();
  if (!commit.has_value()) return;
  if (!outputs_.batches().empty()) return CommitOutputs(*commit);
  const absl::StatusOr<uint64_t> number =
      reader_->Commit(std::move(commit->offsets));
  commit_ = number.value_or(0);
  if (!number.ok()) Confirm(number.status());
  if (commit->releases) reader_->Release();
}

void RelayedConsumer::CommitOutputs(const FrameWindow::Commit& commit) {
  commit_ = 0;
  output_bytes_ = output_memory_ = 0;
  v1::WriteRequest request = std::exchange(outputs_, {});
  request.set_group(open_.group());
  request.set_member_id(reader_->membership()->member_id());
  request.set_member_epoch(reader_->membership()->member_epoch());
  for (const client::CommitOffset& offset : commit.offsets) {
    v1::GroupOffset* const added = request.add_offsets();
    added->set_topic(offset.partition.topic);
    added->set_partition(offset.partition.partition);
    added->set_offset(offset.offset);
    const int32_t epoch =
        offset.leader_epoch >= 0
            ? offset.leader_epoch
            : reader_->consumer().EpochBefore(offset.partition, offset.offset);
    if (epoch >= 0) added->set_leader_epoch(epoch);
  }
  v1::ConsumePartition first;
  if (!commit.offsets.empty()) {
    first.set_topic(commit.offsets[0].partition.topic);
    first.set_partition(commit.offsets[0].partition.partition);
  }
  const auto keep_waiting = [weak = weak_from_this(), first] {
    const std::shared_ptr<RelayedConsumer> self = weak.lock();
    if (self == nullptr) return false;
    self->Post(
        [consumer = self.get(), first] { consumer->OnThrottled(first); });
    return true;
  };
  deps_.write(request, keep_waiting,
              [weak = weak_from_this(),
               memory = std::exchange(output_reservations_, {}),
               releases = commit.releases](const absl::Status& status) {
                const std::shared_ptr<RelayedConsumer> self = weak.lock();
                if (self == nullptr) return;
                self->Post([consumer = self.get(), releases, status] {
                  consumer->Confirm(status);
                  if (releases && !consumer->abandoned_)
                    consumer->reader_->Release();
                });
              });
}

void RelayedConsumer::OnThrottled(const v1::ConsumePartition& partition) {
  if (phase_ == Phase::kLeaving && status_.ok() && !going_away_)
    phase_until_ = Now() + kLeavePatience;
  if (Now() - throttle_reported_at_ < kThrottleReportGap ||
      deps_.client->IsCongested())
    return;
  throttle_reported_at_ = Now();
  v1::ConsumeResponse response;
  *response.mutable_delay()->mutable_partition() = partition;
  *response.mutable_delay()->mutable_error() =
      ToProto(MakeError(ErrorCode::kQuotaExceeded,
                        "the outputs wait for the quota producer_byte_rate",
                        "keep the stream open, or see `barnabas quota list`"));
  Send(response);
}

int64_t RelayedConsumer::OutputRate() const {
  return deps_.write == nullptr ? INT64_MAX : deps_.client->OutputRate();
}

void RelayedConsumer::Abandon(const absl::Status& why) {
  abandoned_ = true;
  // Another stream would fail on the same outputs.
  const ErrorCode code = CodeOf(why);
  const bool passes =
      IsRetriable(code) || code == ErrorCode::kTransactionAborted ||
      code == ErrorCode::kStaleMemberEpoch || code == ErrorCode::kUnknownMember;
  Leave(!passes || code == ErrorCode::kUnknownTopic ||
                code == ErrorCode::kUnknownPartition
            ? why
            : MakeError(
                  ErrorCode::kSessionExpired,
                  absl::StrCat("the stream cannot commit: ", why.message()),
                  "open a new stream, which begins at the committed offsets"));
}

void RelayedConsumer::Confirm(const absl::Status& status) {
  if (!status.ok() && deps_.write != nullptr) Abandon(status);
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
    if (change->kind == ChangeKind::kLost && deps_.write != nullptr) {
      Abandon(MakeError(ErrorCode::kStaleMemberEpoch,
                        absl::StrCat("the member has lost its partitions: ",
                                     change->reason)));
      return status_;
    }
    QueueChange(*change);
  }
  // The group may have refused the member for good.
  if (unsent_.empty()) RETURN_IF_ERROR(reader_->Failure());
  const size_t room = open_.frames_max() + (HasUrgent() ? kBacklogMax : 0);
  if (window_.outstanding() >= room || deps_.client->IsCongested())
    return absl::OkStatus();
  if (unsent_.empty()) RETURN_IF_ERROR(QueueRecords());
  if (unsent_.empty()) return absl::OkStatus();
  Unsent& next = unsent_.front();
  if (next.records == nullptr) {
    FrameWindow::Frame frame{.releases = next.releases};
    for (const v1::ConsumePartition& one : next.notice.assignment().revoked())
      frame.revoked.push_back({one.topic(), one.partition()});
    SendFrame(std::move(frame), &next.notice);
  } else if (reader_->membership()->MayRead(Now()) &&
             output_bytes_ <= OutputRate()) {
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
  for (const client::CommitOffset& committed : change.plain_commits)
    window_.OnAssigned(committed);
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
  if (!outcome.delays.empty()) {
    const client::PartitionDelay& first = outcome.delays.front();
    v1::ConsumeResponse response;
    v1::ConsumeDelay* delay = response.mutable_delay();
    delay->mutable_partition()->set_topic(first.partition.topic);
    delay->mutable_partition()->set_partition(first.partition.partition);
    *delay->mutable_error() = ToProto(first.status);
    Send(response);
  }
  // Compaction may have removed the last records, and the lag should still
  // become 0.
  for (const client::ConsumerPartition& partition : outcome.at_end) {
    const bool has_records =
        std::any_of(unsent_.begin(), unsent_.end(), [&](const Unsent& unsent) {
          return unsent.end.partition == partition;
        });
    const std::optional<client::CommitOffset> position =
        reader_->UncommittedPosition(partition);
    if (!has_records && position.has_value()) window_.OnGap(*position);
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
  fetched->set_last_stable_offset(source.last_stable_offset());
  fetched->set_log_start(source.log_start());
  fetched->set_leader_epoch(source.leader_epoch());
  auto* list = fetched->mutable_structured()->mutable_records();
  FrameWindow::Frame frame{records.front().offset.value(), unsent->end};
  // A full window takes one second of a quota if the client copies its records.
  const int64_t bytes_max =
      std::min(open_.bytes_max(), OutputRate() / open_.frames_max());
  int64_t bytes = 0;
  for (const record::RecordView& view : records) {
    v1::Record* record = list->Add();
    FillRecord(view, record);
    bytes += BytesAsSent(*record);
    if (bytes > bytes_max && list->size() > 1) {
      list->RemoveLast();
      frame.end->offset = view.offset.value();
      frame.end->leader_epoch = reader_->consumer().EpochBefore(
          frame.end->partition, frame.end->offset);
      break;
    }
  }
  if (reader_->consumer().EpochBefore(frame.end->partition, frame.begin + 1) ==
      frame.end->leader_epoch)
    frame.leader_epoch = frame.end->leader_epoch;
  frame.records_end = list->rbegin()->offset() + 1;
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
