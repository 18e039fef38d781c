#include "broker/requests/partition_reader.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "broker/partition/batch_verification.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "storage/log/log_reader.h"

namespace barnabas::broker {
namespace {

ReadStatusOr<Offset> AtTime(const Partition& partition, int64_t timestamp_ms,
                            Offset high_watermark) {
  ASSIGN_OR_RETURN(const std::optional<log::PartitionLog::TimeMatch> match,
                   FindTime(partition, timestamp_ms));
  if (!match.has_value()) return high_watermark;
  return std::min(match->offset, high_watermark);
}

// Copies the other batches to `buffer`, in which `batches` is.
std::string_view RemoveAborted(const log::AbortedList& list, char* buffer,
                               std::string_view batches) {
  const log::AbortedBatches aborted(list);
  size_t kept = 0;
  while (!batches.empty()) {
    // The log has checked the headers.
    const record::BatchHeader header = *record::BatchHeader::Parse(batches);
    const auto size = static_cast<size_t>(header.SizeBytes());
    if (!aborted.Contains(header)) {
      if (buffer + kept != batches.data())
        std::memmove(buffer + kept, batches.data(), size);
      kept += size;
    }
    batches.remove_prefix(size);
  }
  return {buffer, kept};
}

bool HasValidChecksum(const record::BatchView& batch) {
  return record::BatchCrc({&batch.bytes, 1}) == batch.header.crc;
}

}  // namespace

ReadStatusOr<std::optional<log::PartitionLog::TimeMatch>> FindTime(
    const Partition& partition, std::optional<int64_t> timestamp_ms) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log,
                   partition.Log());
  const absl::StatusOr<std::optional<log::PartitionLog::TimeMatch>> match =
      timestamp_ms.has_value() ? log->FindTime(*timestamp_ms)
                               : log->FindTime(log::LargestTime());
  // After the search, because records may have been evicted before it.
  const auto now = partition.Serve(std::nullopt, ReadFrom::kAnyReplica);
  if (match.ok() && partition.remote().HasRecords()) {
    RETURN_IF_ERROR(now.status());
    if (now->log_start < now->local_start)
      return partition.tier().FindTime({now->log_start, now->local_start},
                                       timestamp_ms, *match);
  }
  const std::optional<OffsetRange> range = OffsetRangeOf(match.status());
  if (!range.has_value()) return match;
  return ConfirmDamage(partition, match.status(), range->begin);
}

void FillRecord(const record::RecordView& view, v1::Record* record) {
  record->set_offset(view.offset.value());
  record->set_timestamp_ms(view.timestamp_ms);
  if (view.key.has_value()) record->set_key(std::string(*view.key));
  if (view.value.has_value()) record->set_value(std::string(*view.value));
  for (const record::HeaderView& header_view : view.headers) {
    v1::Header* header = record->add_headers();
    header->set_name(ToUtf8(header_view.name));
    if (header->name() != header_view.name) {
      header->set_raw_name(std::string(header_view.name));
    }
    if (header_view.value.has_value()) {
      header->set_value(std::string(*header_view.value));
    }
  }
}

int64_t BytesAsSent(const v1::Record& record) {
  const size_t size = record.ByteSizeLong();
  return static_cast<int64_t>(
      1 + google::protobuf::io::CodedOutputStream::VarintSize64(size) + size);
}

absl::Status CheckEndKnown(const Partition& partition,
                           const Partition::Positions& now) {
  if (now.end_known) return absl::OkStatus();
  return WithRetryAfter(
      MakeError(ErrorCode::kLeaderNotAvailable,
                absl::StrCat("the leader of partition ",
                             partition.key().partition.value(), " of ",
                             partition.topic(),
                             " changed, and the new one does not know the end "
                             "of the partition yet"),
                "try again in a moment"),
      20);
}

