#include "broker/queue/unfinished_set.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::queue {
namespace {

using Run = internal::v1::ProgressRowValue::Run;

// So many consecutive offsets share a row.
constexpr int64_t kRowSpan = 1024;

// `keys_` has this offset for a key while one of its records is leased. That
// may be a later record than the first, if the first became unfinished again.
constexpr Offset kLeasedKey = kNoOffset;

size_t RowOf(Offset offset) {
  return static_cast<uint64_t>(offset.value()) / kRowSpan % kRows;
}

bool IsDue(const Unfinished& record) {
  return record.state == State::kWaiting && record.due_ms == 0;
}

bool HasReason(const Unfinished& record) {
  return record.state == State::kDead && record.note != nullptr;
}

// Decides whether the oldest record of a key is ready.
void UpdateFirstOfKey(const UnfinishedSet& records,
                      const absl::btree_set<std::pair<uint64_t, Offset>>& keys,
                      uint64_t key, absl::btree_set<Offset>& ready) {
  auto first = keys.lower_bound({key, kLeasedKey});
  const bool is_leased =
      first != keys.end() && *first == std::pair(key, kLeasedKey);
  if (is_leased) ++first;
  if (first == keys.end() || first->first != key ||
      !IsDue(*records.Find(first->second)))
    return;
  if (is_leased) {
    ready.erase(first->second);
  } else {
    ready.insert(first->second);
  }
}

bool SharesRun(const Unfinished& a, const Unfinished& b) {
  return a.lease == b.lease && a.state == b.state && a.cause == b.cause &&
         a.deliveries == b.deliveries && a.due_ms == b.due_ms &&
         (a.key == 0) == (b.key == 0) && a.requeued == b.requeued &&
         (a.state != State::kDead || a.note == b.note);
}

void BeginRun(Offset offset, const Unfinished& record, const Instant& now,
              Run* run) {
  run->set_offset(offset.value());
  run->set_deliveries(record.deliveries);
  run->set_lease(record.lease);
  run->set_requeued(record.requeued);
  if (record.session != 0) {
    run->set_cause(static_cast<int32_t>(Cause::kExpired));
    return;
  }
  run->set_state(static_cast<int32_t>(record.state));
  run->set_cause(static_cast<int32_t>(record.cause));
  if (record.due_ms != 0)
    run->set_due_ms(now.wall_ms + record.due_ms - MonotonicMs(now));
  if (HasReason(record)) run->set_reason(*record.note);
}

bool IsValid(const Run& run, int32_t row, Offset end) {
  const Offset first(run.offset());
  return first.value() >= 0 && run.count() > 0 &&
         run.count() <= kRowSpan - first.value() % kRowSpan &&
         run.count() <= end.value() - first.value() && RowOf(first) == row &&
         run.state() >= 0 && run.state() <= static_cast<int>(State::kDead) &&
         run.cause() >= 0 && run.cause() <= static_cast<int>(Cause::kRemoved) &&
         run.deliveries() >= 0 && run.deliveries() <= INT16_MAX &&
         run.due_ms() >= 0 &&
         (run.keys().empty() || run.keys_size() == run.count());
}

Unfinished RecordOf(const Run& run, const Instant& now) {
  Unfinished record{.state = static_cast<State>(run.state()),
                    .cause = static_cast<Cause>(run.cause()),
                    .requeued = run.requeued(),
                    .deliveries = run.deliveries(),
                    .lease = run.lease()};
  // The limit applies if the clock of the earlier leader was far ahead.
  const int64_t left_ms =
      std::min<int64_t>(run.due_ms() - std::max<int64_t>(now.wall_ms, 0),
                        int64_t{kDurationMsMax} + kDurationMsMax / 10);
  if (record.state == State::kLeased ||
      (record.state == State::kWaiting && left_ms > 0))
    record.due_ms = MonotonicMs(now) + std::max<int64_t>(left_ms, 1);
  if (record.state == State::kDead && !run.reason().empty())
    record.note = std::make_shared<const std::string>(run.reason());
  return record;
}

}  // namespace

const Unfinished* UnfinishedSet::Find(Offset offset) const {
  const Row& row = rows_[RowOf(offset)];
  const auto found = row.find(offset);
  return found == row.end() ? nullptr : &found->second;
}

void UnfinishedSet::Put(Offset offset, Unfinished record) {
  Row& row = rows_[RowOf(offset)];
  changed_.set(RowOf(offset));
  const size_t before = row.size();
  // Most new records are the last ones of their row.
  Unfinished& entry = row.try_emplace(row.end(), offset)->second;
  if (row.size() == before) {
    CHECK(entry.key == record.key) << "the key of a record does not change";
    Unindex(offset, entry);
  } else {
    ++size_;
    if (record.key != 0) {
      // A record that is unfinished again goes before the others of its key.
      const std::optional<Offset> first = FirstOfKey(record.key);
      if (first.has_value() && *first > offset) ready_.erase(*first);
      keys_.emplace(record.key, offset);
    }
  }
  entry = std::move(record);
  Index(offset, entry);
  if (entry.key != 0) UpdateFirstOfKey(*this, keys_, entry.key, ready_);
}

