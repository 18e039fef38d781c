#include "broker/replication/leader_feed.h"

#include <glog/logging.h>
#include <google/protobuf/arena.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/replication/follower_comparison.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_time.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/uuid.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {
namespace {

using internal::v1::FollowRequest;
using internal::v1::FollowResponse;
using internal::v1::ReplicaAnswer;

// Smaller reads would leave most of a pooled buffer unused.
constexpr size_t kPooledBytesMin = 8 * kKiB;

void ReleaseBuffer(void* buffer) {
  delete static_cast<BufferPool::Buffer*>(buffer);
}

grpc::Slice Allocate(BufferPool* buffers, size_t size) {
  if (size < kPooledBytesMin) return grpc::Slice(size);
  BufferPool::Buffer* const buffer = buffers->Take(size).release();
  return {buffer->bytes(), size, &ReleaseBuffer, buffer};
}

absl::Status OutOfOrder(std::string_view what) {
  return MakeError(ErrorCode::kProtocolError, what, "open a new stream");
}

}  // namespace

absl::Status LeaderFeed::OnMessage(const grpc::ByteBuffer& message) {
  last_received_ = deps_.loop->clock().Monotonic();
  const env::TaskGroup group;
  // The positions of a usual frame fit into this block.
  alignas(std::max_align_t) std::array<char, 4 * kKiB> block;
  google::protobuf::Arena arena(block.data(), block.size());
  FollowRequest& request =
      *google::protobuf::Arena::CreateMessage<FollowRequest>(&arena);
  RETURN_IF_ERROR(rpc::ReadMessage(message, &request));
  if (request.has_open()) return OnOpen(request.open());
  if (!follower_.has_value()) return OutOfOrder("the first frame is no open");
  transfer_time_ = rpc::TransferTimeMax(request.next_bytes());
  switch (request.frame_case()) {
    case FollowRequest::kAdd: {
      FollowResponse response;
      for (const internal::v1::ReplicaStart& start : request.add().replicas()) {
        Add(start, response.mutable_answers()->add_answers());
      }
      Send(response);
      break;
    }
    case FollowRequest::kDrop:
      for (const uint32_t session : request.drop().sessions()) {
        EndSession(session, absl::OkStatus());
      }
      break;
    case FollowRequest::kPositions:
      credit_ += request.positions().returned_bytes();
      for (const internal::v1::ReplicaPosition& position :
           request.positions().replicas()) {
        OnPosition(position);
      }
      break;
    case FollowRequest::kOpen:
    case FollowRequest::kHeartbeat:
    case FollowRequest::kNextBytes:
    case FollowRequest::FRAME_NOT_SET:
      break;
  }
  Pump();
  return absl::OkStatus();
}

absl::Status LeaderFeed::OnOpen(const internal::v1::FollowOpen& open) {
  if (follower_.has_value()) return OutOfOrder("a second open frame");
  if (open.cluster_id() != deps_.cluster_id) {
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat("the follower belongs to cluster ", open.cluster_id(),
                     ", this broker to ", deps_.cluster_id),
        "check the address of the peer listener");
  }
  if (BrokerId(open.leader_id()) != deps_.self) {
    return MakeError(
        ErrorCode::kWrongIdentity,
        absl::StrCat("broker ", open.leader_id(),
                     " was called, but this is broker ", deps_.self.value()),
        "check the address of the peer listener");
  }
  follower_ = replica::Member{BrokerId(open.follower_id()),
                              BrokerEpoch(open.follower_epoch())};
  credit_ = credit_max_ = open.credit_bytes();
  takes_parts_ = open.takes_parts();
  FollowResponse response;
  response.mutable_ready()->set_socket_ticket(deps_.socket_ticket);
  Send(response);
  return absl::OkStatus();
}

absl::Status LeaderFeed::OnTick() {
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (last_received_ == absl::ZeroDuration()) last_received_ = now;
  if (!sessions_.empty()) {
    deps_.table->contacts().OnFollower(follower_->broker, last_received_);
  }
  if (now - last_received_ > kSilenceMax + transfer_time_) {
    return MakeError(ErrorCode::kSessionExpired,
                     "the follower was silent for too long",
                     "open a new stream");
  }
  if (deps_.limit != nullptr) InformPace(now);
  if (CountControlFrames() > 0) return absl::OkStatus();
  FollowResponse response;
  response.mutable_heartbeat()->set_time_ms(deps_.loop->clock().WallMs());
  Send(response);
  return absl::OkStatus();
}

