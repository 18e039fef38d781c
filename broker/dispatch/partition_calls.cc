#include "broker/dispatch/partition_calls.h"

#include <glog/logging.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

using queue::Action;
using queue::State;

// These timeouts end before those of the calling broker, so that the client
// learns the cause. A description is also useful without its oldest record.
constexpr absl::Duration kChangeDownloadTimeout = absl::Seconds(8);
constexpr absl::Duration kDescribeDownloadTimeout = absl::Seconds(1);

// The keys of the records that a Requeue has read, or nullopt for offsets
// without a record. The cache of downloads may be too small for all records.
using RequeuedKeys = std::map<Offset, std::optional<uint64_t>>;

std::optional<Action> ActionOf(v1::SettleAction action) {
  if (action == v1::SETTLE_ACTION_ACCEPT) return Action::kAccept;
  if (action == v1::SETTLE_ACTION_RELEASE) return Action::kRelease;
  if (action == v1::SETTLE_ACTION_REJECT) return Action::kReject;
  if (action == v1::SETTLE_ACTION_EXTEND) return Action::kExtend;
  if (action == v1::SETTLE_ACTION_RETURN) return Action::kReturn;
  return std::nullopt;
}

absl::Status SettleRecords(LedPartition& led,
                           const internal::v1::SettleRecordsCall& call,
                           std::string* outcomes) {
  const queue::Instant now = led.context().Now();
  for (const auto& range : call.ranges()) {
    const std::optional<Action> action = ActionOf(range.action());
    if (!action.has_value() || range.count() > queue::kRecordsPerCallMax)
      return MalformedPeerMessage();
    queue::Settlement settlement{.lease = range.lease(),
                                 .action = *action,
                                 .reason = queue::NoteOf(range.reason())};
    if (range.has_delay_ms()) settlement.duration_ms = range.delay_ms();
    if (range.lease_ms() > 0) settlement.duration_ms = range.lease_ms();
    int64_t settled = 0;
    for (int32_t i = 0; i < range.count(); ++i) {
      const queue::Outcome outcome =
          led.progress().Settle(Offset(range.offset() + i), settlement,
                                range.lease() + range.offset(), now);
      outcomes->push_back(static_cast<char>(outcome));
      if (outcome == queue::Outcome::kSettled) ++settled;
    }
    led.context().CountSettlements(*action, settled);
  }
  return absl::OkStatus();
}

void ListUnfinished(LedPartition& led, int32_t count_max,
                    v1::QueueProgress* described) {
  const queue::UnfinishedSet& unfinished = led.progress().unfinished();
  const int64_t now_ms = queue::MonotonicMs(led.context().Now());
  for (const Offset offset :
       unfinished.List({Offset(0), led.progress().end()},
                       std::clamp(count_max, 0, queue::kListedRecordsMax))) {
    const queue::Unfinished& record = *unfinished.Find(offset);
    const std::string note = record.note == nullptr ? "" : *record.note;
    v1::UnfinishedRecord& listed = *described->add_records();
    listed.set_offset(offset.value());
    listed.set_delivery_count(record.deliveries);
    listed.set_requeued(record.requeued);
    if (record.due_ms != 0)
      listed.set_remaining_ms(std::max<int64_t>(record.due_ms - now_ms, 0));
    switch (record.state) {
      case State::kWaiting:
        listed.set_state(record.due_ms == 0 ? v1::UNFINISHED_STATE_WAITING
                                            : v1::UNFINISHED_STATE_DELAYED);
        break;
      case State::kLeased:
        listed.set_state(v1::UNFINISHED_STATE_LEASED);
        listed.set_worker_name(note);
        break;
      case State::kDead:
        listed.set_state(v1::UNFINISHED_STATE_DEAD);
        listed.set_reason(ToUtf8(note));
        break;
    }
  }
}

