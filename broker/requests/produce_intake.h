// ProduceIntake: validates the batches of produce requests and finds their
// partitions.
//
// It runs on the thread that read the request, before anything is posted to a
// partition's loop. It checks size, format, checksum and counts of encoded
// batches. BatchValidator checks their records afterwards, before PostBatches.
// The intake also selects a partition for structured records
// without one, and encodes structured records that are not merged with others.
// Thread-safe.
//
// Errors: those of topic_lookup.h, batch_check.h and append_rules.h, and
// INVALID_REQUEST, also for a batch without payload or with the keys of several
// partitions. A batch with an error is not stored.
#ifndef BARNABAS_BROKER_REQUESTS_PRODUCE_INTAKE_H_
#define BARNABAS_BROKER_REQUESTS_PRODUCE_INTAKE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/producer.pb.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/produced_batch.h"
#include "metadata/access/caller.h"
#include "proto/types/limits.h"
#include "proto/types/units.h"
#include "storage/env/clock.h"

namespace barnabas::broker {

// A received batch. `keeper` owns the memory of `encoded`.
struct IncomingBatch {
  // Its structured records may be moved out.
  v1::ProduceBatch* envelope = nullptr;
  absl::InlinedVector<std::string_view, 8> encoded;
  std::shared_ptr<const void> keeper;
};

// A batch and its partition. The caller sets sink and ticket.
struct RoutedBatch {
  std::shared_ptr<Partition> partition;
  ProducedBatch batch;
  // False while BatchValidator has work to do on the batch.
  bool checked = true;
  // Why BatchValidator has refused it.
  absl::Status refusal = {};
};

// Returns null for an empty id.
inline std::shared_ptr<const BatchTransaction> TransactionOf(
    const std::string& id, bool adds = true, uint64_t connection = 0,
    uint64_t newest_connection = 0) {
  if (id.empty()) return nullptr;
  // A longer id is refused all the same.
  return std::make_shared<BatchTransaction>(
      BatchTransaction{id.substr(0, kTransactionalIdBytesMax + 1), adds,
                       connection, newest_connection});
}

// The intended partition of a batch, as far as it was found.
struct Destination {
  std::string topic;
  std::string topic_id;
  int32_t partition = -1;
  // Set if the partition was found.
  std::optional<TopicPartition> key;
};

// The records of a structured batch that belong to one partition.
struct BatchPart {
  int32_t partition = 0;
  // Their positions in the batch.
  std::vector<int32_t> records;
};

class ProduceIntake {
 public:
  ProduceIntake(const PartitionTable* table, const env::Clock* clock)
      : table_(table), clock_(clock) {}

  // `destination` is set as far as known, also after errors.
  absl::StatusOr<RoutedBatch> Route(const access::Caller& caller,
                                    IncomingBatch incoming,
                                    Destination* destination);

  // The same for one batch of a Kafka client. `keeper` owns its memory.
  absl::StatusOr<RoutedBatch> RouteKafkaBatch(
      const image::ClusterImage& image, const image::TopicState& topic,
      int32_t partition, std::string_view bytes,
      std::shared_ptr<const void> keeper) const;

  // Chooses the partitions for a structured batch that names none, as
  // producer.proto describes. There is at least one part, and the first one has
  // the first record.
  std::vector<BatchPart> Split(const v1::ProduceBatch& batch,
                               const image::TopicState& topic);

 private:
  absl::StatusOr<std::shared_ptr<Partition>> FindDestination(
      const access::Caller& caller, const v1::ProduceBatch& envelope,
      Destination* destination);
  // The caller has set the header, from CheckBatch.
  absl::Status TakeEncoded(IncomingBatch incoming, RoutedBatch* routed) const;
  absl::Status TakeStructured(v1::ProduceBatch* envelope,
                              RoutedBatch* routed) const;

  const PartitionTable* const table_;
  const env::Clock* const clock_;
  // By the hash of the topic. With one counter, a client that alternates
  // between two topics would use half of their partitions.
  std::array<std::atomic<uint32_t>, 1021> turns_{};
};

// Posts every batch to the loop of its partition, with one post per loop.
// A sink gets the `refusal` of its batch, or OVERLOADED if the loop is full.
// `done`, if given, is called once, on any thread, when all partitions have
// their batches. If a loop sleeps, the calling thread appends its batches,
// unless they have more than `at_once_bytes_max`. Appending the default size
// takes no longer than waking the loop.
void PostBatches(std::vector<RoutedBatch> batches,
                 absl::AnyInvocable<void()> done = nullptr,
                 int64_t at_once_bytes_max = 16 * kKiB);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_PRODUCE_INTAKE_H_