void LeaderFeed::Add(const internal::v1::ReplicaStart& start,
                     ReplicaAnswer* answer) {
  answer->set_session(start.session());
  const absl::Status compared = Compare(start, answer);
  if (compared.ok()) return;
  EndSession(start.session(), absl::OkStatus());
  *answer->mutable_ended() = ToProto(compared);
}

absl::Status LeaderFeed::Compare(const internal::v1::ReplicaStart& start,
                                 ReplicaAnswer* answer) {
  const std::optional<Uuid> topic = Uuid::Parse(start.topic_id());
  const std::shared_ptr<Partition> partition =
      topic.has_value()
          ? deps_.table->Find({*topic, PartitionIndex(start.partition())})
          : nullptr;
  if (partition == nullptr) {
    return MakeError(ErrorCode::kUnknownPartition,
                     "this broker does not have the partition (yet)",
                     "try again in a moment");
  }
  LeaderEpoch epoch(start.leader_epoch());
  absl::StatusOr<Partition::Positions> now = partition->Serve(epoch);
  RETURN_IF_ERROR(now.status());
  // Its replica may have moved away and back. It would join with a log that it
  // deletes when it learns of the first move.
  if (start.has_partition_epoch() &&
      PartitionEpoch(start.partition_epoch()) < now->partition_epoch &&
      !partition->IsInSync(follower_->broker)) {
    return MakeError(
        ErrorCode::kVersionMismatch,
        "the follower has not applied the last change of the partition",
        "compare again");
  }
  ASSIGN_OR_RETURN(const std::optional<Agreement> agreed,
                   CompareFollower(*partition, *now, start, answer));
  if (!agreed.has_value()) return absl::OkStatus();
  if (sessions_.size() >= kPartitionsPerClusterMax &&
      !sessions_.contains(start.session())) {
    return MakeError(ErrorCode::kLimitExceeded,
                     absl::StrCat("the stream has ", sessions_.size(),
                                  " sessions, the most that a cluster needs"),
                     "end sessions that are no longer needed");
  }
  Session& session = sessions_[start.session()];
  session.partition = partition;
  session.epoch = epoch;
  session.copying = true;
  session.next = Offset(start.log_end());
  session.tombstone_floor = agreed->tombstone_floor;
  session.cursor = log::ReadCursor{.next = session.next};
  session.high_watermark = now->high_watermark;
  session.log_start = now->log_start;
  answer->mutable_agreed()->set_session(start.session());
  answer->mutable_agreed()->set_high_watermark(now->high_watermark.value());
  answer->mutable_agreed()->set_log_start(now->log_start.value());
  ExchangeCopies(partition, follower_->broker, start, answer->mutable_agreed());
  env::TaskGroup::PostAlways(
      partition->loop(),
      [partition, epoch, follower_id = *follower_, self = shared_from_this(),
       id = start.session(), begin = agreed->begin, log_start = now->log_start,
       log_end = now->log_end, partition_epoch = now->partition_epoch] {
        // The leadership may have changed since the comparison, or the new
        // leader may still change its log as a follower. Its log may also have
        // begun again at a trim, of which no batch would tell the follower.
        // Another change may say that the follower gives up the compared log.
        const auto later = partition->Serve(epoch);
        if (!later.ok() || !partition->leader()->leading() ||
            later->local_start > log_end ||
            later->partition_epoch != partition_epoch) {
          self->OnLeadershipEnded(id, NotLeading());
          return;
        }
        if (begin < log_start)
          partition->leader()->OnStartInsideBatch(log_start);
        partition->leader()->AddFollower(follower_id, self, id);
      });
  // The answer is sent before the first batches, because it is queued first.
  Queue(start.session(), session);
  return absl::OkStatus();
}

