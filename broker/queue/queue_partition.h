// QueuePartition: the progress of one queue in one partition.
//
// Progress is an end offset and the unfinished records below it. All other
// offsets below the end are finished. The leader of the partition reads the
// log, passes in events and the time, and stores what TakeWrite returns.
//
//   state    event                                       next state
//   (new)    Admit                                       waiting
//   (new)    DeliverNew                                  leased
//   waiting  Deliver, when it is ready                   leased
//   leased   accept, skip                                finished
//   leased   skip after a Requeue                        dead
//   leased   extend                                      leased
//   leased   return                                      waiting, one less
//   leased   release or expiry, with deliveries left     waiting, delayed
//   leased   the same without, or reject                 dead
//   waiting  the log loses it                            finished
//   waiting  the same after a Requeue                    dead
//   dead     FinishDead; at once without a topic for it  finished
//   dead     Requeue; also from finished                 waiting
//
// After an expiry, a waiting record can still be settled as if it were leased.
// Only the lease of the latest delivery settles a record (Q4).
#ifndef BARNABAS_BROKER_QUEUE_QUEUE_PARTITION_H_
#define BARNABAS_BROKER_QUEUE_QUEUE_PARTITION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "barnabas/internal/v1/queue_state.pb.h"
#include "broker/queue/queue_settings.h"
#include "broker/queue/queue_types.h"
#include "broker/queue/unfinished_set.h"
#include "proto/types/offsets.h"

namespace barnabas::queue {

// For one partition. Simulations lower them.
struct PartitionLimits {
  // At either of these, no new record is delivered.
  int64_t unfinished_max = 100'000;
  int64_t dead_max = 1000;
  // The reasons of dead records. It keeps a write within one batch.
  int64_t reasons_max = 10'000;
};

// What the records of one response get.
struct Grant {
  LeaseId lease = 0;
  SessionId session = 0;
  int64_t due_ms = 0;
  std::shared_ptr<const std::string> worker_name = nullptr;
};

struct Settlement {
  LeaseId lease = 0;
  Action action = Action::kAccept;
  // The delay of kRelease, or the lease of kExtend. If absent, the settings
  // apply.
  std::optional<int32_t> duration_ms = std::nullopt;
  // May be null.
  std::shared_ptr<const std::string> reason = nullptr;
};

// The hash by which records are ordered. It is stored, and never 0.
uint64_t HashOfKey(std::string_view key);
// Cuts UTF-8 text after kNoteBytesMax bytes. Returns null for an empty text.
std::shared_ptr<const std::string> NoteOf(std::string_view text);

class QueuePartition {
 public:
  // As PartitionLog::EndOfEpoch.
  using EndOfEpoch =
      absl::FunctionRef<std::optional<std::pair<LeaderEpoch, Offset>>(
          LeaderEpoch)>;

  QueuePartition(QueueSettings settings, const PartitionLimits& limits)
      : settings_(std::move(settings)), limits_(limits) {}

  // Call it first, with the answer to `load`. Error: CORRUPT_RECORD.
  absl::Status Load(const internal::v1::QueueCoordinatorAnswer& loaded,
                    const Instant& now);
  void Configure(QueueSettings settings);
  const QueueSettings& settings() const { return settings_; }

  Offset end() const { return Offset(stored_end_.offset()); }
  // The oldest unfinished offset, or the end.
  Offset start() const;
  const internal::v1::ProgressEnd& totals() const { return stored_end_; }
  const UnfinishedSet& unfinished() const { return unfinished_; }

  // Ends the leases and delays that are over. Returns the number of leases.
  int64_t Expire(const Instant& now);

  // How many records may be leased, and how many may become unfinished.
  int64_t LeaseRoom() const;
  int64_t AdmitRoom() const;
  // Returns the lowest ready offset from `from` on. It gives up the records
  // before it that have no deliveries left.
  std::optional<Offset> NextReady(Offset from);
  // Such a record must be alone in its response. It may be a new one.
  bool IsLastDelivery(Offset offset) const;

