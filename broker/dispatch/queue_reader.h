// QueueReader: reads the log of a partition for one queue, and leases what it
// reads.
//
// Ready records go out before new ones, lowest offset first. Offsets without a
// record are finished without a delivery: markers, aborted records, and what
// compaction has removed (Q8). A batch with a valid checksum and malformed
// records becomes dead. Damaged bytes finish nothing, and give the error of
// ReplicaFallback.
//
// The reader passes over ready records that it cannot read now. They stay
// unfinished, so the later records of their keys still wait. It runs on the
// loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_QUEUE_READER_H_
#define BARNABAS_BROKER_DISPATCH_QUEUE_READER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/dispatch/dispatch_context.h"
#include "broker/dispatch/share_requests.h"
#include "broker/dispatch/unreadable_ranges.h"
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

  // `context` and `progress` must outlive the reader. `on_pending` gets each
  // download that a read needs. Call Update when it has ended.
  QueueReader(const DispatchContext* context, std::string queue,
              const std::shared_ptr<Partition>& partition,
              queue::QueuePartition* progress,
              std::function<void(const SharedDownload&)> on_pending);

  // Call it before the other methods, whenever the log may have changed.
  void Update(const Partition::Positions& positions);
  // The offsets that the queue may read.
  OffsetRange readable() const { return readable_; }
  // Whether a Take may lease a record.
  bool HasWork();
  // How many further records the partition and the broker let become
  // unfinished.
  int64_t AdmitRoom() const;
  const UnreadableRanges& unreadable() const { return unreadable_; }
  // Returns an unreadable range with a ready record or the next new record, or
  // null. It prefers a range that will soon be readable.
  const UnreadableRanges::Range* FindUnreadableWork() const;

  // Both return the number of leased offsets. The errors of their reads are in
  // unreadable().
  int64_t TakeRecords(Room room, const queue::Grant& grant,
                      LeaderAnswer* answer);
  int64_t TakeBatches(Room room, const queue::Grant& grant,
                      AcquiredBatches* answer);

  // Returns nullopt if the log has no record at a readable offset.
  ReadStatusOr<std::optional<v1::Record>> ReadAt(Offset offset);
  // Returns the next new record, and moves the end of the queue up to it.
  ReadStatusOr<std::optional<v1::Record>> PeekNew();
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

  bool MayReadNew() const;
  std::optional<Offset> NextReady(Offset from);
  // Ends the response before or after a record that must be alone in it.
  bool MayAdd(Offset offset, Filling& filling) const;
  Filling Begin(Room room, const queue::Grant& grant) const;

  // Notes a read of `offset` that has returned nothing, and returns its cause.
  ReadStatus NoteUnreadable(Offset offset,
                            const absl::StatusOr<ReadResult>& read);
  ReadStatus Read(PartitionReader& reader, Offset from, const AnswerRoom& room,
                  v1::RecordBatch* records);
  // Reads up to `count` records at the end of the queue. Malformed ones die.
  ReadStatus ReadNew(int64_t count, v1::RecordBatch* records);
  void AddReadyRecords(Filling& filling, LeaderAnswer* answer);
  void AddNewRecords(Filling& filling, LeaderAnswer* answer);
  // Makes new records unfinished, until `count` records are ready.
  void AdmitByKey(int64_t count);

  // Reads stored batches from `from` on.
  ReadStatusOr<ReadResult> ReadBatches(Offset from, int64_t bytes);
  void AddReadyBatches(Filling& filling, AcquiredBatches* answer);
  void AddNewBatches(Filling& filling, AcquiredBatches* answer);
  // Adds the batch to the response unless it is there. False if it is full.
  bool AddBatch(const record::BatchHeader& header, std::string_view bytes,
                Filling& filling, AcquiredBatches* answer);

  const DispatchContext* const context_;
  const std::string queue_;
  const std::shared_ptr<Partition> partition_;
  queue::QueuePartition* const progress_;
  const std::function<void(const SharedDownload&)> on_pending_;

  OffsetRange readable_ = {};
  // The records below it are evicted.
  Offset local_start_{0};
  UnreadableRanges unreadable_;
  // For new records, and for all other reads.
  PartitionReader ahead_;
  PartitionReader behind_;
  // An estimate, so that a read of stored batches is not larger than needed.
  int64_t bytes_per_offset_ = 1;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_QUEUE_READER_H_
