// UnfinishedSet: the unfinished records of one partition of a queue, with the
// indexes that find the next ones, and their stored form.
//
// A waiting record is *ready* if it is due and no earlier record has its key.
// Memory and the time of each change depend on the number of records, and not
// on the distance between their offsets.
//
// The records are stored in kRows rows, which (offset / 1024) mod kRows
// selects. The set remembers which rows have changed.
#ifndef BARNABAS_BROKER_QUEUE_UNFINISHED_SET_H_
#define BARNABAS_BROKER_QUEUE_UNFINISHED_SET_H_

#include <array>
#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "barnabas/internal/v1/queue_state.pb.h"
#include "broker/queue/queue_types.h"
#include "broker/table/round_table.h"
#include "proto/types/offsets.h"

namespace barnabas::queue {

using table::Instant;

inline int64_t MonotonicMs(const Instant& now) {
  return absl::ToInt64Milliseconds(now.monotonic);
}

struct Unfinished {
  State state = State::kWaiting;
  Cause cause = Cause::kNone;
  // A redrive has passed its dead letter, so it needs a new one if it is lost.
  bool requeued = false;
  int32_t deliveries = 0;
  // The monotonic time at which the lease or the delay ends. 0 without either.
  int64_t due_ms = 0;
  // That of the latest delivery.
  LeaseId lease = 0;
  // Only while a Kafka client has the lease. Such a record is stored as due,
  // because these clients settle nothing after a change of the leader.
  SessionId session = 0;
  // The hash of the key, or 0 if the record is not ordered.
  uint64_t key = 0;
  // The name of the worker while leased, and the reason while dead. May be
  // null. Only a reason is stored.
  std::shared_ptr<const std::string> note = nullptr;
};

class UnfinishedSet {
 public:
  using Timer = std::pair<int64_t, Offset>;
  using Rows = google::protobuf::RepeatedPtrField<internal::v1::ProgressRow>;

  // The result is null or valid until the next change.
  const Unfinished* Find(Offset offset) const;
  // Adds or replaces a record. Its key must not change.
  void Put(Offset offset, Unfinished record);
  // The record must exist.
  void Erase(Offset offset);

  int64_t size() const { return size_; }
  int64_t leased() const { return leased_; }
  int64_t delayed() const { return std::ssize(timers_) - leased_; }
  int64_t ready() const { return std::ssize(ready_); }
  int64_t reasons() const { return reasons_; }
  const absl::btree_set<Offset>& dead() const { return dead_; }
  // The leased and the delayed records, by their due times.
  const absl::btree_set<Timer>& timers() const { return timers_; }

  std::optional<Offset> NextReady(Offset from) const;
  // Whether a record with this key is unfinished.
  bool HasKey(uint64_t key) const { return FirstOfKey(key).has_value(); }
  // The first offsets in `range`, in order.
  std::vector<Offset> List(OffsetRange range, size_t count_max) const;

  bool changed() const { return changed_.any(); }
  // Adds the rows that have changed since the last call.
  void TakeChangedRows(const Instant& now, Rows* rows);
  // Call it on an empty set. Error: CORRUPT_RECORD.
  absl::Status Load(const Rows& rows, Offset end, const Instant& now);

 private:
  using Row = absl::btree_map<Offset, Unfinished>;

  std::optional<Offset> FirstOfKey(uint64_t key) const;
  void Index(Offset offset, const Unfinished& record);
  void Unindex(Offset offset, const Unfinished& record);

  std::array<Row, kRows> rows_;
  // The rows that differ from the stored ones, and the stored ones with
  // records.
  std::bitset<kRows> changed_;
  std::bitset<kRows> stored_;

  // Derived from `rows_`.
  absl::btree_set<Offset> ready_;
  absl::btree_set<Offset> dead_;
  absl::btree_set<Timer> timers_;
  absl::btree_set<std::pair<uint64_t, Offset>> keys_;
  int64_t size_ = 0;
  int64_t leased_ = 0;
  int64_t reasons_ = 0;
};

}  // namespace barnabas::queue

#endif  // BARNABAS_BROKER_QUEUE_UNFINISHED_SET_H_