ReadStatus DescribeProgress(LedPartition& led, int32_t records_max,
                            bool may_wait, v1::QueueProgress* described) {
  ASSIGN_OR_RETURN(const Partition::Positions positions,
                   led.partition().Serve(led.epoch()));
  RETURN_IF_ERROR(CheckEndKnown(led.partition(), positions));
  const queue::QueuePartition& progress = led.progress();
  const queue::UnfinishedSet& unfinished = progress.unfinished();
  // It also passes markers, which would otherwise count as a backlog.
  ReadStatusOr<std::optional<v1::Record>> oldest = led.reader().PeekNew();
  if (may_wait && oldest.download() != nullptr) return oldest.status();
  absl::Status obstacle = led.Obstacle();
  obstacle.Update(oldest.WithoutWaiting().status());
  const Offset start = progress.start();
  if (start < progress.end()) oldest = led.reader().ReadAt(start);
  if (may_wait && oldest.download() != nullptr) return oldest.status();
  // The record may be gone or malformed, and then has no time.
  if (const auto record = oldest.WithoutWaiting().value_or(std::nullopt);
      record.has_value())
    described->set_oldest_timestamp_ms(record->timestamp_ms());
  if (!obstacle.ok()) *described->mutable_obstacle() = ToProto(obstacle);

  const Offset end = std::max(led.reader().readable().end, progress.end());
  described->set_leader_id(led.context().broker().self.value());
  described->set_leader_epoch(led.epoch().value());
  described->set_start_offset(start.value());
  described->set_next_offset(progress.end().value());
  described->set_end_offset(end.value());
  described->set_leased(unfinished.leased());
  described->set_delayed(unfinished.delayed());
  described->set_dead(std::ssize(unfinished.dead()));
  described->set_backlog(Distance(progress.end(), end) + unfinished.size() -
                         described->leased() - described->delayed() -
                         described->dead());
  described->set_accepted(progress.totals().accepted());
  described->set_dead_letters(progress.totals().dead_letters());
  described->set_removed(progress.totals().removed());
  described->set_stopped(led.health().stopped());
  ListUnfinished(led, records_max, described);
  return absl::OkStatus();
}

absl::Status CheckClosingAt(LedPartition& led, int64_t state_version) {
  const auto copy = led.partition().settings().mirror;
  if (copy == nullptr || copy->state_version() < state_version)
    return MakeError(ErrorCode::kLeaderNotAvailable,
                     "the leader does not know the state of the topic yet",
                     "try again");
  if (copy->state_version() == state_version &&
      copy->state() == v1::MIRROR_STATE_CLOSING)
    return absl::OkStatus();
  return MakeError(ErrorCode::kWrongMirrorState,
                   "another command has changed the topic",
                   "barnabas mirror describe " + copy->mirror());
}

// Reads the keys of the records that stay unfinished, and returns the end of
// the progress.
ReadStatusOr<Offset> ReadUnfinishedKeys(LedPartition& led,
                                        const v1::StandbyReset& standby,
                                        Offset end, RequeuedKeys& keys) {
  for (const int64_t value : standby.unfinished()) {
    const Offset offset(value);
    if (value < 0 || offset >= end || keys.contains(offset)) continue;
    ASSIGN_OR_RETURN(const bool removed, led.IsRemoved(offset));
    if (removed) {
      keys[offset] = std::nullopt;
      continue;
    }
    const auto record = led.reader().ReadAt(offset);
    if (record.download() != nullptr) return record.status();
    const auto& read = record.WithoutWaiting();
    // Only a queue that reads a malformed record anew writes its dead letter.
    if (CodeOf(read.status()) == ErrorCode::kCorruptRecord) return offset;
    RETURN_IF_ERROR(read.status());
    keys[offset] = read->has_value() ? std::optional(led.reader().KeyOf(**read))
                                     : std::nullopt;
  }
  return end;
}

ReadStatus ResetProgress(LedPartition& led,
                         const internal::v1::ResetProgressCall& call,
                         RequeuedKeys& keys, v1::QueueReset* reset) {
  if (call.has_standby())
    RETURN_IF_ERROR(CheckClosingAt(led, call.standby().state_version()));
  if (!call.position().has_start()) RETURN_IF_ERROR(led.CheckEndCertain());
  const bool committed = led.progress().settings().read_committed;
  ASSIGN_OR_RETURN(
      Offset offset,
      ResolvePosition(
          led.partition(), call.position(), call.position(), ReadFrom::kLeader,
          committed ? Isolation::kCommitted : Isolation::kUncommitted));
  // Later records may still be replaced by others.
  ASSIGN_OR_RETURN(const Partition::Positions positions,
                   led.partition().Serve(led.epoch()));
  ASSIGN_OR_RETURN(
      offset,
      ReadUnfinishedKeys(led, call.standby(),
                         std::min(offset, positions.high_watermark), keys));
  reset->set_old_offset(led.progress().start().value());
  reset->set_new_offset(offset.value());
  if (call.dry_run()) return absl::OkStatus();
  LOG(INFO) << "A caller resets " << led.Name() << " from offset "
            << reset->old_offset() << " to " << offset;
  led.letters().Disregard({Offset(0), led.progress().end()});
  led.progress().Reset(offset);
  const auto& requeued = call.standby().requeued();
  for (const auto& [unfinished, key] : keys) {
    if (unfinished >= offset) break;
    // A requeued job gets a dead letter if its record is gone (Q10).
    if (std::binary_search(requeued.begin(), requeued.end(),
                           unfinished.value())) {
      led.progress().Requeue(unfinished, key.value_or(0));
    } else if (key.has_value()) {
      led.progress().Resume(unfinished, *key);
    }
  }
  return absl::OkStatus();
}

