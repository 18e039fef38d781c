#include "broker/queue/queue_partition.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstring>
#include <limits>
#include <vector>

#include "proto/types/split_mix.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::queue {
namespace {

constexpr size_t kAllRecords = std::numeric_limits<size_t>::max();
// The leader epochs that are stored with the end.
constexpr int kStoredEpochsMax = 8;
constexpr uint64_t kLeaseCounterMask = 0xffffffff;

// Whether the settlement repeats the one that has ended the delivery.
bool Repeats(const Unfinished& record, Action action) {
  return (record.cause == Cause::kReleased && action == Action::kRelease) ||
         (record.cause == Cause::kRejected && action == Action::kReject) ||
         (record.cause == Cause::kReturned && action == Action::kReturn) ||
         (record.cause == Cause::kRemoved && action == Action::kSkip);
}

}  // namespace

uint64_t HashOfKey(std::string_view key) {
  uint64_t hash = SplitMix64(key.size());
  while (!key.empty()) {
    uint64_t word = 0;
    const size_t size = std::min(key.size(), sizeof(word));
    std::memcpy(&word, key.data(), size);
    hash = SplitMix64(hash ^ word);
    key.remove_prefix(size);
  }
  return std::max<uint64_t>(hash, 1);
}

std::shared_ptr<const std::string> NoteOf(std::string_view text) {
  if (text.empty()) return nullptr;
  size_t size = std::min(text.size(), kNoteBytesMax);
  // A byte of the form 10xxxxxx continues a character.
  while (size > 0 && size < text.size() &&
         (static_cast<uint8_t>(text[size]) & 0xc0) == 0x80)
    --size;
  return std::make_shared<const std::string>(ToUtf8(text.substr(0, size)));
}

absl::Status QueuePartition::Load(
    const internal::v1::QueueCoordinatorAnswer& loaded, const Instant& now) {
  epoch_ = loaded.progress().epoch();
  last_lease_ = epoch_ & ~kLeaseCounterMask;
  stored_end_ = loaded.progress().end();
  RETURN_IF_ERROR(unfinished_.Load(loaded.rows(), end(), now));
  Configure(settings_);
  return absl::OkStatus();
}

void QueuePartition::Configure(QueueSettings settings) {
  settings_ = std::move(settings);
  while (settings_.dead_letter_topic.empty() && !unfinished_.dead().empty()) {
    unfinished_.Erase(*unfinished_.dead().begin());
    CountDeadLetter();
  }
}

Offset QueuePartition::start() const {
  const std::vector<Offset> oldest = unfinished_.List({Offset(0), end()}, 1);
  return oldest.empty() ? end() : oldest.front();
}

int64_t QueuePartition::Expire(const Instant& now) {
  const int64_t now_ms = MonotonicMs(now);
  int64_t leases = 0;
  while (!unfinished_.timers().empty() &&
         unfinished_.timers().begin()->first <= now_ms) {
    const Offset offset = unfinished_.timers().begin()->second;
    Unfinished record = *unfinished_.Find(offset);
    if (record.state == State::kLeased) {
      ++leases;
      const uint64_t seed = record.lease;
      Fail(offset, std::move(record), Cause::kExpired, {}, seed, now);
    } else {
      record.due_ms = 0;
      unfinished_.Put(offset, std::move(record));
    }
  }
  return leases;
}

int64_t QueuePartition::LeaseRoom() const {
  if (settings_.paused) return 0;
  if (settings_.held) return 0;
  return std::max<int64_t>(settings_.leased_max - unfinished_.leased(), 0);
}

int64_t QueuePartition::AdmitRoom() const {
  if (std::ssize(unfinished_.dead()) >= limits_.dead_max) return 0;
  return std::max<int64_t>(limits_.unfinished_max - unfinished_.size(), 0);
}

std::optional<Offset> QueuePartition::NextReady(Offset from) {
  while (const std::optional<Offset> next = unfinished_.NextReady(from)) {
    const Unfinished& record = *unfinished_.Find(*next);
    if (record.deliveries < settings_.deliveries_max) return next;
    GiveUp(*next, record);
  }
  return std::nullopt;
}

