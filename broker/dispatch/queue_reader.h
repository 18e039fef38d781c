// QueueReader: reads the log of a partition for one queue, and leases what it
// reads.
//
// Ready records go out before new ones, lowest offset first. Offsets without a
// record are finished without a delivery: markers, aborted records, and what
// compaction has removed (Q8). A batch with a valid checksum and malformed
// records becomes dead. Damaged bytes finish nothing, and give the error of
// ReplicaFallback. It runs on the loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_QUEUE_READER_H_
#define BARNABAS_BROKER_DISPATCH_QUEUE_READER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/dispatch/dispatch_context.h"
#include "broker/dispatch/share_requests.h"
#include "broker/queue/queue_partition.h"
#include "broker/requests/partition_reader.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {

// Whether `status` says that intact bytes cannot be decoded.
bool IsMalformedBatch(const absl::Status& status);

class QueueReader {
 public:
  // For one response.
  struct Room {
    int64_t records = 0;
    // The first record or batch may exceed it.
    int64_t bytes = 0;
    // Whether a batch may exceed `records`.
    bool whole_batches = false;
  };

  // `context` and `progress` must outlive the reader.
  QueueReader(const DispatchContext* context,
              const std::shared_ptr<Partition>& partition,
              queue::QueuePartition* progress);

  // Call it before the other methods, whenever the log may have changed.
  void Update(const Partition::Positions& positions);
  // The offsets that the queue may read.
  OffsetRange readable() const { return readable_; }
  // Whether a Take may lease a record.
  bool HasWork();

  // Both return the number of leased offsets. An error after the first of them
  // is left to the next call.
  absl::StatusOr<int64_t> TakeRecords(Room room, const queue::Grant& grant,
                                      LeaderAnswer* answer);
  absl::StatusOr<int64_t> TakeBatches(Room room, const queue::Grant& grant,
                                      AcquiredBatches* answer);

  // Returns nullopt if the log has no record at a readable offset.
  absl::StatusOr<std::optional<v1::Record>> ReadAt(Offset offset);
  // Returns the next new record, and moves the end of the queue up to it.
  absl::StatusOr<std::optional<v1::Record>> PeekNew();
  // The hash by which the queue orders this record, or 0.
  uint64_t KeyOf(const v1::Record& record) const;
  // Frees the batches that were kept for the next read.
  void ReleaseBatches();

 private:
  // One response while it is filled.
  struct Filling {
    Room room;
    const queue::Grant& grant;
    int64_t leased = 0;
    int64_t bytes = 0;
    // Reads of the log that this call may still make without a result.
    int32_t idle_reads = 0;
    // The end of the last batch in the response.
    Offset batches_end = kNoOffset;

    bool IsFull() const { return leased >= room.records; }
    // Whether `size` further bytes fit. Otherwise the response is full.
    bool Fits(int64_t size);
  };

  int64_t AdmitRoom() const;
  bool MayReadNew() const;
  std::optional<Offset> NextReady(Offset from);
  // Ends the response before or after a record that must be alone in it.
  bool MayAdd(Offset offset, Filling& filling) const;
  Filling Begin(Room room, const queue::Grant& grant) const;
  absl::StatusOr<int64_t> ResultOf(const Filling& filling,
                                   const absl::Status& status) const;

  absl::Status Read(PartitionReader& reader, Offset from,
                    const AnswerRoom& room, v1::RecordBatch* records);
  // Reads up to `count` records at the end of the queue. Malformed ones die.
  absl::Status ReadNew(int64_t count, v1::RecordBatch* records);
  absl::Status AddReadyRecords(Filling& filling, LeaderAnswer* answer);
  absl::Status AddNewRecords(Filling& filling, LeaderAnswer* answer);
  // Makes new records unfinished, until `count` records are ready.
  absl::Status AdmitByKey(int64_t count);

  // Reads stored batches from `from` on.
  absl::StatusOr<ReadResult> ReadBatches(Offset from, int64_t bytes);
  absl::Status AddReadyBatches(Filling& filling, AcquiredBatches* answer);
  absl::Status AddNewBatches(Filling& filling, AcquiredBatches* answer);
  // Adds the batch to the response unless it is there. False if it is full.
  bool AddBatch(const record::BatchHeader& header, std::string_view bytes,
                Filling& filling, AcquiredBatches* answer);

  const DispatchContext* const context_;
  const std::shared_ptr<Partition> partition_;
  queue::QueuePartition* const progress_;

  OffsetRange readable_ = {};
  // For new records, and for all other reads.
  PartitionReader ahead_;
  PartitionReader behind_;
  // An estimate, so that a read of stored batches is not larger than needed.
  int64_t bytes_per_offset_ = 1;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_QUEUE_READER_H_
