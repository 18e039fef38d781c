#include "broker/dispatch/queue_reader.h"

#include <google/protobuf/arena.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/queue/lease_token.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/remote/remote_reader.h"

namespace barnabas::broker {
namespace {

// It limits what a reader keeps between two calls.
constexpr int64_t kQueueReadBytes = 64 * kKiB;
// So that one call does not occupy the loop for a long aborted transaction.
constexpr int32_t kIdleReadsMax = 64;
// The fields of a Delivery besides its record and the name of its topic.
constexpr int64_t kDeliveryBytes = queue::LeaseToken::kTextBytes + 32;
// Records that are read at once while their keys are not free.
constexpr int64_t kKeyScanRecords = 256;

absl::Status NotReadable(const Partition& partition, Offset offset) {
  if (offset < partition.remote().end) return Downloading();
  return MakeError(ErrorCode::kLeaderNotAvailable,
                   absl::StrCat("the leader cannot read offset ",
                                offset.value(), " at the moment"),
                   "try again in a moment");
}

bool HasRecordsForQueue(const record::BatchHeader& header) {
  return !header.IsControl() && header.record_count > 0;
}

// Appends the record to the serialized RecordBatch of the answer. The record
// must have computed its size.
void AddTaken(const v1::Record& record, int32_t count, LeaderAnswer* answer) {
  using Stream = google::protobuf::io::CodedOutputStream;
  constexpr uint8_t kLengthDelimited = 2;
  std::string& bytes = *answer->mutable_records();
  const size_t begin = bytes.size();
  const uint32_t size = record.GetCachedSize();
  bytes.resize(begin + 1 + Stream::VarintSize32(size) + size);
  auto* const tag = reinterpret_cast<uint8_t*>(&bytes[begin]);
  *tag = v1::RecordBatch::kRecordsFieldNumber << 3 | kLengthDelimited;
  record.SerializeWithCachedSizesToArray(
      Stream::WriteVarint32ToArray(size, tag + 1));
  answer->add_offsets(record.offset());
  answer->add_delivery_counts(count);
}

void AddAcquired(Offset offset, int32_t count, AcquiredBatches* answer) {
  std::vector<AcquiredRange>& ranges = answer->ranges;
  if (ranges.empty() || ranges.back().offsets.end != offset ||
      ranges.back().delivery_count != count)
    ranges.push_back({{offset, offset}, count});
  ranges.back().offsets.end = offset.Next();
}

}  // namespace

bool IsMalformedBatch(const absl::Status& status) {
  return CodeOf(status) == ErrorCode::kCorruptRecord &&
         !IsConfirmedDamage(status) && !remote::IsStoreDamage(status) &&
         OffsetRangeOf(status).has_value();
}

bool QueueReader::Filling::Fits(int64_t size) {
  if (leased > 0 && bytes + size > room.bytes) {
    room.records = leased;
    return false;
  }
  bytes += size;
  return true;
}

QueueReader::QueueReader(const DispatchContext* context,
                         const std::shared_ptr<Partition>& partition,
                         queue::QueuePartition* progress)
    : context_(context),
      partition_(partition),
      progress_(progress),
      ahead_(partition, Offset(0), std::nullopt),
      behind_(partition, Offset(0), std::nullopt) {}

void QueueReader::Update(const Partition::Positions& positions) {
  const Isolation isolation = progress_->settings().read_committed
                                  ? Isolation::kCommitted
                                  : Isolation::kUncommitted;
  if (ahead_.isolation() != isolation) {
    for (PartitionReader* reader : {&ahead_, &behind_}) {
      *reader = PartitionReader(partition_, Offset(0), std::nullopt,
                                ReadFrom::kLeader, isolation);
    }
  }
  readable_ = {positions.log_start, positions.EndFor(isolation)};
}

void QueueReader::ReleaseBatches() {
  ahead_.Release();
  behind_.Release();
}

int64_t QueueReader::AdmitRoom() const {
  return std::min(progress_->AdmitRoom(), context_->AdmitRoom());
}

bool QueueReader::MayReadNew() const {
  return readable_.Contains(progress_->end()) && AdmitRoom() > 0;
}

std::optional<Offset> QueueReader::NextReady(Offset from) {
  const std::optional<Offset> next =
      progress_->NextReady(std::max(from, readable_.begin));
  return next.has_value() && *next < readable_.end ? next : std::nullopt;
}

bool QueueReader::HasWork() {
  return progress_->LeaseRoom() > 0 &&
         (NextReady(Offset(0)).has_value() || MayReadNew());
}

uint64_t QueueReader::KeyOf(const v1::Record& record) const {
  return progress_->settings().ordered && record.has_key()
             ? queue::HashOfKey(record.key())
             : 0;
}

bool QueueReader::MayAdd(Offset offset, Filling& filling) const {
  if (!progress_->IsLastDelivery(offset)) return true;
  filling.room.records = std::max<int64_t>(filling.leased, 1);
  filling.room.whole_batches = false;
  return filling.leased == 0;
}

QueueReader::Filling QueueReader::Begin(Room room,
                                        const queue::Grant& grant) const {
  room.records = std::min(room.records, progress_->LeaseRoom());
  return {.room = room, .grant = grant, .idle_reads = kIdleReadsMax};
}

absl::StatusOr<int64_t> QueueReader::ResultOf(
    const Filling& filling, const absl::Status& status) const {
  if (filling.leased == 0 && !status.ok()) return status;
  context_->CountDeliveries(filling.leased);
  return filling.leased;
}

absl::Status QueueReader::Read(PartitionReader& reader, Offset from,
                               const AnswerRoom& room,
                               v1::RecordBatch* records) {
  BufferPool* const buffers = context_->broker().buffers;
  reader.SkipTo(from);
  absl::Status status = reader.ReadStructured(room, buffers, records).status();
  // A fault of the memory during one read must not make records dead.
  if (IsMalformedBatch(status))
    status = reader.ReadStructured(room, buffers, records).status();
  // Retention has moved on since the last Update.
  if (CodeOf(status) == ErrorCode::kOffsetOutOfRange)
    return NotReadable(*partition_, from);
  RETURN_IF_ERROR(context_->broker().fallback->ForReader(partition_, status));
  if (records->records().empty()) return absl::OkStatus();
  // Only the first record can exceed the room.
  const v1::Record& first = records->records(0);
  if (first.GetCachedSize() <= kBatchBytesMax) return absl::OkStatus();
  const Offset offset(first.offset());
  const absl::Status too_large = MakeError(
      ErrorCode::kCorruptRecord,
      absl::StrCat("the record has ", first.GetCachedSize(),
                   " bytes after decompression; the limit is ", kBatchBytesMax),
      "produce smaller records");
  records->Clear();
  return WithOffsetRange(too_large, {offset, offset.Next()});
}

absl::StatusOr<std::optional<v1::Record>> QueueReader::ReadAt(Offset offset) {
  v1::RecordBatch read;
  const absl::Status status =
      Read(behind_, offset, {.bytes = 1, .records = 1}, &read);
  if (IsMalformedBatch(status) && OffsetRangeOf(status)->begin > offset)
    return std::nullopt;
  RETURN_IF_ERROR(status);
  if (behind_.next() <= offset) return NotReadable(*partition_, offset);
  if (read.records().empty() || read.records(0).offset() != offset.value())
    return std::nullopt;
  return std::make_optional(std::move(*read.mutable_records(0)));
}

absl::Status QueueReader::ReadNew(int64_t count, v1::RecordBatch* records) {
  const Offset from = progress_->end();
  const absl::Status status =
      Read(ahead_, from,
           {.bytes = kQueueReadBytes, .records = std::min(count, AdmitRoom())},
           records);
  if (IsMalformedBatch(status)) {
    const OffsetRange range = *OffsetRangeOf(status);
    if (range.end <= from) return status;
    progress_->Advance(range.begin);
    for (int64_t left = context_->limits().partition.dead_max;
         left > 0 && progress_->end() < range.end && AdmitRoom() > 0; --left)
      progress_->GiveUpCorrupt(progress_->end(), AsStd(status.message()));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(status);
  if (ahead_.next() == from) return NotReadable(*partition_, from);
  progress_->Advance(records->records().empty()
                         ? ahead_.next()
                         : Offset(records->records(0).offset()));
  return absl::OkStatus();
}

absl::StatusOr<std::optional<v1::Record>> QueueReader::PeekNew() {
  for (int32_t reads = 0; reads < kIdleReadsMax && MayReadNew(); ++reads) {
    v1::RecordBatch read;
    RETURN_IF_ERROR(ReadNew(1, &read));
    if (!read.records().empty())
      return std::make_optional(std::move(*read.mutable_records(0)));
  }
  return std::nullopt;
}

absl::StatusOr<int64_t> QueueReader::TakeRecords(Room room,
                                                 const queue::Grant& grant,
                                                 LeaderAnswer* answer) {
  Filling filling = Begin(room, grant);
  absl::Status status = AddReadyRecords(filling, answer);
  if (status.ok()) status = AddNewRecords(filling, answer);
  return ResultOf(filling, status);
}

absl::Status QueueReader::AddReadyRecords(Filling& filling,
                                          LeaderAnswer* answer) {
  const int64_t overhead = kDeliveryBytes + std::ssize(partition_->topic());
  while (!filling.IsFull()) {
    const std::optional<Offset> offset = NextReady(Offset(0));
    if (!offset.has_value()) break;
    absl::StatusOr<std::optional<v1::Record>> read = ReadAt(*offset);
    if (IsMalformedBatch(read.status())) {
      progress_->GiveUpCorrupt(*offset, AsStd(read.status().message()));
      continue;
    }
    RETURN_IF_ERROR(read.status());
    std::optional<v1::Record>& record = *read;
    if (!record.has_value()) {
      progress_->Drop(*offset);
      continue;
    }
    if (!MayAdd(*offset, filling) ||
        !filling.Fits(BytesAsSent(*record) + overhead))
      break;
    AddTaken(*record, progress_->Deliver(*offset, filling.grant), answer);
    ++filling.leased;
  }
  return absl::OkStatus();
}

absl::Status QueueReader::AddNewRecords(Filling& filling,
                                        LeaderAnswer* answer) {
  const int64_t overhead = kDeliveryBytes + std::ssize(partition_->topic());
  // The records that are read beyond those that the response needs.
  int64_t extra = 0;
  while (!filling.IsFull() && filling.idle_reads > 0 && MayReadNew()) {
    const int64_t before = filling.leased;
    google::protobuf::Arena arena;
    auto& read =
        *google::protobuf::Arena::CreateMessage<v1::RecordBatch>(&arena);
    RETURN_IF_ERROR(
        ReadNew(filling.room.records - filling.leased + extra, &read));
    for (const v1::Record& record : read.records()) {
      const Offset offset(record.offset());
      const uint64_t key = KeyOf(record);
      if (key != 0 && progress_->unfinished().HasKey(key)) {
        progress_->Admit(offset, key);
        extra = std::min(2 * extra + 1, kKeyScanRecords);
        continue;
      }
      if (filling.IsFull() || !MayAdd(offset, filling) ||
          !filling.Fits(record.GetCachedSize() + overhead))
        return absl::OkStatus();
      progress_->DeliverNew(offset, key, filling.grant);
      AddTaken(record, 1, answer);
      ++filling.leased;
    }
    // The reader may have passed markers after the last record.
    if (!read.records().empty()) progress_->Advance(ahead_.next());
    if (filling.leased == before) --filling.idle_reads;
  }
  return absl::OkStatus();
}

absl::Status QueueReader::AdmitByKey(int64_t count) {
  for (int32_t reads = 0; reads < kIdleReadsMax && MayReadNew(); ++reads) {
    if (progress_->unfinished().ready() >= count &&
        NextReady(Offset(0)).has_value())
      break;
    v1::RecordBatch read;
    RETURN_IF_ERROR(ReadNew(std::max(count, kKeyScanRecords), &read));
    for (const v1::Record& record : read.records())
      progress_->Admit(Offset(record.offset()), KeyOf(record));
  }
  return absl::OkStatus();
}

absl::StatusOr<int64_t> QueueReader::TakeBatches(Room room,
                                                 const queue::Grant& grant,
                                                 AcquiredBatches* answer) {
  Filling filling = Begin(room, grant);
  const bool ordered = progress_->settings().ordered;
  // Keys are only known from decoded records.
  absl::Status status =
      ordered ? AdmitByKey(filling.room.records) : absl::OkStatus();
  status.Update(AddReadyBatches(filling, answer));
  if (status.ok() && !ordered) status = AddNewBatches(filling, answer);
  return ResultOf(filling, status);
}

absl::StatusOr<ReadResult> QueueReader::ReadBatches(Offset from,
                                                    int64_t bytes) {
  behind_.Seek(from);
  absl::StatusOr<ReadResult> read =
      behind_.ReadEncoded({.bytes = bytes}, context_->broker().buffers);
  if (CodeOf(read.status()) == ErrorCode::kOffsetOutOfRange)
    return NotReadable(*partition_, from);
  RETURN_IF_ERROR(
      context_->broker().fallback->ForReader(partition_, read.status()));
  if (behind_.next() == from) return NotReadable(*partition_, from);
  return read;
}

bool QueueReader::AddBatch(const record::BatchHeader& header,
                           std::string_view bytes, Filling& filling,
                           AcquiredBatches* answer) {
  if (header.NextOffset() == filling.batches_end) return true;
  if (!filling.Fits(header.SizeBytes())) return false;
  answer->batches.append(bytes.substr(0, header.SizeBytes()));
  filling.batches_end = header.NextOffset();
  bytes_per_offset_ =
      header.SizeBytes() / Distance(header.base_offset, header.NextOffset()) +
      1;
  return true;
}

absl::Status QueueReader::AddReadyBatches(Filling& filling,
                                          AcquiredBatches* answer) {
  // The batches of a response are in the order of their offsets.
  Offset from(0);
  while (!filling.IsFull()) {
    std::optional<Offset> offset = NextReady(from);
    if (!offset.has_value()) break;
    ASSIGN_OR_RETURN(const ReadResult read, ReadBatches(*offset, 1));
    // The log has checked the header. An aborted batch is left out.
    const auto header = record::BatchHeader::Parse(read.encoded);
    const bool has_records =
        !read.encoded.empty() && HasRecordsForQueue(*header);
    from = read.encoded.empty() ? behind_.next() : header->NextOffset();
    for (; offset.has_value() && *offset < from;
         offset = NextReady(offset->Next())) {
      if (!has_records || *offset < header->base_offset) {
        progress_->Drop(*offset);
        continue;
      }
      if ((filling.IsFull() && !filling.room.whole_batches) ||
          progress_->LeaseRoom() == 0 || !MayAdd(*offset, filling) ||
          !AddBatch(*header, read.encoded, filling, answer)) {
        filling.room.records = filling.leased;
        return absl::OkStatus();
      }
      AddAcquired(*offset, progress_->Deliver(*offset, filling.grant), answer);
      ++filling.leased;
    }
  }
  return absl::OkStatus();
}

absl::Status QueueReader::AddNewBatches(Filling& filling,
                                        AcquiredBatches* answer) {
  while (!filling.IsFull() && filling.idle_reads > 0 && MayReadNew()) {
    const int64_t before = filling.leased;
    const int64_t wanted =
        std::min((filling.room.records - filling.leased) * bytes_per_offset_,
                 std::min(filling.room.bytes, queue::kReceiveBytesMax));
    ASSIGN_OR_RETURN(
        const ReadResult read,
        ReadBatches(progress_->end(), filling.idle_reads < kIdleReadsMax
                                          ? kQueueReadBytes
                                          : wanted));
    for (std::string_view rest = read.encoded; !rest.empty();) {
      if (filling.IsFull()) return absl::OkStatus();
      const record::BatchHeader header = *record::BatchHeader::Parse(rest);
      progress_->Advance(HasRecordsForQueue(header) ? header.base_offset
                                                    : header.NextOffset());
      int64_t count = std::min(AdmitRoom(), progress_->LeaseRoom());
      while (progress_->end() < header.NextOffset()) {
        const Offset offset = progress_->end();
        if (--count < 0 || (filling.IsFull() && !filling.room.whole_batches) ||
            !MayAdd(offset, filling) ||
            !AddBatch(header, rest, filling, answer))
          return absl::OkStatus();
        progress_->DeliverNew(offset, 0, filling.grant);
        AddAcquired(offset, 1, answer);
        ++filling.leased;
      }
      rest.remove_prefix(header.SizeBytes());
    }
    progress_->Advance(behind_.next());
    if (filling.leased == before) --filling.idle_reads;
  }
  return absl::OkStatus();
}

}  // namespace barnabas::broker