void LeaderFeed::OnPosition(const internal::v1::ReplicaPosition& position) {
  const auto found = sessions_.find(position.session());
  if (found == sessions_.end()) return;
  const absl::Status error =
      position.has_error() ? FromProto(position.error()) : absl::OkStatus();
  const bool damaged = CodeOf(error) == ErrorCode::kCorruptRecord ||
                       CodeOf(error) == ErrorCode::kInvalidRecord;
  // Readers must learn whether the follower has the damaged batch.
  if (!error.ok() && !damaged) return EndSession(position.session(), error);
  const replica::ReplicaEnds ends{
      .written = Offset(position.written_end()),
      .durable = Offset(position.durable_end()),
      .log_start = Offset(position.log_start()),
      .probe = position.probe(),
      .checked_start = Offset(position.checked_start()),
      .disk_full = position.disk_full(),
      .unread = position.unread(),
      .backfills = position.backfills()};
  const std::shared_ptr<Partition> partition = found->second.partition;
  env::TaskGroup::RunOrPost(
      partition->loop(),
      [partition, broker = follower_->broker, self = shared_from_this(),
       id = position.session(), ends] {
        partition->leader()->OnFollowerEnds(broker, self.get(), id, ends);
      });
  if (!damaged) return;
  // The damage is in the frame after the end of the follower's log.
  const absl::Status verified =
      VerifyBatchesAt(*partition, ends.written, 2 * kTurnBytesMax);
  if (IsConfirmedDamage(verified)) {
    partition->damage().ReportBlockedFollower(verified, ends.written);
  }
  EndSession(position.session(), verified.ok() ? error : verified);
}

void LeaderFeed::EndSession(uint32_t id, const absl::Status& error) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  const std::shared_ptr<Partition> partition = found->second.partition;
  sessions_.erase(found);
  env::TaskGroup::PostAlways(
      partition->loop(), [partition, broker = follower_->broker,
                          self = shared_from_this(), id, error] {
        partition->leader()->RemoveFollower(broker, self.get(), id, error);
      });
}

void LeaderFeed::Close() {
  if (std::exchange(closed_, true)) return;
  while (!sessions_.empty()) {
    EndSession(sessions_.begin()->first, absl::OkStatus());
  }
  turns_.clear();
  catching_up_.clear();
}

void LeaderFeed::OnLeadershipEnded(uint32_t session, const absl::Status& why) {
  Notify(session, {.ended = why.ok() ? NotLeading() : why});
}

absl::Status LeaderFeed::NotLeading() {
  return MakeError(ErrorCode::kNotLeader,
                   "this broker no longer leads the partition",
                   "follow the new leader");
}

void LeaderFeed::Notify(uint32_t session, Changes changes) {
  {
    absl::MutexLock lock(&mutex_);
    Changes& all = changes_[session];
    all.grew |= changes.grew;
    all.marked |= changes.marked;
    all.probe = std::max(all.probe, changes.probe);
    if (!changes.ended.ok()) all.ended = std::move(changes.ended);
    if (std::exchange(changes_posted_, true)) return;
  }
  // The changes of other partitions in the group go into the same frame.
  env::TaskGroup::AtEnd(this, [self = shared_from_this()] {
    self->deps_.loop->RunOrPost([self] { self->TakeChanges(); });
  });
}

void LeaderFeed::OnUnreadCommit(uint32_t session) {
  {
    absl::MutexLock lock(&mutex_);
    if (!unread_.insert(session).second || unread_.size() > 1) return;
  }
  deps_.loop->After(kUnreadMarksDelay - kMarksDelay, [weak = weak_from_this()] {
    const std::shared_ptr<LeaderFeed> self = weak.lock();
    if (self == nullptr) return;
    absl::ReleasableMutexLock lock(&self->mutex_);
    self->marked_.insert(self->unread_.begin(), self->unread_.end());
    self->unread_.clear();
    lock.Release();
    self->ArmMarks();
  });
}

