// TransactionGate: decides which batches and markers of transactions a leader
// appends.
//
// It holds a producer's first batch, and those behind it, until the coordinator
// has admitted the partition and named the number of the transaction (T10). An
// admission is for one producer epoch, and ends with its marker or with the
// leader epoch. A marker that the log already has is acknowledged without being
// appended again (T13).
//
// The gate asks the coordinator about each open transaction when the broker
// begins to lead, and then at intervals. It aborts one that the
// coordinator does not know (T6). This happens only after a committed marker
// was lost.
//
// If the log has lost a marker, the gate aborts that transaction before a later
// one can commit its records. It also shows the producers of the log to their
// coordinators, which may have lost records too (T18).
//
// All methods must be called on the partition's loop.
#ifndef BARNABAS_BROKER_PARTITION_TRANSACTION_GATE_H_
#define BARNABAS_BROKER_PARTITION_TRANSACTION_GATE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/partition/produced_batch.h"
#include "broker/partition/transaction_calls.h"
#include "storage/env/event_loop.h"
#include "storage/log/partition_log.h"
#include "storage/record/marker.h"

namespace barnabas::broker {

// Returns the batch with which `marker` is given to Partition::Produce.
ProducedBatch MarkerBatch(const record::Marker& marker,
                          BatchTransaction transaction, const env::Clock& clock,
                          CallbackSink::Done done);

class TransactionGate {
 public:
  static constexpr absl::Duration kAdmissionPatience = absl::Seconds(6);

  // The partition to which the gate belongs.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual std::shared_ptr<void> Share() = 0;
    // As the methods of Partition.
    virtual void Produce(ProducedBatch batch) = 0;
    virtual void ConfirmLeadership(
        LeaderEpoch epoch,
        absl::AnyInvocable<void(const absl::Status&)> done) = 0;
    virtual void Refuse(const ProducedBatch& batch,
                        const absl::Status& why) = 0;
    virtual void OnOrphanAborted(ProducerId producer, Offset first) = 0;
    virtual void OnMarkersLost(Offset from) = 0;
  };

  // `calls` may be null; batches of transactions are then refused.
  TransactionGate(const TopicPartition& key, env::EventLoop* loop,
                  TransactionCalls* calls, Owner* owner)
      : key_(key), loop_(loop), calls_(calls), owner_(owner) {}

  // The broker leads in a new epoch. `log` must be valid until EndTerm.
  void BeginTerm(const log::PartitionLog* log, LeaderEpoch epoch);
  // Refuses the held batches with `why`.
  void EndTerm(const absl::Status& why);

  enum class Verdict {
    kAppend,
    // A marker. Acknowledge it when the present log is committed.
    kRepeated,
    // The gate has refused the batch, or produces it again later.
    kTaken,
  };
  // Call it right before the append, for each batch of a transaction.
  Verdict Check(ProducedBatch* batch);

 private:
  struct Admission {
    // Absent until the coordinator has answered.
    std::optional<TransactionNumber> number;
    // A batch on another connection may be late, so it asks again (T7).
    uint64_t connection = 0;
    // Not empty while the coordinator is asked.
    std::vector<ProducedBatch> held;
    // A marker that has arrived meanwhile.
    TransactionNumber marked = kNoTransaction;
    // A later batch must not overtake a first one that was refused.
    int32_t lowest_sequence = INT32_MAX;
    bool used = true;
  };
  using Key = std::pair<ProducerId, ProducerEpoch>;

  Verdict CheckMarker(const ProducedBatch& batch);
  absl::Status CheckBatch(const ProducedBatch& batch) const;
  void OnAdmitted(const Key& key,
                  const absl::StatusOr<transaction::Answer>& answer);
  // Calls the coordinator. `done` runs on the loop, unless the term has ended.
  void Ask(transaction::Call call, TransactionDone done);
  void ArmInquiry();
  // Asks about the open transactions that began below `end`.
  void Inquire(Offset end);
  void AbortOrphan(ProducerId producer, Offset first);
  // Returns whether it has appended a marker, and the term continues.
  bool TryAbort(ProducerId producer, Offset first, CallbackSink::Done done);
  // Aborts the open transactions whose markers may be lost, according to
  // `known`, which is about the present transaction of `producer`. With
  // `unwritten`, that has no batches yet. The term may end during the call.
  absl::Status AbortUnmarked(ProducerId producer, const BatchTransaction& known,
                             bool unwritten);
  // Sends `compare` to one coordinator, or to all, until they have answered.
  void Compare(std::optional<PartitionIndex> only,
               absl::Duration pause = absl::Milliseconds(20));

  const TopicPartition key_;
  env::EventLoop* const loop_;
  TransactionCalls* const calls_;
  Owner* const owner_;

  // Null unless the broker leads.
  const log::PartitionLog* log_ = nullptr;
  LeaderEpoch epoch_;
  uint64_t term_ = 0;
  std::map<Key, Admission> admissions_;
  bool inquiry_armed_ = false;
  // The coordinators to which `compare` is on its way, and those for which a
  // timer repeats it.
  std::set<PartitionIndex> comparing_;
  std::set<PartitionIndex> retrying_;
  // The loss of records up to this epoch is reported.
  LeaderEpoch reported_ = kNoLeaderEpoch;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_TRANSACTION_GATE_H_