absl::Status CheckNotTruncated(const Partition& partition,
                               LeaderEpoch last_epoch, Offset from) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const log::PartitionLog> log,
                   partition.Log());
  auto known = partition.EndOfEpoch(last_epoch);
  if (!known.has_value() && from > log->facts().log_start) {
    // All epochs in the log are newer. The records that were read are deleted,
    // or the partition has begun again and has others at their offsets.
    std::vector<record::BatchHeader> first;
    RETURN_IF_ERROR(
        log->Check({.from = Offset(0), .bytes_max = 1, .headers = &first},
                   nullptr)
            .status());
    if (!first.empty()) {
      known = {kNoLeaderEpoch,
               std::max(first.front().base_offset, log->facts().log_start)};
    }
  }
  if (!known.has_value() || from <= known->second) return absl::OkStatus();
  // The reader may have these records from a later leader.
  RETURN_IF_ERROR(partition.CheckNotReplaced());
  return WithDivergence(
      MakeError(ErrorCode::kLogTruncated,
                absl::StrCat("partition ", partition.key().partition.value(),
                             " of ", partition.topic(),
                             " no longer contains the records from offset ",
                             known->second.value(),
                             " on that were read before ", from.value()),
                "continue at the offset in the detail"),
      {.offset = known->second, .epoch = known->first});
}

ReadStatusOr<Offset> ResolvePosition(const Partition& partition,
                                     const v1::Position& position,
                                     const v1::Position& otherwise,
                                     ReadFrom source, Isolation isolation) {
  const v1::Position& wanted =
      position.at_case() == v1::Position::AT_NOT_SET ? otherwise : position;
  // Only the leader knows the end.
  const bool needs_end =
      wanted.has_end() || wanted.has_timestamp_ms() || wanted.has_last();
  ASSIGN_OR_RETURN(
      const Partition::Positions now,
      partition.Serve(std::nullopt, needs_end ? ReadFrom::kLeader : source));
  const Offset end = now.EndFor(isolation);
  switch (wanted.at_case()) {
    case v1::Position::kStart:
      return now.log_start;
    case v1::Position::kEnd:
      RETURN_IF_ERROR(CheckEndKnown(partition, now));
      return end;
    case v1::Position::kTimestampMs:
      RETURN_IF_ERROR(CheckEndKnown(partition, now));
      return AtTime(partition, wanted.timestamp_ms(), end);
    case v1::Position::kLast: {
      RETURN_IF_ERROR(CheckEndKnown(partition, now));
      const int64_t last = std::max<int64_t>(0, wanted.last());
      const int64_t held = Distance(now.log_start, end);
      return end.Plus(-std::min(last, held));
    }
    case v1::Position::kOffset:
      break;
    case v1::Position::AT_NOT_SET:
      return now.log_start;
  }
  const Offset offset(wanted.offset());
  if (offset > now.log_end) {
    // The leader may have records that this replica has not copied yet.
    RETURN_IF_ERROR(partition.Serve(std::nullopt).status());
    RETURN_IF_ERROR(partition.CheckNotReplaced());
  }
  if (offset >= now.log_start && offset <= now.log_end) return offset;
  return WithOffsetRange(
      MakeError(
          ErrorCode::kOffsetOutOfRange,
          absl::StrCat("offset ", offset.value(), " of partition ",
                       partition.key().partition.value(), " of ",
                       partition.topic(), " is not in [", now.log_start.value(),
                       ", ", now.log_end.value(), "]"),
          "use an offset in this range, or `start` or `end`"),
      {now.log_start, now.log_end});
}

ReadStatusOr<std::optional<Offset>> ResolveStop(const Partition& partition,
                                                const v1::Position& until,
                                                Isolation isolation) {
  if (until.at_case() == v1::Position::AT_NOT_SET) return std::nullopt;
  if (until.has_offset()) return Offset(until.offset());
  ASSIGN_OR_RETURN(
      const Offset stop,
      ResolvePosition(partition, until, until, ReadFrom::kLeader, isolation));
  return stop;
}