void LeaderFeed::TakeChanges() {
  absl::btree_map<uint32_t, Changes> changes;
  {
    absl::MutexLock lock(&mutex_);
    changes.swap(changes_);
    changes_posted_ = false;
  }
  if (closed_) return;
  FollowResponse ended;
  bool probes = false;
  for (const auto& [id, change] : changes) {
    const auto found = sessions_.find(id);
    if (found == sessions_.end()) continue;
    if (!change.ended.ok()) {
      sessions_.erase(found);
      ReplicaAnswer* answer = ended.mutable_answers()->add_answers();
      answer->set_session(id);
      *answer->mutable_ended() = ToProto(change.ended);
      continue;
    }
    if (change.grew) Queue(id, found->second);
    if (change.probe > 0) {
      found->second.probe = change.probe;
      probes = true;
    }
    if (change.marked || change.probe > 0) marked_.insert(id);
  }
  if (probes && CountControlFrames() < kControlFramesMax) SendMarks();
  if (!marked_.empty()) ArmMarks();
  if (ended.has_answers()) Send(ended);
  Pump();
}

bool LeaderFeed::IsAwaited(const Session& session) const {
  return session.at_end ||
         session.next >= session.partition->high_watermark() ||
         session.partition->IsInSync(follower_->broker);
}

void LeaderFeed::Queue(uint32_t id, Session& session) {
  if (!session.copying || std::exchange(session.queued, true)) return;
  if (IsAwaited(session)) {
    session.size_bytes.reset();
    turns_.push_back(id);
    return;
  }
  // A session that was among the first ones remains there until it has caught
  // up.
  const bool first = session.catching_up;
  catching_up_.insert(first ? catching_up_.begin() +
                                  static_cast<ptrdiff_t>(std::min(
                                      catching_up_.size(), kCatchingUpMax - 1))
                            : catching_up_.end(),
                      id);
}

std::optional<uint32_t> LeaderFeed::NextTurn() {
  if (credit_ <= 0) return std::nullopt;
  if (!turns_.empty()) {
    const uint32_t id = turns_.front();
    turns_.pop_front();
    return id;
  }
  if (catching_up_.empty() || credit_ <= credit_max_ / 2) return std::nullopt;
  const uint32_t id = catching_up_.front();
  const auto found = sessions_.find(id);
  if (found != sessions_.end() && !MayCatchUp(*found->second.partition)) {
    return std::nullopt;
  }
  catching_up_.pop_front();
  return id;
}

void LeaderFeed::InformPace(absl::Duration now) {
  MovePace& pace = deps_.limit->pace();
  for (const uint32_t id : catching_up_) {
    const auto found = sessions_.find(id);
    if (found == sessions_.end()) continue;
    Session& session = found->second;
    const auto led = session.partition->Serve(session.epoch);
    if (!led.ok()) continue;
    const int64_t size = led->size_bytes;
    const int64_t before =
        std::exchange(session.size_bytes, size).value_or(size);
    pace.NoteCopy(!session.partition->MovesIntact(),
                  std::max<int64_t>(0, size - before), now);
  }
  if (!pace.IsDue(now)) return;
  const ReplicationMetrics& metrics = deps_.table->metrics();
  env::HistogramSnapshot all = metrics.ProduceLatency(v1::ACKS_ALL)->Snapshot();
  all.Merge(metrics.ProduceLatency(v1::ACKS_LEADER)->Snapshot());
  pace.EndInterval(
      {static_cast<int64_t>(all.count()), absl::Nanoseconds(all.sum())}, now);
}

int64_t LeaderFeed::CatchUpRate(const Partition& partition) const {
  const absl::Duration now = deps_.loop->clock().Monotonic();
  MovePace& pace = deps_.limit->pace();
  pace.NoteCopy(!partition.MovesIntact(), /*grown_bytes=*/0, now);
  return pace.RateWithin(partition.settings().catch_up_bytes_per_second, now);
}

bool LeaderFeed::MayCatchUp(const Partition& partition) {
  if (deps_.limit == nullptr) return true;
  const absl::Duration delay = deps_.limit->DelayFrom(
      deps_.loop->clock().Monotonic(), CatchUpRate(partition));
  if (delay <= absl::ZeroDuration()) return true;
  if (std::exchange(limit_armed_, true)) return false;
  // Whole microseconds, because clocks have no fractions of a nanosecond. The
  // setting may change meanwhile.
  deps_.loop->After(
      absl::Ceil(std::min(delay, absl::Seconds(1)), absl::Microseconds(1)),
      [weak = weak_from_this()] {
        const std::shared_ptr<LeaderFeed> self = weak.lock();
        if (self == nullptr) return;
        self->limit_armed_ = false;
        self->Pump();
      });
  return false;
}

