// Consumer: reads records of explicitly assigned partitions.
//
// It keeps one fetch stream per broker, prefetches up to a limit, and returns
// records as views into the fetched batches, in offset order for each
// partition. One thread at a time may use it, but Wakeup is thread-safe.
// Without an assignment, Poll returns at once.
//
// Errors of a partition are returned by Poll as PartitionTrouble and do not
// affect the others: OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, and CORRUPT_RECORD
// with the affected offsets (SkipCorrupt continues after them). With
// ConsumerOptions::report_truncation also LOG_TRUNCATED: DivergenceOf(status)
// is the offset from which the log differs from the records that were returned;
// seek there to continue. Lost connections and leader changes are handled
// internally, and so is damage on a broker's disk while another replica may
// have the records. Control batches are not returned.
//
// Each record is returned once per seek. Position is the offset of the next
// record to return. Prefetched data is at most prefetch_bytes plus one frame.
#ifndef BARNABAS_CLIENT_CONSUMER_CONSUMER_H_
#define BARNABAS_CLIENT_CONSUMER_CONSUMER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/consumer/consumer_options.h"
#include "storage/record/record.h"

namespace barnabas::client {

// Records of one partition, in order. Owns the memory that the views refer to.
class ConsumedRecords {
 public:
  virtual ~ConsumedRecords() = default;
  virtual const std::string& topic() const = 0;
  virtual int32_t partition() const = 0;
  virtual int32_t leader_epoch() const = 0;
  virtual int64_t high_watermark() const = 0;
  virtual absl::Span<const record::RecordView> records() const = 0;
  virtual int64_t log_start() const { return 0; }
  // The first offset of the oldest open transaction, or the high watermark.
  virtual int64_t last_stable_offset() const { return high_watermark(); }
};

struct PartitionTrouble {
  ConsumerPartition partition;
  absl::Status status;
};

// Whether the CORRUPT_RECORD of a PartitionTrouble concerns a batch that was
// damaged after it was stored, and of which the broker knows no intact copy.
// Otherwise the producer of the batch has encoded its records wrongly.
bool IsDamagedBatch(const absl::Status& status);

// A partition that cannot be read at the moment. The consumer keeps trying.
struct PartitionDelay {
  ConsumerPartition partition;
  // The reason.
  absl::Status status;
  // How long the partition has not been readable.
  absl::Duration lasted;
};

struct PollOutcome {
  std::vector<std::unique_ptr<ConsumedRecords>> batches;
  std::vector<PartitionTrouble> troubles;
  // Partitions whose end (high watermark) was reached with this call. After a
  // change of the leader, the end is known when the new leader can return all
  // records that the old one acknowledged.
  std::vector<ConsumerPartition> at_end;
  // Partitions that have not been readable for more than a second, reported
  // about once a second. They do not make Poll return early.
  std::vector<PartitionDelay> delays;

  bool Empty() const { return batches.empty() && troubles.empty(); }
};

class Consumer {
 public:
  static absl::StatusOr<std::unique_ptr<Consumer>> Create(
      const ConsumerOptions& options);

  virtual ~Consumer() = default;

  // Replaces the assignment. New partitions begin at `from`.
  virtual absl::Status Assign(absl::Span<const ConsumerPartition> partitions,
                              StartAt from) = 0;
  virtual absl::Status Seek(const ConsumerPartition& partition, StartAt to) = 0;
  virtual absl::Status Pause(const ConsumerPartition& partition) = 0;
  virtual absl::Status Resume(const ConsumerPartition& partition) = 0;
  // Returns the offset of the next record. Asks the broker if it is not known
  // yet.
  virtual absl::StatusOr<int64_t> Position(
      const ConsumerPartition& partition) = 0;
  // Continues after a corrupt batch that Poll reported.
  virtual absl::Status SkipCorrupt(const ConsumerPartition& partition) = 0;

  // Waits up to `timeout` for records, errors or reached ends. Returns at most
  // `records_max` records; 0 selects a suitable number, some thousands.
  virtual absl::StatusOr<PollOutcome> Poll(absl::Duration timeout,
                                           int64_t records_max = 0) = 0;
  // Makes the present or next Poll return at once.
  virtual void Wakeup() = 0;

  virtual absl::Status Close() = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_CONSUMER_H_
