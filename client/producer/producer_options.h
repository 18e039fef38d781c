// ProducerOptions: batching, timeouts and acknowledgements of a producer.
//
// With the defaults, a record is acknowledged by all in-sync replicas and
// stored once. Idempotence requires acknowledgements. Producer::Create
// validates the options.
#ifndef BARNABAS_CLIENT_PRODUCER_PRODUCER_OPTIONS_H_
#define BARNABAS_CLIENT_PRODUCER_PRODUCER_OPTIONS_H_

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client_options.h"
#include "client/producer/delivery.h"
#include "client/producer/key_hash.h"
#include "storage/record/batch_header.h"

namespace barnabas::client {

enum class Acks { kNone, kLeader, kAll };

struct ProducerRecord;

// Sees the records of Send, but not the batches of SendBatch. Both functions
// must be thread-safe, and each may be empty.
struct ProducerInterceptor {
  // Runs within Send, before the partition is chosen, and may change the
  // record. Strings that it adds to `storage` live until the record is copied.
  // An error refuses the record, and Send returns it.
  std::function<absl::Status(ProducerRecord*, std::list<std::string>* storage)>
      on_send;
  // Runs once for each record: before its callback, or within Send if that
  // fails. It must not block.
  std::function<void(std::string_view topic, const absl::StatusOr<Delivery>&)>
      on_acknowledgement;
};

struct ProducerOptions {
  ClientOptions client;
  Acks acks = Acks::kAll;
  bool idempotence = true;
  // A batch is sent when it has this size,
  int64_t batch_size = 256 * 1024;
  // or after this time. Zero means at once if nothing is in flight, otherwise
  // when the response arrives, but after five milliseconds at the latest.
  absl::Duration linger = absl::ZeroDuration();
  // Memory for records that wait or are in flight. It fills when brokers do not
  // answer. While they do, Send waits up to 20 ms when a partition has several
  // unsent batches, unless max_block is zero.
  int64_t buffer_memory = 64 * 1024 * 1024;
  // How long Send waits for memory or metadata.
  absl::Duration max_block = absl::Seconds(60);
  int64_t max_request_bytes = 1024 * 1024;
  // Time from Send to the result, including retries.
  absl::Duration delivery_timeout = absl::Minutes(2);
  record::Codec compression = record::Codec::kNone;
  std::optional<int> compression_level;
  // Chooses the partition of a record that names none, from 0 to `partitions`
  // - 1, or nullopt for the default. Runs within Send and must be thread-safe.
  std::function<std::optional<int32_t>(const ProducerRecord&,
                                       int32_t partitions)>
      partitioner;
  // Called in this order.
  std::vector<ProducerInterceptor> interceptors;
  // Makes all records part of transactions; see Producer::Commit. Create fences
  // earlier producers with this id.
  std::string transactional_id;
  // The broker aborts a transaction that is open for longer. The defaults of
  // max_block and delivery_timeout are raised to this time.
  absl::Duration transaction_timeout = absl::Minutes(1);
  // Assigns keys to partitions where `partitioner` does not choose one.
  KeyHash key_hash = KeyHash::kMurmur2;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_PRODUCER_OPTIONS_H_