bool QueuePartition::IsLastDelivery(Offset offset) const {
  const Unfinished* const record =
      offset < end() ? unfinished_.Find(offset) : nullptr;
  return (record == nullptr ? 0 : record->deliveries) + 1 >=
         settings_.deliveries_max;
}

Grant QueuePartition::NewGrant(SessionId session, std::string_view worker_name,
                               int32_t lease_ms, const Instant& now) {
  return {++last_lease_, session, MonotonicMs(now) + lease_ms,
          NoteOf(worker_name)};
}

void QueuePartition::Lease(Offset offset, Unfinished record,
                           const Grant& grant) {
  CHECK(grant.lease != 0) << "a delivery has a lease";
  record.state = State::kLeased;
  record.cause = Cause::kNone;
  ++record.deliveries;
  record.due_ms = grant.due_ms;
  record.lease = grant.lease;
  record.session = grant.session;
  record.note = grant.worker_name;
  unfinished_.Put(offset, std::move(record));
}

int32_t QueuePartition::Deliver(Offset offset, const Grant& grant) {
  CHECK(unfinished_.NextReady(offset) == offset)
      << "only a ready record is delivered";
  const Unfinished record = *unfinished_.Find(offset);
  Lease(offset, record, grant);
  return record.deliveries + 1;
}

void QueuePartition::DeliverNew(Offset offset, uint64_t key,
                                const Grant& grant) {
  CHECK(offset >= end()) << "a new record is not below the end";
  CHECK(key == 0 || !unfinished_.HasKey(key))
      << "a record waits for the earlier records of its key";
  Advance(offset.Next());
  Lease(offset, {.key = key}, grant);
}

void QueuePartition::Admit(Offset offset, uint64_t key) {
  CHECK(offset >= end()) << "a new record is not below the end";
  Advance(offset.Next());
  Wait(offset, {.key = key});
}

void QueuePartition::Advance(Offset end) {
  if (end.value() <= stored_end_.offset()) return;
  stored_end_.set_offset(end.value());
  end_changed_ = true;
}

void QueuePartition::GiveUpCorrupt(Offset offset, std::string_view reason) {
  if (offset >= end()) Admit(offset, 0);
  Unfinished record = *unfinished_.Find(offset);
  CHECK(record.state == State::kWaiting)
      << "only a waiting record is given up as corrupt";
  record.cause = Cause::kCorrupt;
  if (unfinished_.reasons() < limits_.reasons_max) record.note = NoteOf(reason);
  GiveUp(offset, std::move(record));
}

Outcome QueuePartition::Settle(Offset offset, const Settlement& settlement,
                               uint64_t seed, const Instant& now) {
  const Unfinished* const found = unfinished_.Find(offset);
  if (found == nullptr)
    return offset < end() ? Outcome::kAlreadyFinished : Outcome::kLeaseLost;
  if (found->lease != settlement.lease || settlement.lease == 0)
    return Outcome::kLeaseLost;
  const Action action = settlement.action;
  if (Repeats(*found, action)) return Outcome::kSettled;
  const bool has_expired =
      found->state == State::kWaiting && found->cause == Cause::kExpired;
  if (found->state != State::kLeased && !has_expired)
    return Outcome::kLeaseLost;
  const bool dies = action == Action::kReject ||
                    (action == Action::kRelease &&
                     found->deliveries >= settings_.deliveries_max);
  if (dies && settlement.reason != nullptr &&
      unfinished_.reasons() >= limits_.reasons_max)
    return Outcome::kTooManyDead;

  if (action == Action::kAccept) {
    unfinished_.Erase(offset);
    stored_end_.set_accepted(stored_end_.accepted() + 1);
    return Outcome::kSettled;
  }
  if (action == Action::kSkip) {
    Lose(offset);
    return Outcome::kSettled;
  }
  Unfinished record = *found;
  if (action == Action::kExtend) {
    record.state = State::kLeased;
    record.cause = Cause::kNone;
    record.due_ms =
        MonotonicMs(now) + settlement.duration_ms.value_or(settings_.lease_ms);
    unfinished_.Put(offset, std::move(record));
  } else if (action == Action::kReturn) {
    Wait(offset, {.cause = Cause::kReturned,
                  .requeued = record.requeued,
                  .deliveries = std::max(record.deliveries - 1, 0),
                  .lease = record.lease,
                  .key = record.key});
  } else {
    Fail(offset, std::move(record),
         action == Action::kReject ? Cause::kRejected : Cause::kReleased,
         settlement, seed, now);
  }
  return Outcome::kSettled;
}