// Encoded batches that are returned as structured records.
struct PartitionReader::Run {
  std::unique_ptr<BufferPool::Buffer> buffer;
  record::BatchReader batches{{}};
  log::AbortedBatches aborted;
  // The batch whose records are returned.
  std::optional<record::BatchView> batch;
  // It is a control batch, or aborted.
  bool skipped = false;
  record::RecordReader decoder;
  // The record that did not fit in the last response. It is returned next.
  bool held = false;
  record::RecordView record;
};

PartitionReader::PartitionReader(std::shared_ptr<Partition> partition,
                                 Offset from, std::optional<Offset> until,
                                 ReadFrom source, Isolation isolation)
    : partition_(std::move(partition)),
      next_(from),
      until_(until),
      source_(source),
      isolation_(isolation) {
  cursor_.next = from;
}
PartitionReader::PartitionReader(PartitionReader&&) noexcept = default;
PartitionReader& PartitionReader::operator=(PartitionReader&&) noexcept =
    default;
PartitionReader::~PartitionReader() = default;

absl::Status PartitionReader::CheckMayGrow() const {
  const absl::Status leads = partition_->CheckNotReplaced();
  if (leads.ok()) return leads;
  ASSIGN_OR_RETURN(const Partition::Positions now, Positions());
  return next_ < now.EndFor(isolation_) ? absl::OkStatus() : leads;
}

void PartitionReader::Release() { run_.reset(); }

void PartitionReader::Seek(Offset offset) {
  Release();
  next_ = offset;
  live_ = false;
}

void PartitionReader::SkipTo(Offset offset) {
  if (offset == next_) return;
  if (run_ == nullptr || !run_->batch.has_value() || offset < next_ ||
      offset >= run_->batch->header.NextOffset())
    return Seek(offset);
  next_ = offset;
  run_->held = run_->held && run_->record.offset >= offset;
}

absl::StatusOr<PartitionRead> PartitionReader::ReadLog(
    int64_t bytes_max, BufferPool* buffers,
    std::unique_ptr<BufferPool::Buffer>* buffer) {
  if (cursor_.next != next_) cursor_ = log::ReadCursor{.next = next_};
  return partition_->Read(
      next_, std::max<int64_t>(bytes_max, 1), &cursor_,
      [&](size_t size) {
        *buffer = buffers->Take(size);
        return (*buffer)->bytes();
      },
      source_, isolation_);
}

absl::StatusOr<ReadResult> PartitionReader::ReadEncoded(const AnswerRoom& room,
                                                        BufferPool* buffers) {
  ReadResult read;
  if (AtEnd() || room.IsFull()) return read;
  if (uses_cache_ && live_) {
    read.cached = partition_->ReadRecent(next_, room.bytes, isolation_);
  }
  if (!read.cached.empty()) {
    read.bytes = read.cached.bytes;
    if (read.bytes > room.bytes && !room.oversize) return ReadResult();
    read.records = Distance(next_, read.cached.next);
    next_ = read.cached.next;
    return read;
  }
  const Offset end = partition_->high_watermark();
  const absl::StatusOr<PartitionRead> stored =
      ReadLog(room.bytes, buffers, &read.buffer);
  if (!stored.ok()) return ConfirmDamage(*partition_, stored.status(), next_);
  if (stored->download != nullptr) {
    read.download = stored->download;
    return read;
  }
  live_ = stored->next_offset >= end;
  // The client cannot check the batches that are left out.
  const bool filters =
      isolation_ == Isolation::kCommitted && !stored->aborted.empty();
  const log::ReadOutcome& whole = *stored;
  const log::ReadOutcome outcome =
      check_encoded_ || filters ? log::IntactPart(whole, next_) : whole;
  if (outcome.bytes.empty() && !stored->bytes.empty()) {
    RETURN_IF_ERROR(VerifyBatchesAt(*partition_, next_, /*bytes_max=*/1));
    return MakeError(
        ErrorCode::kStorageError,
        absl::StrCat("the batch at offset ", next_.value(),
                     " had a wrong checksum in one of two reads"),
        "read it again; check the memory and the disk of the broker");
  }
  const auto bytes = static_cast<int64_t>(outcome.bytes.size());
  if (bytes == 0 || (bytes > room.bytes && !room.oversize)) return ReadResult();
  read.records = Distance(next_, outcome.next_offset);
  next_ = outcome.next_offset;
  read.encoded = filters ? RemoveAborted(stored->aborted, read.buffer->bytes(),
                                         outcome.bytes)
                         : outcome.bytes;
  read.bytes = std::ssize(read.encoded);
  return read;
}

