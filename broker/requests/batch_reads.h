// Reads the stored batches of several partitions for one response, for clients
// that may not check checksums and cannot report damage.
//
// Large parts stay in their files; see PartitionLog::ReadRange. The thread of a
// connection calls ReadCached, and leaves the rest to ReadFromDisk on a reading
// loop. Errors of a partition are in its BatchRead. Damage is confirmed and
// reported, and gives the error of ReplicaFallback.
//
// The empty batches of compaction and of mirrors are left out, because
// kafka-go fails on two in a row. If there are no others, a commit marker
// without a producer takes their place, so that the client moves past them.
#ifndef BARNABAS_BROKER_REQUESTS_BATCH_READS_H_
#define BARNABAS_BROKER_REQUESTS_BATCH_READS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/partition/partition.h"
#include "broker/requests/broker_context.h"
#include "broker/requests/buffer_pool.h"
#include "proto/types/units.h"
#include "storage/log/partition_log.h"

namespace barnabas::broker {

// Complete batches in a file or in a buffer.
struct OutgoingRecords {
  std::optional<log::FileRange> range = std::nullopt;
  std::unique_ptr<BufferPool::Buffer> buffer = nullptr;
  int64_t size = 0;
};

struct BatchRead {
  std::shared_ptr<Partition> partition;
  ReadFrom source = ReadFrom::kLeader;
  Offset from;
  int64_t bytes_max = 0;
  // It moves only if there is a result.
  log::ReadCursor cursor;
  Isolation isolation = Isolation::kUncommitted;
  // The client may take a marker for a record, unless it is below `from`.
  bool shows_markers = false;

  // The result is in `few_bytes` if it is small, and otherwise in `records`. It
  // is empty if the next batch exceeds a limit.
  absl::Status status = {};
  std::string few_bytes = {};
  OutgoingRecords records = {};
  Offset next = from;
  log::AbortedList aborted = {};

  int64_t size() const { return std::ssize(few_bytes) + records.size; }
};

class BatchReads {
 public:
  // Below this size, copying costs less than another system call.
  static constexpr int64_t kRangeBytesMin = 32 * kKiB;
  // What is read into memory for one response, apart from its last batch.
  static constexpr int64_t kCopiedBytesMax = 8 * kMiB;

  // The first batch is returned even if it exceeds a limit. Without `ranges`,
  // everything is read into memory.
  BatchReads(const BrokerContext* context, std::vector<BatchRead> reads,
             int64_t bytes_max, bool ranges)
      : context_(context),
        ranges_(ranges),
        reads_(std::move(reads)),
        bytes_left_(bytes_max) {}

  // Never waits for a disk. Returns false if reads remain.
  bool ReadCached();
  void ReadFromDisk();

  std::vector<BatchRead>& reads() { return reads_; }
  int64_t bytes() const { return bytes_; }
  // Whether kCopiedBytesMax has kept reads()[i] from being read.
  bool IsPostponed(size_t i) const { return i >= done_ && copies_left_ <= 0; }

 private:
  bool IsDone() const;
  absl::Status Read(BatchRead& read);
  // Reads once, from `read.next` on, and replaces the result.
  absl::Status ReadOnce(BatchRead& read, int64_t bytes_max);

  const BrokerContext* const context_;
  const bool ranges_;

  std::vector<BatchRead> reads_;
  size_t done_ = 0;
  int64_t bytes_ = 0;
  int64_t bytes_left_;
  int64_t copies_left_ = kCopiedBytesMax;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_BATCH_READS_H_