bool LeaderFeed::HasRoom() const {
  absl::MutexLock lock(&mutex_);
  return data_frames_ < kFramesAhead;
}

size_t LeaderFeed::CountControlFrames() const {
  absl::MutexLock lock(&mutex_);
  return outgoing_.size() - data_frames_;
}

void LeaderFeed::Pump() {
  TakeTurns();
  SendTurns();
}

void LeaderFeed::TakeTurns() {
  while (!closed_ && !(turns_.empty() && catching_up_.empty())) {
    if (!HasRoom()) {
      absl::MutexLock lock(&mutex_);
      // Checked again with the lock, because NextMessage may have taken one.
      if (data_frames_ >= kFramesAhead) {
        pump_wanted_ = true;
        return;
      }
    }
    const std::optional<uint32_t> next = NextTurn();
    if (!next.has_value()) return;
    const uint32_t id = *next;
    const auto found = sessions_.find(id);
    if (found == sessions_.end()) continue;
    found->second.queued = false;
    const absl::StatusOr<bool> more = ReadTurn(id, found->second);
    if (more.ok()) {
      found->second.catching_up = *more;
      found->second.at_end = !*more;
      if (*more) Queue(id, found->second);
      if (*more || !takes_parts_ || payload_bytes_ >= kTurnBytesMax)
        SendTurns();
      continue;
    }
    SendTurns();
    FollowResponse response;
    ReplicaAnswer* answer = response.mutable_answers()->add_answers();
    answer->set_session(id);
    *answer->mutable_ended() = ToProto(more.status());
    EndSession(id, absl::OkStatus());
    Send(response);
  }
}

absl::StatusOr<LeaderFeed::Turn> LeaderFeed::ReadBatches(Session& session,
                                                         Offset from,
                                                         bool in_sync) const {
  const int64_t bytes_max = std::min(credit_, kTurnBytesMax);
  CachedBatches recent = in_sync ? session.partition->ReadRecentToEnd(
                                       session.epoch, from, bytes_max)
                                 : CachedBatches();
  if (!recent.empty()) {
    Turn turn{.bytes = recent.bytes, .next = recent.next};
    for (auto& [bytes, keeper] : recent.pieces) {
      turn.slices.push_back(rpc::SliceOf(bytes, std::move(keeper)));
    }
    return turn;
  }
  if (session.cursor.next != from) session.cursor = {.next = from};
  grpc::Slice memory;
  ASSIGN_OR_RETURN(
      const log::ReadOutcome read,
      session.partition->ReadToEnd(session.epoch, from, bytes_max,
                                   &session.cursor, [&](size_t size) {
                                     memory = Allocate(deps_.buffers, size);
                                     return reinterpret_cast<char*>(
                                         const_cast<uint8_t*>(memory.begin()));
                                   }));
  if (read.bytes.empty()) return Turn();
  const auto skipped = static_cast<size_t>(
      read.bytes.data() - reinterpret_cast<const char*>(memory.begin()));
  return Turn{read.size(),
              read.next_offset,
              {memory.sub(skipped, skipped + read.bytes.size())}};
}

absl::StatusOr<bool> LeaderFeed::ReadTurn(uint32_t id, Session& session) {
  ASSIGN_OR_RETURN(const Partition::Positions now,
                   session.partition->Serve(session.epoch));
  // The log start may lie inside the next batch, or above it if the records
  // were deleted meanwhile. The follower does not need these.
  const Offset from = std::max(session.next, now.log_start);
  const bool in_sync = session.partition->IsInSync(follower_->broker);
  ASSIGN_OR_RETURN(const Turn turn, ReadBatches(session, from, in_sync));
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log,
                   session.partition->Log());
  // What was read may lack tombstones that have just been removed.
  const log::PartitionLog::Facts facts = log->facts();
  const Offset floor = facts.tombstone_floor;
  if (floor > session.tombstone_floor && session.next < floor) {
    return MakeError(ErrorCode::kFencedLeaderEpoch,
                     "compaction has removed tombstones that the follower has "
                     "not copied",
                     "compare the logs again");
  }
  if (turn.bytes == 0) return false;
  if (deps_.limit != nullptr && !IsAwaited(session)) {
    deps_.limit->Spend(turn.bytes, CatchUpRate(*session.partition),
                       deps_.loop->clock().Monotonic());
  }
  session.high_watermark = now.high_watermark;
  session.log_start = now.log_start;
  internal::v1::ReplicatedPart* const part = frame_.add_parts();
  part->set_session(id);
  part->set_begin(session.next.value());
  part->set_high_watermark(session.high_watermark.value());
  part->set_log_start(session.log_start.value());
  part->set_bytes(turn.bytes);
  payload_.insert(payload_.end(), turn.slices.begin(), turn.slices.end());
  payload_bytes_ += turn.bytes;
  credit_ -= turn.bytes;
  session.next = turn.next;
  return session.next < facts.log_end;
}

