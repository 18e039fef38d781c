// PartitionReader: reads the records of one partition in order.
//
// It reads from an offset on, structured or encoded, up to an optional stop
// position, and fills responses. FillAnswer serves Poll, Tail and FetchStream.
//
// Responses are limited by the bytes that are sent. A compressed batch is
// decompressed only as far as its records fit in the response; the next
// response continues from there. The memory of a reader is therefore limited by
// the largest batch, not by its decompressed size.
//
// With Isolation::kCommitted it leaves out aborted batches, so it may advance
// without returning a record.
//
// Use it on one thread at a time. Reads may access the disk, so they run
// neither on gRPC's threads nor on the loops of partitions.
//
// Errors: OFFSET_OUT_OF_RANGE with the valid range, NOT_LEADER with a hint,
// errors of the log, and, for structured reads, CORRUPT_RECORD with the offsets
// of a batch with malformed records. After a wrong checksum or header, the
// stored batch is checked, and damage is reported and returned as confirmed
// (batch_verification.h). Errors do not change the position, and
// records before the damage are returned first. A structured read returns no
// record twice and none outside of [from, until).
#ifndef BARNABAS_BROKER_REQUESTS_PARTITION_READER_H_
#define BARNABAS_BROKER_REQUESTS_PARTITION_READER_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/common.pb.h"
#include "barnabas/v1/record.pb.h"
#include "broker/partition/partition.h"
#include "broker/requests/buffer_pool.h"
#include "proto/types/offsets.h"
#include "proto/types/status_macros.h"
#include "storage/log/partition_log.h"
#include "storage/record/batch_reader.h"

namespace barnabas::broker {

inline Isolation IsolationOf(v1::Isolation isolation) {
  return isolation == v1::ISOLATION_READ_UNCOMMITTED ? Isolation::kUncommitted
                                                     : Isolation::kCommitted;
}

// Copies a record into its structured form.
void FillRecord(const record::RecordView& view, v1::Record* record);
// Returns the bytes that a record adds to a response.
int64_t BytesAsSent(const v1::Record& record);

// Returns LEADER_NOT_AVAILABLE while a new leader does not know which records
// earlier leaders have committed. The end would otherwise appear to go back.
absl::Status CheckEndKnown(const Partition& partition,
                           const Partition::Positions& now);

// Returns LOG_TRUNCATED if the client, which continues at `from`, has read
// records that the log does not contain. It read the last one with
// `last_epoch`.
absl::Status CheckNotTruncated(const Partition& partition,
                               LeaderEpoch last_epoch, Offset from);

// Like PartitionLog::FindTime, but confirms and reports damage that it meets.
ReadStatusOr<std::optional<log::PartitionLog::TimeMatch>> FindTime(
    const Partition& partition, std::optional<int64_t> timestamp_ms);

// Returns the present offset for `position`. If it is empty, `otherwise` is
// used, and if that is empty too, the start of the log. A replica that does not
// lead knows only the start and offsets; for other positions, and offsets above
// its log, it returns NOT_LEADER.
ReadStatusOr<Offset> ResolvePosition(
    const Partition& partition, const v1::Position& position,
    const v1::Position& otherwise, ReadFrom source = ReadFrom::kLeader,
    Isolation isolation = Isolation::kUncommitted);

// Returns the present stop offset for `until`, or nullopt if it is empty. The
// offset may be above the end of the log.
ReadStatusOr<std::optional<Offset>> ResolveStop(
    const Partition& partition, const v1::Position& until,
    Isolation isolation = Isolation::kUncommitted);

// The space left in a response.
struct AnswerRoom {
  // Bytes as sent.
  int64_t bytes = 0;
  // For structured reads; 0 means no limit.
  int64_t records = 0;
  // Whether one record, or one encoded batch, may exceed `bytes`. A response
  // without records must permit it, because the reader could otherwise never
  // continue after this record.
  bool oversize = true;

