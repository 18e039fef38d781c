// Producer: sends records to topics, in batches.
//
// Records of a partition are collected into a batch (batch_size, linger), sent
// on one stream per broker, and acknowledged by callback. With idempotence, the
// default, retries cause no duplicates and preserve the order within a
// partition.
//
// Threads: all methods are thread-safe. The owner destroys the producer after
// all other calls have returned. Callbacks run on the producer's threads, once
// for each record, never while Send holds a lock. They must not block. A
// callback may call Send, which then fails instead of waiting for memory or
// metadata.
//
// Errors: Send returns OVERLOADED if buffer_memory is full for longer than
// max_block, INVALID_REQUEST after Close, and BATCH_TOO_LARGE for a record
// above max_request_bytes. All later errors go to the callback: the broker's
// error, or REQUEST_TIMED_OUT after delivery_timeout. If an attempt to send the
// record got no answer, the error is always REQUEST_TIMED_OUT, and its message
// says that the record may have been stored.
//
// Every accepted record gets exactly one callback. Flush returns OK only if all
// records accepted before it were acknowledged. Close reports every record that
// was not sent.
#ifndef BARNABAS_CLIENT_PRODUCER_PRODUCER_H_
#define BARNABAS_CLIENT_PRODUCER_PRODUCER_H_

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/producer/delivery.h"
#include "client/producer/producer_options.h"
#include "client/producer/producer_record.h"
#include "storage/record/record.h"

namespace barnabas::v1 {
class AddOffsetsRequest;
}  // namespace barnabas::v1

namespace barnabas::client {

// The result of Producer::SendMany.
struct [[nodiscard]] SendOutcome {
  // So many records from the beginning were accepted.
  size_t accepted = 0;
  // OK if all were accepted, otherwise why the next one was not.
  absl::Status status;
};

class Producer {
 public:
  // Validates the options and connects to a broker.
  static absl::StatusOr<std::unique_ptr<Producer>> Create(
      const ProducerOptions& options);

  // Closes the producer. Waits at most for delivery_timeout.
  virtual ~Producer() = default;

  // Accepts one record. If it returns OK, `callback` will be called.
  virtual absl::Status Send(const ProducerRecord& record,
                            DeliveryCallback callback) = 0;
  // The same without a callback. Errors are counted in facts(), and Flush and
  // Close return the first one.
  virtual absl::Status Send(const ProducerRecord& record) = 0;
  // The same with a future.
  std::future<absl::StatusOr<Delivery>> SendFuture(
      const ProducerRecord& record);

  // Sends the records in order, like Send, and stops at the first error. It is
  // faster where consecutive records have the same topic and name the same
  // partition, or have neither partition nor key. `callbacks` is empty, or has
  // an entry for each record, which may be null. Those of accepted records are
  // moved out. Records that were not accepted can be sent again with theirs.
  virtual SendOutcome SendMany(absl::Span<const ProducerRecord> records,
                               absl::Span<DeliveryCallback> callbacks = {});

  // Sends an encoded batch, for mirroring, connectors and benchmarks. With
  // idempotence, producer and sequence are set here.
  virtual absl::Status SendBatch(std::string_view topic, int32_t partition,
                                 std::string batch,
                                 DeliveryCallback callback) = 0;

  // Waits until all accepted records have a result. Returns the first error
  // since the last Flush.
  virtual absl::Status Flush(absl::Duration timeout) = 0;

  // The methods of transactions need ProducerOptions::transactional_id. The
  // first record or offset begins a transaction. No thread may send while
  // Commit or Abort runs. After PRODUCER_FENCED, close the producer.
  //
  // Adds the result of GroupConsumer::Offsets to the transaction.
  virtual absl::Status AddOffsets(const v1::AddOffsetsRequest& offsets);
  // Flushes and commits. If a record or an offset has failed, or the broker has
  // aborted the transaction, it returns TRANSACTION_ABORTED, and the next one
  // may begin. After REQUEST_TIMED_OUT the outcome is unknown: call it again,
  // because Send fails until then. With `await_visible`, it also waits up to 5
  // s until readers get the records.
  virtual absl::Status Commit(bool await_visible = false);
  // Flushes and aborts. Close does this too with an open transaction.
  virtual absl::Status Abort();

  // Flushes and closes the producer. Later calls fail. Can be called
  // repeatedly.
  virtual absl::Status Close(absl::Duration timeout) = 0;

  struct Facts {
    int64_t records_accepted = 0;
    int64_t records_acknowledged = 0;
    int64_t records_failed = 0;
    int64_t batches_sent = 0;
    int64_t retries = 0;
    int64_t buffered_bytes = 0;
  };
  virtual Facts facts() const = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_PRODUCER_H_