void QueuePartition::Fail(Offset offset, Unfinished record, Cause cause,
                          const Settlement& settlement, uint64_t seed,
                          const Instant& now) {
  record.cause = cause;
  record.session = 0;
  if (cause == Cause::kRejected ||
      record.deliveries >= settings_.deliveries_max) {
    record.note = settlement.reason;
    return GiveUp(offset, std::move(record));
  }
  const int64_t delay_ms = settlement.duration_ms.has_value()
                               ? *settlement.duration_ms
                               : BackoffMs(record.deliveries, seed);
  record.state = State::kWaiting;
  record.due_ms = delay_ms > 0 ? MonotonicMs(now) + delay_ms : 0;
  record.note = nullptr;
  Wait(offset, std::move(record));
}

void QueuePartition::Wait(Offset offset, Unfinished record) {
  waiting_from_ = std::min(waiting_from_, offset);
  unfinished_.Put(offset, std::move(record));
}

int64_t QueuePartition::BackoffMs(int32_t deliveries, uint64_t seed) const {
  const int64_t delay_ms = BackoffMsOf(settings_, deliveries);
  return delay_ms +
         static_cast<int64_t>(SplitMix64(seed) % (delay_ms / 10 + 1));
}

void QueuePartition::GiveUp(Offset offset, Unfinished record) {
  if (settings_.dead_letter_topic.empty()) {
    unfinished_.Erase(offset);
    return CountDeadLetter();
  }
  record.state = State::kDead;
  record.due_ms = 0;
  unfinished_.Put(offset, std::move(record));
}

bool QueuePartition::Lose(Offset offset) {
  Unfinished record = *unfinished_.Find(offset);
  CHECK(record.state != State::kDead) << "a dead record waits for its letter";
  if (!record.requeued || settings_.dead_letter_topic.empty()) {
    unfinished_.Erase(offset);
    return true;
  }
  record.cause = Cause::kRemoved;
  record.session = 0;
  record.note = nullptr;
  GiveUp(offset, std::move(record));
  return false;
}

void QueuePartition::CountDeadLetter() {
  stored_end_.set_dead_letters(stored_end_.dead_letters() + 1);
}

std::vector<Offset> QueuePartition::Leased(
    absl::FunctionRef<bool(const Unfinished&)> matches) const {
  std::vector<Offset> offsets;
  for (const auto& [due_ms, offset] : unfinished_.timers()) {
    const Unfinished& record = *unfinished_.Find(offset);
    if (record.state == State::kLeased && matches(record))
      offsets.push_back(offset);
  }
  return offsets;
}

void QueuePartition::EndSession(SessionId session, const Instant& now) {
  Settlement ending{
      .reason = NoteOf(
          "the share consumer closed its session without settling the record")};
  for (const Offset offset : Leased(
           [&](const Unfinished& each) { return each.session == session; })) {
    if (unfinished_.reasons() >= limits_.reasons_max) ending.reason = nullptr;
    Fail(offset, *unfinished_.Find(offset), Cause::kExpired, ending, session,
         now);
  }
}

void QueuePartition::ReturnLease(LeaseId lease, const Instant& now) {
  for (const Offset offset :
       Leased([&](const Unfinished& each) { return each.lease == lease; }))
    Settle(offset, {lease, Action::kReturn}, /*seed=*/0, now);
}

void QueuePartition::FinishDead(Offset offset, LeaseId lease) {
  const Unfinished* const record = unfinished_.Find(offset);
  if (record == nullptr || record->state != State::kDead ||
      record->lease != lease)
    return;
  unfinished_.Erase(offset);
  CountDeadLetter();
}

