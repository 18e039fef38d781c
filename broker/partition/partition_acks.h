// PartitionAcks: acknowledgements of stored batches that wait for positions.
//
// A batch with acks=leader waits until the leader's own position has passed its
// end, and one with acks=all until the high watermark has. Every batch gets one
// response; those with the same acks get them in log order. A sink gets
// OnResponsesEnd after each group of its responses. Runs on the partition's
// loop.
//
// A batch that was appended is never reported as failed, because a later leader
// may still have it. If its result remains unknown, the response is
// REQUEST_TIMED_OUT: the client may send it again with the same sequence.
#ifndef BARNABAS_BROKER_PARTITION_PARTITION_ACKS_H_
#define BARNABAS_BROKER_PARTITION_PARTITION_ACKS_H_

#include <cstdint>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/partition/core/waiters.h"
#include "broker/partition/produced_batch.h"
#include "broker/partition/replication_metrics.h"
#include "proto/types/offsets.h"
#include "storage/env/clock.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

class PartitionAcks {
 public:
  // How long a batch waits for the other replicas.
  static constexpr absl::Duration kWaitMax = absl::Seconds(30);

  // Where a batch is stored when it is acknowledged.
  struct Stored {
    v1::Durability durability = v1::DURABILITY_UNSPECIFIED;
    int32_t replicas = 0;
  };
  using Lookup = absl::FunctionRef<Stored(v1::Acks, Offset end)>;

  PartitionAcks(const ReplicationMetrics* metrics, const env::Clock* clock)
      : metrics_(metrics), clock_(clock) {}

  // `batch` was stored at `range`, as a part of `outcome`.
  void Add(const ProducedBatch& batch, OffsetRange range, LeaderEpoch epoch,
           const log::AppendOutcome& outcome);
  // Acknowledges the batches that the positions have passed.
  void Release(Offset own_position, Offset high_watermark, Lookup stored);

  // The batch was not appended.
  void Refuse(const ProducedBatch& batch, const absl::Status& why);
  // Answers all waiting batches with REQUEST_TIMED_OUT. `why` is the reason and
  // may contain the new leader.
  void AbandonAll(const absl::Status& why);
  // The same for the batches that have waited for kWaitMax.
  void AbandonExpired();

  bool Empty() const { return own_.size() + all_.size() == 0; }

 private:
  struct Pending {
    std::shared_ptr<ProduceSink> sink;
    uint64_t ticket;
    v1::Acks acks;
    absl::Duration arrived;
    absl::Duration stored;
    ProduceReceipt receipt;
    // When the leader's own position passed a batch with acks=all.
    absl::Duration synced = absl::InfiniteDuration();
  };
  using Queue = replica::AckQueue<Pending>;

  // `now` is the time of the response.
  void NoteLatency(v1::Acks acks, absl::Duration arrived, absl::Duration now);
  void NoteWaits(const Pending& ack, absl::Duration now);
  void ReleaseQueue(Queue& queue, Offset position, absl::Duration now,
                    Lookup stored);

  const ReplicationMetrics* const metrics_;
  const env::Clock* const clock_;

  // Batches that wait for the leader's own position, and for the high
  // watermark.
  Queue own_;
  Queue all_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PARTITION_ACKS_H_
