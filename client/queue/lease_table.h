// LeaseTable: the records that a QueueWorker holds, and the calls they need.
//
// It decides how many records to receive, when to extend their leases, and
// which settlements to send together. It makes no calls and reads no clock;
// times are monotonic. Use it on one thread at a time.
//
//   state     event                                next
//   -         OnReceived                           waiting
//   waiting   TryBegin                             running
//   waiting   ReturnWaiting                        finished
//   running   Finish                               finished
//   waiting,  an extension is stored, or fails     the same
//   running     with a temporary error
//   waiting   an extension is refused              removed and reported
//   running   an extension is refused              lost and reported
//   lost      Finish                               removed
//   finished  the settlement is stored             removed
//   finished  it fails with a temporary error      finished
//   finished  it is refused, or has no time left   removed and reported
//
// A record is in at most one call at a time.
//
// An isolated record begins when all earlier ones are settled. Until it is
// settled itself, no other record begins or is received.
#ifndef BARNABAS_CLIENT_QUEUE_LEASE_TABLE_H_
#define BARNABAS_CLIENT_QUEUE_LEASE_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/queues.pb.h"
#include "client/queue/queue_job.h"
#include "proto/types/backoff.h"

namespace barnabas::client {

// The limits of queues.proto.
inline constexpr int32_t kQueueRecordsPerCallMax = 10'000;
inline constexpr absl::Duration kQueueLeaseMin = absl::Seconds(1);
inline constexpr absl::Duration kQueueTimeMax = absl::Hours(12);
inline constexpr size_t kQueueTextBytesMax = 256;

// Whether a call of a worker may succeed later, or through another broker.
bool IsTemporaryQueueError(const absl::Status& status);

class LeaseTable {
 public:
  // While more records wait for a handler, a settlement waits so long for
  // others.
  static constexpr absl::Duration kGatherTime = absl::Milliseconds(5);
  // No record is received while the unanswered settlements exceed both this
  // number and four times the records that the worker may hold.
  static constexpr size_t kUnansweredMin = 64;

  struct Options {
    size_t handlers = 1;
    size_t prefetch = 0;
    // A first delivery is never isolated.
    bool isolate_last_delivery = true;
    // A settlement is repeated for this time, and as long as its lease lasts.
    absl::Duration retry_time = absl::Seconds(30);
    BackoffRange backoff = {};
    uint64_t seed = 0;
  };

  // Only the table changes a lease.
  struct Lease {
    enum class State { kWaiting, kRunning, kFinished, kLost };

    Lease(std::shared_ptr<const v1::PackedDeliveries> common,
          v1::Record&& record, int32_t delivery_count)
        : job(std::move(common), std::move(record), delivery_count) {}

    QueueJob job;
    State state = State::kWaiting;
    Settlement settlement;
    absl::Duration expires;
    absl::Duration finished;
    // The earliest time of its next call.
    absl::Duration due;
    bool in_call = false;
    // Consecutive calls with a temporary error.
    int failures = 0;
  };
  using LeasePointer = std::shared_ptr<Lease>;

  // One call of Settle. It lacks the name of the queue.
  struct Call {
    v1::SettleRequest request;
    // One for each offset of the settlements, in their order.
    std::vector<LeasePointer> leases;
    absl::Duration began;
    absl::Duration shortest_lease = absl::InfiniteDuration();
  };

  // A record that the worker has given up.
  struct Loss {
    LeasePointer lease;
    absl::Status status;
  };

  // Totals since the start.
  struct Counts {
    int64_t received = 0;
    // Settlements and extensions that the broker has confirmed.
    int64_t accepted = 0;
    int64_t released = 0;
    int64_t rejected = 0;
    int64_t returned = 0;
    int64_t extended = 0;
    int64_t lost = 0;
  };

  explicit LeaseTable(const Options& options) : options_(options) {}

  // The number of records for the next Receive. It may be 0.
  int32_t RecordsWanted() const;
  // `records` is the parsed field of `common`, with one for each of its counts.
  void OnReceived(v1::PackedDeliveries common, v1::RecordBatch records,
                  absl::Duration now);

  // Whether an isolated record waits or is not settled.
  bool Isolates() const;
  bool CanBegin() const;
  // Returns the oldest waiting record, or null if none can begin.
  LeasePointer TryBegin();
  void Finish(const LeasePointer& lease, Settlement settlement,
              absl::Duration now);
  void ReturnWaiting(absl::Duration now);
  // No settlement is repeated after `time`.
  void GiveUpAt(absl::Duration time) { give_up_at_ = time; }

  // The times at which the next two methods may return settlements.
  absl::Duration extensions_due() const { return extensions_due_; }
  absl::Duration settlements_due() const { return settlements_due_; }
  // Pass each call that has settlements to OnAnswer.
  Call TakeExtensions(absl::Duration now);
  Call TakeSettlements(absl::Duration now);
  std::vector<Loss> OnAnswer(const Call& call,
                             const absl::StatusOr<v1::SettleResponse>& answer,
                             absl::Duration now);

  // Whether no record waits, runs or lacks the answer to its settlement.
  bool empty() const { return occupied_ == 0 && unanswered_ == 0; }
  const Counts& counts() const { return counts_; }

 private:
  bool IsIsolated(const LeasePointer& lease) const;
  void ScheduleExtension(Lease* lease, absl::Duration due);
  absl::Duration NextAttempt(Lease* lease, absl::Duration now) const;
  // Both return why the record is given up, or OK.
  absl::Status OnExtended(const LeasePointer& lease, absl::Status status,
                          absl::Duration began, absl::Duration now);
  absl::Status OnSettled(const LeasePointer& lease, absl::Status status,
                         absl::Duration now);

  const Options options_;

  // The record that began in isolation and is not settled, or null.
  LeasePointer alone_;
  std::deque<LeasePointer> waiting_;
  // Waiting and running records.
  absl::flat_hash_set<LeasePointer> extended_;
  // Finished records whose settlement is in no call.
  std::vector<LeasePointer> unsent_;
  // The number of records that wait or that a handler has, even if lost.
  size_t occupied_ = 0;
  // The number of finished records.
  size_t unanswered_ = 0;
  absl::Duration extensions_due_ = absl::InfiniteDuration();
  absl::Duration settlements_due_ = absl::InfiniteDuration();
  absl::Duration give_up_at_ = absl::InfiniteDuration();
  Counts counts_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_QUEUE_LEASE_TABLE_H_