// Returns whether the record was unfinished before.
ReadStatusOr<bool> RequeueRecord(LedPartition& led, Offset offset, bool dry_run,
                                 RequeuedKeys& keys) {
  queue::QueuePartition& progress = led.progress();
  const queue::Unfinished* const present = progress.unfinished().Find(offset);
  if (present != nullptr && present->state != State::kDead) return true;
  ASSIGN_OR_RETURN(const Partition::Positions positions,
                   led.partition().Serve(led.epoch()));
  std::optional<uint64_t> key;
  ASSIGN_OR_RETURN(const bool removed, led.IsRemoved(offset));
  if (!removed && offset < positions.log_end) {
    if (offset >= progress.end()) return true;
    if (!keys.contains(offset)) {
      ASSIGN_OR_RETURN(const auto record, led.reader().ReadAt(offset));
      if (record.has_value()) key = led.reader().KeyOf(*record);
      keys.emplace(offset, key);
    }
    key = keys.at(offset);
  }
  if (!key.has_value()) {
    return MakeError(
        ErrorCode::kOffsetOutOfRange,
        absl::StrCat("partition ", led.partition().key().partition.value(),
                     " of ", led.partition().topic(),
                     " has no record at offset ", offset.value()),
        "`barnabas queue redrive --republish` appends the copy of a dead "
        "letter instead");
  }
  if (present == nullptr && led.reader().AdmitRoom() <= 0) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(led.Name(), " has too many unfinished records"),
        "let workers finish some, and try again");
  }
  if (dry_run) return false;
  led.letters().Disregard({offset, offset.Next()});
  progress.Requeue(offset, *key);
  return false;
}

ReadStatus ApplyPartitionCall(LedPartition& led, const QueueLeaderCall& call,
                              bool may_wait, RequeuedKeys& keys,
                              LeaderAnswer* answer) {
  RETURN_IF_ERROR(led.CheckRoom());
  if (call.has_settle())
    return SettleRecords(led, call.settle(), answer->mutable_outcomes());
  if (call.has_reset())
    return ResetProgress(led, call.reset(), keys, answer->mutable_reset());
  if (call.has_describe_records()) {
    return DescribeProgress(led, call.describe_records(), may_wait,
                            answer->mutable_progress());
  }
  if (!call.has_requeue()) return MalformedPeerMessage();
  // All records become unfinished together, which keeps the order of a key.
  for (const int64_t offset : call.requeue().offsets()) {
    const ReadStatusOr<bool> planned =
        RequeueRecord(led, Offset(offset), /*dry_run=*/true, keys);
    if (may_wait && planned.download() != nullptr) return planned.status();
    if (!planned.ok()) break;
  }
  answer->mutable_requeued()->set_room(
      std::max<int64_t>(led.reader().AdmitRoom(), 0));
  // A caller continues at the first error, and would repeat the later records.
  absl::StatusOr<bool> unfinished = false;
  for (const int64_t offset : call.requeue().offsets()) {
    unfinished =
        unfinished.ok()
            ? RequeueRecord(led, Offset(offset), call.requeue().dry_run(), keys)
                  .WithoutWaiting()
            : MakeError(ErrorCode::kInvalidRequest,
                        "it was not attempted after an earlier error",
                        "repeat the call without the failed offset");
    v1::RequeueResult& result = *answer->mutable_requeued()->add_results();
    if (unfinished.ok()) {
      result.set_already_unfinished(*unfinished);
    } else {
      *result.mutable_error() = ToProto(unfinished.status());
    }
  }
  return absl::OkStatus();
}