  Grant NewGrant(SessionId session, std::string_view worker_name,
                 int32_t lease_ms, const Instant& now);
  // Leases a ready record, and returns its number of deliveries.
  int32_t Deliver(Offset offset, const Grant& grant);
  // These three move the end. The offsets that they pass have no records.
  // DeliverNew requires that no unfinished record has the key.
  void DeliverNew(Offset offset, uint64_t key, const Grant& grant);
  void Admit(Offset offset, uint64_t key);
  void Advance(Offset end);
  // The log has no record at a waiting offset.
  void Drop(Offset offset) { Lose(offset); }
  // A waiting record, or the one at the end, cannot be delivered.
  void GiveUpCorrupt(Offset offset, std::string_view reason);

  // `seed` chooses the random part of a back-off.
  Outcome Settle(Offset offset, const Settlement& settlement, uint64_t seed,
                 const Instant& now);
  // The leases of a Kafka client end as if they had expired.
  void EndSession(SessionId session, const Instant& now);
  // The records of this lease have not reached their worker.
  void ReturnLease(LeaseId lease, const Instant& now);
  // The letter is stored. It has no effect if the record has changed since.
  void FinishDead(Offset offset, LeaseId lease);

  // Finishes all offsets below `end`, and no others.
  void Reset(Offset end);
  // For a finished or dead record.
  void Requeue(Offset offset, uint64_t key);
  // After a Reset: the record waits as if it had been admitted.
  void Resume(Offset offset, uint64_t key);
  // The log no longer has the offsets below `start`. Leased and dead records
  // remain. Returns how many offsets it has finished without a result.
  int64_t RemoveBelow(Offset start);
  // The report of all removals so far is stored.
  void NoteRemovalReported();
  // Stores whether there are unread records below `readable_end`.
  void NoteBacklog(Offset readable_end);
  // Whether the next write shows any work that is left to do.
  bool ShowsWork() const {
    return stored_end_.has_backlog() || unfinished_.size() > 0;
  }
  // Goes back to the first offset at which `log` differs from the log that was
  // read so far. Returns by how many offsets.
  int64_t Rewind(OffsetRange log, EndOfEpoch end_of_epoch);
  // Keeps the leader epochs for Rewind. `epoch` has written the last offset
  // below the end.
  void NoteEpoch(LeaderEpoch epoch, EndOfEpoch end_of_epoch);

  // Whether TakeWrite has anything to store.
  bool changed() const { return end_changed_ || unfinished_.changed(); }
  // Returns the next write, without its partition. It only checks the epoch if
  // nothing has changed. Each write must be stored before the next one is sent.
  internal::v1::StoreProgressCall TakeWrite(const Instant& now);

 private:
  // The leased records for which `matches` is true.
  std::vector<Offset> Leased(
      absl::FunctionRef<bool(const Unfinished&)> matches) const;
  void Lease(Offset offset, Unfinished record, const Grant& grant);
  // Ends a delivery that has failed.
  void Fail(Offset offset, Unfinished record, Cause cause,
            const Settlement& settlement, uint64_t seed, const Instant& now);
  void Wait(Offset offset, Unfinished record);
  void GiveUp(Offset offset, Unfinished record);
  // The log has lost a waiting or leased record. Returns false if the record
  // gets a letter.
  bool Lose(Offset offset);
  void CountDeadLetter();
  int64_t BackoffMs(int32_t deliveries, uint64_t seed) const;
  void EraseFrom(Offset offset);

  QueueSettings settings_;
  const PartitionLimits limits_;

  uint64_t epoch_ = 0;
  int64_t last_write_ = 0;
  LeaseId last_lease_ = 0;
  internal::v1::ProgressEnd stored_end_;
  bool end_changed_ = false;
  UnfinishedSet unfinished_;
  // No record below it waits.
  Offset waiting_from_{0};
};

}  // namespace barnabas::queue

#endif  // BARNABAS_BROKER_QUEUE_QUEUE_PARTITION_H_