void LeaderFeed::SendTurns() {
  if (payload_.empty()) return;
  // Every follower understands this form.
  if (frame_.parts_size() == 1) {
    const internal::v1::ReplicatedPart& part = frame_.parts(0);
    frame_.set_session(part.session());
    frame_.set_begin(part.begin());
    frame_.set_high_watermark(part.high_watermark());
    frame_.set_log_start(part.log_start());
    frame_.clear_parts();
  }
  const grpc::ByteBuffer frame = rpc::WritePayloadFrame(frame_, payload_);
  frame_.Clear();
  payload_.clear();
  payload_bytes_ = 0;
  SendFrame(frame, /*data=*/true);
}

void LeaderFeed::ArmMarks() {
  if (std::exchange(marks_armed_, true)) return;
  deps_.loop->After(kMarksDelay, [weak = weak_from_this()] {
    const std::shared_ptr<LeaderFeed> self = weak.lock();
    if (self == nullptr || self->closed_) return;
    self->marks_armed_ = false;
    // A follower that reads slowly gets the latest marks later, in one frame.
    if (self->CountControlFrames() > 0) return self->ArmMarks();
    self->SendMarks();
  });
}

void LeaderFeed::SendMarks() {
  FollowResponse response;
  for (const uint32_t id : std::exchange(marked_, {})) {
    const auto found = sessions_.find(id);
    if (found == sessions_.end()) continue;
    Session& session = found->second;
    const absl::StatusOr<Partition::Positions> now =
        session.partition->Serve(session.epoch);
    const Offset confirmed = session.partition->confirmed_start();
    if (!now.ok() ||
        (now->high_watermark == session.high_watermark &&
         confirmed == session.confirmed_start &&
         now->log_start == session.log_start && session.probe == 0)) {
      continue;
    }
    session.high_watermark = now->high_watermark;
    session.log_start = now->log_start;
    internal::v1::ReplicaMark* mark = response.mutable_marks()->add_marks();
    session.confirmed_start = confirmed;
    mark->set_session(id);
    mark->set_confirmed_start(confirmed.value());
    mark->set_probe(std::exchange(session.probe, 0));
    mark->set_high_watermark(session.high_watermark.value());
    mark->set_log_start(session.log_start.value());
  }
  if (response.has_marks()) Send(response);
}

void LeaderFeed::Send(const FollowResponse& response) {
  SendFrame(rpc::WriteMessage(response), /*data=*/false);
}

void LeaderFeed::SendFrame(const grpc::ByteBuffer& frame, bool data) {
  {
    absl::MutexLock lock(&mutex_);
    outgoing_.emplace_back(frame, data);
    if (data) ++data_frames_;
  }
  deps_.wake();
}

bool LeaderFeed::NextMessage(grpc::ByteBuffer* message) {
  bool pump = false;
  {
    absl::MutexLock lock(&mutex_);
    if (outgoing_.empty()) return false;
    message->Swap(&outgoing_.front().first);
    if (outgoing_.front().second) --data_frames_;
    outgoing_.pop_front();
    pump = pump_wanted_ && data_frames_ < kFramesAhead;
    if (pump) pump_wanted_ = false;
  }
  if (pump) {
    deps_.loop->PostAlways([self = shared_from_this()] { self->Pump(); });
  }
  return true;
}

}  // namespace barnabas::broker
