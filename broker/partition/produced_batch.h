// ProducedBatch: a batch from a client on its way to a partition's log.
//
// It moves from the thread that read the request to the partition's loop. Every
// batch given to Partition::Produce gets exactly one response through its sink,
// on the partition's loop. The slices are valid as long as `keeper`. `records`
// is null for an encoded batch, and `slices` is empty for structured records.
#ifndef BARNABAS_BROKER_PARTITION_PRODUCED_BATCH_H_
#define BARNABAS_BROKER_PARTITION_PRODUCED_BATCH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/common.pb.h"
#include "barnabas/v1/record.pb.h"
#include "proto/types/offsets.h"
#include "proto/types/transactions.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {

// The acknowledgement of a stored batch.
struct ProduceReceipt {
  Offset base_offset;
  Offset end_offset;
  LeaderEpoch leader_epoch;
  std::optional<int64_t> append_time_ms;
  v1::Durability durability = v1::DURABILITY_UNSPECIFIED;
  bool duplicate = false;
  // Number of replicas that had the batch, as durable as `durability` says.
  int32_t replicas = 0;
};

// Receives responses. `ticket` identifies a batch for the sink.
class ProduceSink {
 public:
  virtual ~ProduceSink() = default;

  virtual void Answer(uint64_t ticket,
                      const absl::StatusOr<ProduceReceipt>& receipt) = 0;
  // No more responses follow for now, so they can be sent.
  virtual void OnResponsesEnd() = 0;
  // Returns an error if the batch would overtake one that its client will send
  // again. See batch_order.h.
  virtual absl::Status CheckFirst(uint64_t /*ticket*/) {
    return absl::OkStatus();
  }
};

// Passes the result of one batch to a callback.
class CallbackSink final : public ProduceSink {
 public:
  using Done = std::function<void(const absl::StatusOr<ProduceReceipt>&)>;

  explicit CallbackSink(Done done) : done_(std::move(done)) {}

  void Answer(uint64_t,
              const absl::StatusOr<ProduceReceipt>& receipt) override {
    done_(receipt);
  }
  void OnResponsesEnd() override {}

 private:
  const Done done_;
};

// The transaction of a batch.
struct BatchTransaction {
  std::string id = {};
  // The batch adds its partition to the transaction. Kafka's old clients do
  // that themselves.
  bool adds = true;
  // For a Kafka client, the number of its connection, and the highest number
  // when the request arrived. Otherwise 0.
  uint64_t connection = 0;
  uint64_t newest_connection = 0;

  // For markers: their number, and the epoch of the transaction's batches.
  TransactionNumber number = kNoTransaction;
  ProducerEpoch epoch = kNoProducerEpoch;
  // Set if the marker aborts the transaction that begins here, because its
  // coordinator does not know it.
  std::optional<Offset> orphan = std::nullopt;
  // For markers: the MarkedEnd of their coordinator.
  LeaderEpoch marked_epoch = kNoLeaderEpoch;
  Offset marked_end = Offset(0);
};

struct MirroredBatches;

struct ProducedBatch {
  std::shared_ptr<ProduceSink> sink;
  uint64_t ticket = 0;
  v1::Acks acks = v1::ACKS_ALL;
  std::optional<LeaderEpoch> leader_epoch;
  // Monotonic times: the broker has read the batch, has posted it to the loop
  // of the partition, and that loop has taken it. Batches that the broker makes
  // itself may lack the last two.
  absl::Duration arrived;
  absl::Duration posted = {};
  absl::Duration taken = {};

  // An encoded batch that has passed CheckBatch and CheckProduced.
  record::BatchHeader header;
  absl::InlinedVector<std::string_view, 8> slices;
  std::shared_ptr<const void> keeper;
  // The size of its memory, if the BatchCache may keep that; otherwise 0.
  int64_t keeper_bytes = 0;
  // See log::AppendInput.
  bool any_first_sequence = false;
  // Null unless the request has named a transactional id.
  std::shared_ptr<const BatchTransaction> transaction;

  // Structured records without a producer id, to be merged with others.
  std::unique_ptr<v1::RecordBatch> records;

  // Instead of both: the batches of a mirror. The sink owns them.
  const MirroredBatches* mirrored = nullptr;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PRODUCED_BATCH_H_