void QueuePartition::EraseFrom(Offset offset) {
  for (const Offset each : unfinished_.List({offset, end()}, kAllRecords))
    unfinished_.Erase(each);
}

void QueuePartition::Reset(Offset end) {
  EraseFrom(Offset(0));
  stored_end_.set_offset(end.value());
  stored_end_.clear_epochs();
  end_changed_ = true;
}

void QueuePartition::Requeue(Offset offset, uint64_t key) {
  CHECK(offset < end()) << "all unfinished records are below the end";
  if (unfinished_.Find(offset) != nullptr) {
    CHECK(unfinished_.dead().contains(offset))
        << "only a finished or dead record is requeued";
    unfinished_.Erase(offset);
    CountDeadLetter();
  }
  Wait(offset, {.requeued = settings_.traces_removals, .key = key});
}

void QueuePartition::Resume(Offset offset, uint64_t key) {
  CHECK(offset < end() && unfinished_.Find(offset) == nullptr)
      << "only a finished record is resumed";
  Wait(offset, {.key = key});
}

int64_t QueuePartition::RemoveBelow(Offset start) {
  int64_t removed = std::max<int64_t>(start.value() - end().value(), 0);
  Advance(start);
  if (waiting_from_ < start) {
    for (const Offset offset :
         unfinished_.List({waiting_from_, start}, kAllRecords)) {
      if (unfinished_.Find(offset)->state == State::kWaiting && Lose(offset))
        ++removed;
    }
    waiting_from_ = start;
  }
  if (settings_.held) return 0;
  stored_end_.set_removed(stored_end_.removed() + removed);
  if (removed > 0 && settings_.traces_removals)
    stored_end_.set_removal_unreported(true);
  return removed;
}

void QueuePartition::NoteRemovalReported() {
  stored_end_.set_removal_unreported(false);
  end_changed_ = true;
}

void QueuePartition::NoteBacklog(Offset readable_end) {
  const bool has_backlog = !settings_.held && end() < readable_end;
  end_changed_ |= has_backlog != stored_end_.has_backlog();
  stored_end_.set_has_backlog(has_backlog);
}

int64_t QueuePartition::Rewind(OffsetRange log, EndOfEpoch end_of_epoch) {
  const Offset before = end();
  Offset equal = std::min(before, log.end);
  const auto& epochs = stored_end_.epochs();
  for (auto own = epochs.rbegin(); own != epochs.rend(); ++own) {
    const auto found = end_of_epoch(LeaderEpoch(own->epoch()));
    // All records of the log are newer than those that were read.
    equal = std::min(equal, found.has_value() ? found->second : log.begin);
    if (!found.has_value() || found->first.value() == own->epoch()) break;
    equal = std::min(equal, Offset(own->start()));
  }
  equal = std::max(equal, std::min(before, log.begin));
  if (equal == before) return 0;
  EraseFrom(equal);
  stored_end_.set_offset(equal.value());
  stored_end_.clear_epochs();
  end_changed_ = true;
  return Distance(equal, before);
}

void QueuePartition::NoteEpoch(LeaderEpoch epoch, EndOfEpoch end_of_epoch) {
  auto& epochs = *stored_end_.mutable_epochs();
  if (!epochs.empty() && epochs.rbegin()->epoch() == epoch.value()) return;
  epochs.Clear();
  while (epochs.size() < kStoredEpochsMax) {
    const auto earlier = end_of_epoch(epoch.Plus(-1));
    internal::v1::LogEpoch* const entry = epochs.Add();
    entry->set_epoch(epoch.value());
    if (!earlier.has_value()) break;
    entry->set_start(earlier->second.value());
    epoch = earlier->first;
  }
  std::reverse(epochs.begin(), epochs.end());
}

internal::v1::StoreProgressCall QueuePartition::TakeWrite(const Instant& now) {
  internal::v1::StoreProgressCall write;
  write.set_epoch(epoch_);
  if (changed()) {
    ++last_write_;
    *write.mutable_end() = stored_end_;
    end_changed_ = false;
    unfinished_.TakeChangedRows(now, write.mutable_rows());
  }
  write.set_number(last_write_);
  return write;
}

}  // namespace barnabas::queue
