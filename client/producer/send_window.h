// SendWindow: the batches of one partition that wait for their result.
//
// It keeps the batches in flight and those to send again, in order, and decides
// what a response means for the sequence numbers. It is pure; the sender does
// the sending, waiting and getting identities. After an error, nothing is sent
// until every batch in flight has a result. Then the remaining ones are sent
// again, in order:
//
//   refused permanently  later batches take over its sequence numbers
//   refused temporarily  is sent again with the same number
//   refused, replaced    the new batches are sent with its numbers; later
//                        batches take over the numbers of omitted records
//   sequence unknown to  if it is the oldest: start again with a newer
//     the broker         identity; otherwise a consequence of the first error
//   stream broken        result unknown: is sent again with the same number
//   expired              the callers get an error. Later batches keep their
//                        numbers: if it left a gap, the broker reports it,
//                        and nothing after the gap was stored either
//
// A batch without an answer (stream broken, expired in flight, or the broker's
// REQUEST_TIMED_OUT) is in doubt, until a leader has checked its records. In a
// partition with several replicas, it does not start again with a newer
// identity; its result is "perhaps stored".
//
// From the oldest batch without a result to the newest there are at most
// in_flight_max batches, because the broker remembers that many
// (kBatchesPerProducer). Batches are first sent in order. A sequence number is
// used for another batch only if the first one was certainly not stored.
#ifndef BARNABAS_CLIENT_PRODUCER_SEND_WINDOW_H_
#define BARNABAS_CLIENT_PRODUCER_SEND_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "absl/time/time.h"
#include "client/producer/pending_batch.h"
#include "client/producer/sequencer.h"
#include "proto/types/error_code.h"

namespace barnabas::client {

// What the sender must do after an error response.
enum class Refusal {
  // Return the error to the callers.
  kFailed,
  // Report to the callers that it was stored before.
  kDuplicate,
  // It will be sent again.
  kRetry,
  // The batch is finished, and it is unknown whether it was stored.
  kUncertain,
  // There is no such batch in flight.
  kUnknown,
};

class SendWindow {
 public:
  explicit SendWindow(size_t in_flight_max) : in_flight_max_(in_flight_max) {}

  // Whether no batch is waiting for a result.
  bool IsIdle() const { return in_flight_.empty() && retry_.empty(); }
  // Whether a batch may be sent now: first one from TakeRetry, if there is any,
  // otherwise a new one.
  bool IsOpen() const;
  // Size of the result of TakeRetry; 0 if there is none.
  int64_t FirstRetryBytes() const {
    if (retry_.empty()) return 0;
    return static_cast<int64_t>(retry_.front()->bytes->size());
  }
  // Whether a sent batch, or the one in `frame`, has no result yet.
  bool IsInFlight() const { return !in_flight_.empty(); }
  bool IsInFlight(uint64_t frame) const;
  // The frames of the batches that have no result yet.
  std::vector<uint64_t> FramesInFlight() const;

  // Whether Restart with a newer identity is necessary before anything is sent.
  bool NeedsRestart() const { return needs_restart_ && in_flight_.empty(); }
  const ProducerIdentity& identity() const { return sequencer_.identity(); }
  // Numbers all batches again with `identity`.
  void Restart(const ProducerIdentity& identity);

  // Returns producer and sequence for a new batch. An idle window first adopts
  // `current`.
  record::BatchProducer NextStamp(int32_t records,
                                  const ProducerIdentity& current);
  PendingBatchPtr TakeRetry();
  // `batch` was sent with `frame`, which increases with each call.
  void OnSent(PendingBatchPtr batch, uint64_t frame);

  // The batches in frames [first, last] were stored. Returns them in order,
  // including those whose callbacks were called already, because each has
  // offsets.
  std::vector<PendingBatchPtr> OnStored(uint64_t first, uint64_t last);
  // The batch in `frame` got an error. With kFailed and kDuplicate, `over` gets
  // the batch unless its callbacks were called already. `only_replica` says
  // that no other broker can have the batch.
  Refusal OnRefused(uint64_t frame, ErrorCode code, PendingBatchPtr* over,
                    bool only_replica = false);
  // Returns the batch in `frame`, or null if there is none or it is completed.
  PendingBatch* FindInFlight(uint64_t frame);
  // Sends `parts` instead of the refused batch in `frame`. There is at least
  // one, and they contain records of the batch in their order.
  void Replace(uint64_t frame, std::vector<PendingBatchPtr> parts);
  // The stream ended. All batches in flight are sent again.
  void OnBroken();

  // Takes the batches opened before `moment`, in order. Those in flight are in
  // doubt from then on, also with Clear.
  std::vector<PendingBatchPtr> Expire(absl::Duration moment);
  // Takes all batches, for closing and deleted topics.
  std::vector<PendingBatchPtr> Clear();

 private:
  using Batches = std::deque<PendingBatchPtr>;

  // Adds `batch` to those that are sent again.
  void Repeat(PendingBatchPtr batch);
  bool IsOldest(const PendingBatch& batch) const;
  // Gives the sequence numbers of `records` records that are not stored to the
  // batches after `order`.
  void CloseGap(uint64_t order, int32_t records);
  void ForEach(const std::function<void(PendingBatch*)>& visit);
  PendingBatchPtr TakeInFlight(uint64_t frame);

  const size_t in_flight_max_;
  Sequencer sequencer_;
  Batches in_flight_;
  // Sorted by order.
  Batches retry_;
  uint64_t next_order_ = 1;
  // After an error: nothing is sent until nothing is in flight.
  bool settling_ = false;
  bool needs_restart_ = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_SEND_WINDOW_H_
