// BatchCoalescer: merges small requests of structured records into batches.
//
// Structured records without a producer id accumulate here until the
// partition's loop takes them. They are then encoded into few batches, and each
// client gets the offsets of its own records. Records with a producer id are
// not merged, because a batch has only one producer id and sequence. Requests
// are not split and stay in order. Runs on the partition's loop.
//
// Add returns INVALID_RECORD (no record, invalid timestamp), BATCH_TOO_LARGE or
// INVALID_TIMESTAMP, without effect on the other requests.
#ifndef BARNABAS_BROKER_PARTITION_BATCH_COALESCER_H_
#define BARNABAS_BROKER_PARTITION_BATCH_COALESCER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "barnabas/v1/record.pb.h"
#include "broker/partition/produced_batch.h"
#include "storage/log/log_config.h"
#include "storage/record/batch_builder.h"

namespace barnabas::broker {

// An encoded batch and the requests that it contains.
struct GatheredBatch {
  struct Part {
    ProducedBatch from;
    // Its records are [first, first + count) of the batch.
    int32_t first = 0;
    int32_t count = 0;
  };
  std::string bytes;
  std::vector<Part> parts;
};

class BatchCoalescer {
 public:
  // Validates and adds the structured records of one request. `now_ms` replaces
  // missing timestamps. On an error, `batch` is unchanged.
  absl::Status Add(ProducedBatch* batch, const log::LogConfig& config,
                   int64_t now_ms);

  bool Empty() const { return waiting_.empty(); }
  int64_t bytes() const { return bytes_; }

  // Encodes all records into batches of at most `bytes_max`.
  std::vector<GatheredBatch> Drain(int64_t bytes_max);

 private:
  struct Waiting {
    ProducedBatch batch;
    int64_t bytes_max = 0;
  };

  record::BatchBuilder builder_;
  std::vector<Waiting> waiting_;
  int64_t bytes_ = 0;
};

// Validates structured records and returns their largest possible encoded size.
absl::StatusOr<int64_t> CheckStructured(const v1::RecordBatch& records,
                                        const log::LogConfig& config,
                                        int64_t now_ms);

// Appends `records` to `builder`. `now_ms` replaces missing timestamps.
void AppendRecords(const v1::RecordBatch& records, int64_t now_ms,
                   record::BatchBuilder* builder);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_BATCH_COALESCER_H_