void FinishPartitionCall(LedPartition& led, const absl::Status& applied,
                         LeaderAnswer answer, LeaderDone done) {
  if (!applied.ok()) {
    led.Continue();
    return done(applied);
  }
  led.Commit([answer = std::move(answer),
              done = std::move(done)](const absl::Status& stored) mutable {
    if (!stored.ok()) return done(stored);
    done(std::move(answer));
  });
}

// Repeats a pending call after each download.
void AwaitPartitionCall(LedPartition& waiting, const QueueLeaderCall& call,
                        RequeuedKeys keys, LeaderDone done) {
  if (const absl::Status room = waiting.context().BeginWait(); !room.ok())
    return done(room);
  RunWithDownloads(
      waiting.loop(),
      call.has_describe_records() ? kDescribeDownloadTimeout
                                  : kChangeDownloadTimeout,
      [weak = waiting.weak_from_this(), context = &waiting.context(), call,
       keys = std::move(keys),
       done = std::move(done)](bool may_wait) mutable -> SharedDownload {
        const std::shared_ptr<LedPartition> led = weak.lock();
        if (led == nullptr) {
          context->EndWait();
          done(MakeError(ErrorCode::kLeaderNotAvailable,
                         "the leader has dropped the progress of the queue",
                         "try again in a moment"));
          return nullptr;
        }
        LeaderAnswer answer;
        ReadStatus applied = led->Refresh();
        if (applied.ok())
          applied = ApplyPartitionCall(*led, call, may_wait, keys, &answer);
        if (may_wait && applied.download() != nullptr) {
          led->Continue();
          return applied.download();
        }
        context->EndWait();
        FinishPartitionCall(*led, applied.WithoutWaiting(), std::move(answer),
                            std::move(done));
        return nullptr;
      });
}

}  // namespace

void ServePartitionCall(LedPartition& led, const QueueLeaderCall& call,
                        LeaderDone done) {
  CHECK(led.loaded()) << "calls wait for the progress";
  LeaderAnswer answer;
  RequeuedKeys keys;
  const ReadStatus applied =
      ApplyPartitionCall(led, call, /*may_wait=*/true, keys, &answer);
  if (applied.download() != nullptr)
    return AwaitPartitionCall(led, call, std::move(keys), std::move(done));
  FinishPartitionCall(led, applied.WithoutWaiting(), std::move(answer),
                      std::move(done));
}

void AcknowledgeRecords(LedPartition& led, queue::SessionId session,
                        const std::vector<Acknowledgement>& ranges,
                        LedPartition::Done done) {
  queue::QueuePartition& progress = led.progress();
  // As in Kafka, the finished offsets before all unfinished ones are ignored.
  const Offset start = progress.start();
  absl::Status valid = led.CheckRoom();
  for (const Acknowledgement& range : ranges) {
    if (range.action == Action::kExtend && !progress.settings().renews) {
      valid.Update(MakeError(ErrorCode::kInvalidRequest,
                             "the queue does not permit renewing a lease",
                             "set share.renew.acknowledge.enable=true"));
    }
    for (Offset offset = std::max(range.offsets.begin, start);
         valid.ok() && offset < range.offsets.end; offset = offset.Next()) {
      const queue::Unfinished* const record =
          progress.unfinished().Find(offset);
      if (record != nullptr && record->session == session) continue;
      valid = MakeError(ErrorCode::kLeaseLost,
                        absl::StrCat("offset ", offset.value(),
                                     " is not leased to this share session"),
                        "acknowledge records before their lease ends");
    }
  }
  if (!valid.ok()) return done(valid);

  const queue::Instant now = led.context().Now();
  for (const Acknowledgement& range : ranges) {
    int64_t settled = 0;
    for (Offset offset = std::max(range.offsets.begin, start);
         offset < range.offsets.end; offset = offset.Next()) {
      // Ranges may overlap.
      const queue::Unfinished* const record =
          progress.unfinished().Find(offset);
      if (record == nullptr || record->session != session) continue;
      const queue::LeaseId lease = record->lease;
      progress.Settle(offset, {lease, range.action},
                      lease + range.offsets.begin.value(), now);
      ++settled;
    }
    led.context().CountSettlements(range.action, settled);
  }
  led.Commit(std::move(done));
}

}  // namespace barnabas::broker