  bool IsFull() const { return bytes <= 0 && !oversize; }
};

// The data added to a response.
struct ReadResult {
  int64_t bytes = 0;
  // For encoded reads, the number of offsets.
  int64_t records = 0;
  // For encoded reads, complete batches in `buffer`, which the caller sends or
  // copies.
  std::string_view encoded;
  std::unique_ptr<BufferPool::Buffer> buffer;
  // Or these, after PartitionReader::UseCache.
  CachedBatches cached;
  // It is set if the reader stands before records that are being downloaded.
  SharedDownload download;
};

class PartitionReader {
 public:
  PartitionReader(std::shared_ptr<Partition> partition, Offset from,
                  std::optional<Offset> until,
                  ReadFrom source = ReadFrom::kLeader,
                  Isolation isolation = Isolation::kCommitted);
  PartitionReader(PartitionReader&&) noexcept;
  PartitionReader& operator=(PartitionReader&&) noexcept;
  ~PartitionReader();

  const std::shared_ptr<Partition>& partition() const { return partition_; }
  // The present positions of the partition.
  absl::StatusOr<Partition::Positions> Positions() const {
    return partition_->Serve(std::nullopt, source_);
  }
  // Returns the error of Partition::CheckNotReplaced if no records are left.
  absl::Status CheckMayGrow() const;
  Offset next() const { return next_; }
  Isolation isolation() const { return isolation_; }
  // Whether the stop position was reached.
  bool AtEnd() const { return until_.has_value() && next_ >= *until_; }
  // Whether there are batches in memory whose records were not all returned
  // yet. Continue with such a reader first, or call Release, because they use
  // memory.
  bool HoldsBatches() const { return run_ != nullptr; }
  // Releases these batches. The next read reads them again.
  void Release();

  void Seek(Offset offset);
  // Like Seek, but a step forward within the present batch keeps that batch.
  void SkipTo(Offset offset);
  // Encoded reads leave the checksums to the client from now on.
  void SkipChecksums() { check_encoded_ = false; }
  // Encoded reads may return cached batches from now on, while the reader keeps
  // up with the producers.
  void UseCache() { uses_cache_ = true; }

  // Reads complete batches.
  absl::StatusOr<ReadResult> ReadEncoded(const AnswerRoom& room,
                                         BufferPool* buffers);

  // Adds records to `records`.
  absl::StatusOr<ReadResult> ReadStructured(const AnswerRoom& room,
                                            BufferPool* buffers,
                                            v1::RecordBatch* records);

 private:
  struct Run;

  // Reads complete batches from next_ on, without moving it.
  absl::StatusOr<PartitionRead> ReadLog(
      int64_t bytes_max, BufferPool* buffers,
      std::unique_ptr<BufferPool::Buffer>* buffer);
  // Returns records of run_ until the response is full (true) or none is left.
  absl::StatusOr<bool> GiveOut(const AnswerRoom& room, ReadResult* read,
                               v1::RecordBatch* records);

  std::shared_ptr<Partition> partition_;
  Offset next_;
  std::optional<Offset> until_;
  ReadFrom source_;
  Isolation isolation_;
  bool check_encoded_ = true;
  bool uses_cache_ = false;
  // The last read of the log has reached the high watermark.
  bool live_ = false;
  log::ReadCursor cursor_;
  std::unique_ptr<Run> run_;
};

// Reads the next records into `answer`, a FetchedPartition or FetchFrame: adds
// structured records and sets the positions of partition and reader. The reader
// does not move if there are no records or none fits.
template <typename Answer>
absl::StatusOr<ReadResult> FillAnswer(v1::Lane lane, const AnswerRoom& room,
                                      BufferPool* buffers,
                                      PartitionReader* reader, Answer* answer) {
  // Checked before the read, so that an error here loses no data.
  ASSIGN_OR_RETURN(const Partition::Positions before, reader->Positions());
  const Offset from = reader->next();
  ASSIGN_OR_RETURN(ReadResult read,
                   lane == v1::LANE_ENCODED
                       ? reader->ReadEncoded(room, buffers)
                       : reader->ReadStructured(room, buffers,
                                                answer->mutable_structured()));
  // The high watermark may have increased since then. It is never below the
  // data that was read.
  const bool advanced = reader->next() != from;
  answer->set_high_watermark(
      (advanced ? std::max(before.high_watermark, reader->next())
                : before.high_watermark)
          .value());
  answer->set_last_stable_offset(
      (advanced && (reader->isolation() == Isolation::kCommitted ||
                    before.stable_end == before.high_watermark)
           ? std::max(before.stable_end, reader->next())
           : before.stable_end)
          .value());
  answer->set_log_start(before.log_start.value());
  answer->set_leader_epoch(before.epoch.value());
  answer->set_next_offset(reader->next().value());
  return read;
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_PARTITION_READER_H_