absl::StatusOr<ReadResult> PartitionReader::ReadStructured(
    const AnswerRoom& room, BufferPool* buffers, v1::RecordBatch* records) {
  const Offset begin = next_;
  ReadResult read;
  // Records before an error are returned first. The next read encounters the
  // error again.
  const auto result =
      [&](const absl::Status& status) -> absl::StatusOr<ReadResult> {
    if (next_ == begin && !status.ok()) {
      return ConfirmDamage(*partition_, status, next_);
    }
    return std::move(read);
  };
  bool log_read = false;
  while (!AtEnd() && !room.IsFull()) {
    if (run_ == nullptr) {
      if (std::exchange(log_read, true)) break;
      auto run = std::make_unique<Run>();
      const absl::StatusOr<PartitionRead> outcome =
          ReadLog(room.bytes, buffers, &run->buffer);
      if (!outcome.ok()) return result(outcome.status());
      if (outcome->bytes.empty()) {
        read.download = outcome->download;
        break;
      }
      run->batches = record::BatchReader(outcome->bytes);
      if (isolation_ == Isolation::kCommitted)
        run->aborted = log::AbortedBatches(outcome->aborted);
      run_ = std::move(run);
    }
    const absl::StatusOr<bool> full = GiveOut(room, &read, records);
    if (!full.ok()) {
      run_.reset();
      return result(full.status());
    }
    if (*full) break;
    run_.reset();
  }
  if (AtEnd()) run_.reset();
  return result(absl::OkStatus());
}

absl::StatusOr<bool> PartitionReader::GiveOut(const AnswerRoom& room,
                                              ReadResult* read,
                                              v1::RecordBatch* records) {
  Run& run = *run_;
  while (true) {
    if (!run.batch.has_value()) {
      ASSIGN_OR_RETURN(run.batch, run.batches.Next());
      if (!run.batch.has_value()) return false;
      run.skipped = run.batch->header.IsControl() ||
                    run.aborted.Contains(run.batch->header);
      if (!run.skipped) {
        RETURN_IF_ERROR(run.decoder.OpenGradually(
            run.batch->header, absl::MakeConstSpan(&run.batch->bytes, 1),
            /*check_crc=*/true));
      } else if (!HasValidChecksum(*run.batch)) {
        // Otherwise a damaged control bit would hide the records.
        return MakeError(ErrorCode::kCorruptRecord,
                         absl::StrCat("the batch at offset ", next_.value(),
                                      " has a wrong checksum"),
                         "read it again");
      }
    }
    while (!run.skipped) {
      if (!run.held) {
        ASSIGN_OR_RETURN(const bool more, run.decoder.Next(&run.record));
        if (!more) break;
        if (run.record.offset < next_) continue;
      }
      run.held = true;
      if (until_.has_value() && run.record.offset >= *until_) {
        next_ = *until_;
        return false;
      }
      if (room.records > 0 && read->records >= room.records) return true;
      FillRecord(run.record, records->add_records());
      const int64_t size = BytesAsSent(*records->records().rbegin());
      if (read->bytes + size > room.bytes &&
          (read->bytes > 0 || !room.oversize)) {
        records->mutable_records()->RemoveLast();
        return true;
      }
      read->bytes += size;
      ++read->records;
      next_ = run.record.offset.Next();
      run.held = false;
    }
    next_ = std::max(next_, run.batch->header.NextOffset());
    run.batch.reset();
  }
}

}  // namespace barnabas::broker