void UnfinishedSet::Erase(Offset offset) {
  Row& row = rows_[RowOf(offset)];
  changed_.set(RowOf(offset));
  const auto found = row.find(offset);
  CHECK(found != row.end()) << "only an unfinished record can be finished";
  const uint64_t key = found->second.key;
  Unindex(offset, found->second);
  row.erase(found);
  --size_;
  if (key == 0) return;
  keys_.erase({key, offset});
  UpdateFirstOfKey(*this, keys_, key, ready_);
}

void UnfinishedSet::Index(Offset offset, const Unfinished& record) {
  if (record.due_ms != 0)
    timers_.insert(timers_.end(), {record.due_ms, offset});
  if (record.state == State::kLeased) ++leased_;
  if (record.state == State::kDead) dead_.insert(offset);
  if (HasReason(record)) ++reasons_;
  if (record.key == 0) {
    if (IsDue(record)) ready_.insert(offset);
  } else if (record.state == State::kLeased) {
    keys_.emplace(record.key, kLeasedKey);
  }
}

void UnfinishedSet::Unindex(Offset offset, const Unfinished& record) {
  if (record.due_ms != 0) timers_.erase({record.due_ms, offset});
  if (record.state == State::kLeased) --leased_;
  if (record.state == State::kDead) dead_.erase(offset);
  if (HasReason(record)) --reasons_;
  CHECK(leased_ >= 0 && reasons_ >= 0) << "each record is counted once";
  if (IsDue(record)) ready_.erase(offset);
  if (record.key != 0 && record.state == State::kLeased)
    keys_.erase({record.key, kLeasedKey});
}

std::optional<Offset> UnfinishedSet::FirstOfKey(uint64_t key) const {
  const auto first = keys_.lower_bound({key, Offset(0)});
  if (first == keys_.end() || first->first != key) return std::nullopt;
  return first->second;
}

std::optional<Offset> UnfinishedSet::NextReady(Offset from) const {
  const auto next = ready_.lower_bound(from);
  if (next == ready_.end()) return std::nullopt;
  return *next;
}

std::vector<Offset> UnfinishedSet::List(OffsetRange range,
                                        size_t count_max) const {
  std::vector<Offset> offsets;
  for (const Row& row : rows_) {
    size_t count = 0;
    for (auto next = row.lower_bound(range.begin);
         next != row.end() && next->first < range.end && count < count_max;
         ++next, ++count)
      offsets.push_back(next->first);
  }
  std::sort(offsets.begin(), offsets.end());
  offsets.resize(std::min(offsets.size(), count_max));
  return offsets;
}

void UnfinishedSet::TakeChangedRows(const Instant& now, Rows* rows) {
  for (int32_t index = 0; index < kRows; ++index) {
    const Row& row = rows_[index];
    if (!changed_[index] || (row.empty() && !stored_[index])) continue;
    stored_[index] = !row.empty();
    internal::v1::ProgressRowValue value;
    Run* run = nullptr;
    const Unfinished* previous = nullptr;
    for (const auto& [offset, record] : row) {
      if (run == nullptr || run->offset() + run->count() != offset.value() ||
          !SharesRun(*previous, record)) {
        run = value.add_runs();
        BeginRun(offset, record, now, run);
      }
      run->set_count(run->count() + 1);
      if (record.key != 0) run->add_keys(record.key);
      previous = &record;
    }
    internal::v1::ProgressRow* const changed = rows->Add();
    changed->set_index(index);
    changed->set_value(value.SerializeAsString());
  }
  changed_.reset();
}

absl::Status UnfinishedSet::Load(const Rows& rows, Offset end,
                                 const Instant& now) {
  CHECK(size_ == 0) << "progress is loaded into an empty set";
  for (const internal::v1::ProgressRow& row : rows) {
    internal::v1::ProgressRowValue value;
    bool valid = row.index() >= 0 && row.index() < kRows &&
                 value.ParseFromString(row.value());
    for (const Run& run : value.runs()) {
      valid = valid && IsValid(run, row.index(), end);
      if (!valid) break;
      Unfinished record = RecordOf(run, now);
      for (int32_t i = 0; valid && i < run.count(); ++i) {
        const Offset offset(run.offset() + i);
        record.key = run.keys().empty() ? 0 : run.keys(i);
        valid = Find(offset) == nullptr;
        if (valid) Put(offset, record);
      }
    }
    if (!valid) {
      return MakeError(
          ErrorCode::kCorruptRecord,
          absl::StrCat("row ", row.index(),
                       " of the queue's stored progress is malformed"),
          "delete the queue and create it again");
    }
    stored_.set(row.index());
  }
  changed_.reset();
  return absl::OkStatus();
}

}  // namespace barnabas::queue
