#include "broker/dispatch/queue_reader.h"

#include <glog/logging.h>
#include <google/protobuf/arena.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_verification.h"
#include "broker/queue/lease_token.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/record/batch_reader.h"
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

absl::Status NotReadable(Offset offset) {
  return MakeError(ErrorCode::kLeaderNotAvailable,
                   absl::StrCat("the leader cannot read offset ",
                                offset.value(), " at the moment"),
                   "try again in a moment");
}

bool HasRecordsForQueue(const record::BatchHeader& header) {
  return !header.IsControl() && header.record_count > 0;
}

// The offsets at which a stored batch has a record for a queue. The gaps that
// compaction leaves must not be leased: some clients never acknowledge them.
class OffsetsWithRecords {
 public:
  // `bytes` begin with the batch.
  OffsetsWithRecords(const record::BatchHeader& header, std::string_view bytes)
      : batch_{header.base_offset, header.NextOffset()} {
    if (!HasRecordsForQueue(header)) {
      listed_.emplace();
    } else if (header.record_count < Distance(batch_.begin, batch_.end)) {
      // A malformed batch goes out as a whole, and the client reports it.
      if (auto read = List(header, bytes.substr(0, header.SizeBytes()));
          read.ok())
        listed_ = *std::move(read);
    }
  }

  // Returns the first one from `from` on, or the end of the batch.
  Offset First(Offset from) const {
    if (!listed_.has_value()) return std::clamp(from, batch_.begin, batch_.end);
    const auto found = std::lower_bound(listed_->begin(), listed_->end(), from);
    return found == listed_->end() ? batch_.end : *found;
  }

 private:
  static absl::StatusOr<std::vector<Offset>> List(
      const record::BatchHeader& header, std::string_view bytes) {
    record::RecordReader reader;
    RETURN_IF_ERROR(
        reader.OpenGradually(header, {&bytes, 1}, /*check_crc=*/false));
    std::vector<Offset> offsets;
    for (record::RecordView view;;) {
      ASSIGN_OR_RETURN(const bool found, reader.Next(&view));
      if (!found) break;
      offsets.push_back(view.offset);
    }
    std::sort(offsets.begin(), offsets.end());
    return offsets;
  }

  const OffsetRange batch_;
  // Absent if every offset counts.
  std::optional<std::vector<Offset>> listed_;
};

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

QueueReader::QueueReader(const DispatchContext* context, std::string queue,
                         const std::shared_ptr<Partition>& partition,
                         queue::QueuePartition* progress,
                         std::function<void(const SharedDownload&)> on_pending)
    : context_(context),
      queue_(std::move(queue)),
      partition_(partition),
      progress_(progress),
      on_pending_(std::move(on_pending)),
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
  local_start_ = positions.local_start;
  if (!unreadable_.all().empty()) unreadable_.Update(context_->Monotonic());
}

void QueueReader::ReleaseBatches() {
  ahead_.Release();
  behind_.Release();
}

int64_t QueueReader::AdmitRoom() const {
  return std::min(progress_->AdmitRoom(),
                  context_->AdmitRoom(queue_, progress_->unfinished().size()));
}

bool QueueReader::MayReadNew() const {
  return readable_.Contains(progress_->end()) && AdmitRoom() > 0 &&
         unreadable_.FindBlocking(progress_->end()) == nullptr;
}

std::optional<Offset> QueueReader::NextReady(Offset from) {
  from = std::max(from, readable_.begin);
  while (true) {
    const std::optional<Offset> next = progress_->NextReady(from);
    if (!next.has_value() || *next >= readable_.end) return std::nullopt;
    const UnreadableRanges::Range* const passed =
        unreadable_.FindBlocking(*next);
    if (passed == nullptr) return next;
    from = passed->end;
  }
}

const UnreadableRanges::Range* QueueReader::FindUnreadableWork() const {
  const UnreadableRanges::Range* first = nullptr;
  for (const auto& [begin, range] : unreadable_.all()) {
    const Offset next =
        progress_->unfinished().NextReady(begin).value_or(progress_->end());
    if (next < begin || next >= range.end ||
        (!range.blocking && range.error.ok()))
      continue;
    if (range.EndsSoon(context_->Monotonic())) return &range;
    if (first == nullptr) first = &range;
  }
  return first;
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

ReadStatus QueueReader::NoteUnreadable(Offset offset,
                                       const absl::StatusOr<ReadResult>& read) {
  // This cause remains if retention has moved on since the last Update.
  ReadStatus status = NotReadable(offset);
  if (read.ok() && read->download != nullptr) {
    status = ReadStatus::Pending(read->download);
    const UnreadableRanges::Range* const known = unreadable_.Find(offset);
    if (known == nullptr || known->download != read->download)
      on_pending_(read->download);
  } else if (!read.ok() &&
             CodeOf(read.status()) != ErrorCode::kOffsetOutOfRange) {
    status = context_->broker().fallback->ForReader(partition_, read.status());
  }
  Offset end = offset.Next();
  // New records get a read of their own.
  Offset tier_end = std::max(progress_->end(), end);
  if (offset < local_start_) {
    tier_end = std::min(tier_end, local_start_);
    end = partition_->tier().EndOfObject(offset).value_or(tier_end);
  }
  const std::optional<OffsetRange> damaged = OffsetRangeOf(read.status());
  if (damaged.has_value() && damaged->Contains(offset)) end = damaged->end;
  unreadable_.Add({offset, end}, tier_end, status, context_->Monotonic());
  return status;
}

ReadStatus QueueReader::Read(PartitionReader& reader, Offset from,
                             const AnswerRoom& room, v1::RecordBatch* records) {
  BufferPool* const buffers = context_->broker().buffers;
  reader.SkipTo(from);
  absl::StatusOr<ReadResult> read =
      reader.ReadStructured(room, buffers, records);
  // A fault of the memory during one read must not make records dead.
  if (IsMalformedBatch(read.status()))
    read = reader.ReadStructured(room, buffers, records);
  if (reader.next() == from && !IsMalformedBatch(read.status()))
    return NoteUnreadable(from, read);
  unreadable_.Remove(from);
  RETURN_IF_ERROR(read.status());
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

ReadStatusOr<std::optional<v1::Record>> QueueReader::ReadAt(Offset offset) {
  v1::RecordBatch read;
  const ReadStatus status =
      Read(behind_, offset, {.bytes = 1, .records = 1}, &read);
  const absl::Status& error = status.WithoutWaiting();
  if (IsMalformedBatch(error) && OffsetRangeOf(error)->begin > offset)
    return std::nullopt;
  if (!status.ok()) return status;
  if (read.records().empty() || read.records(0).offset() != offset.value())
    return std::nullopt;
  return std::make_optional(std::move(*read.mutable_records(0)));
}

ReadStatus QueueReader::ReadNew(int64_t count, v1::RecordBatch* records) {
  const Offset from = progress_->end();
  // Another loop may have taken the room, and 0 would mean no limit.
  const int64_t room = std::max<int64_t>(AdmitRoom(), 1);
  const ReadStatus read = Read(
      ahead_, from,
      {.bytes = kQueueReadBytes, .records = std::min(count, room)}, records);
  const absl::Status& status = read.WithoutWaiting();
  if (IsMalformedBatch(status)) {
    const OffsetRange range = *OffsetRangeOf(status);
    if (range.end <= from) return NoteUnreadable(from, status);
    progress_->Advance(range.begin);
    for (int64_t left = context_->limits().partition.dead_max;
         left > 0 && progress_->end() < range.end && AdmitRoom() > 0; --left)
      progress_->GiveUpCorrupt(progress_->end(), AsStd(status.message()));
    return absl::OkStatus();
  }
  if (!read.ok()) return read;
  progress_->Advance(records->records().empty()
                         ? ahead_.next()
                         : Offset(records->records(0).offset()));
  return absl::OkStatus();
}

ReadStatusOr<std::optional<v1::Record>> QueueReader::PeekNew() {
  for (int32_t reads = 0; reads < kIdleReadsMax; ++reads) {
    if (!readable_.Contains(progress_->end()) || AdmitRoom() <= 0) break;
    v1::RecordBatch read;
    if (const ReadStatus status = ReadNew(1, &read); !status.ok())
      return status;
    if (!read.records().empty())
      return std::make_optional(std::move(*read.mutable_records(0)));
  }
  return std::nullopt;
}

int64_t QueueReader::TakeRecords(Room room, const queue::Grant& grant,
                                 LeaderAnswer* answer) {
  Filling filling = Begin(room, grant);
  AddReadyRecords(filling, answer);
  AddNewRecords(filling, answer);
  context_->CountDeliveries(filling.leased);
  return filling.leased;
}

void QueueReader::AddReadyRecords(Filling& filling, LeaderAnswer* answer) {
  const int64_t overhead = kDeliveryBytes + std::ssize(partition_->topic());
  while (!filling.IsFull()) {
    const std::optional<Offset> offset = NextReady(Offset(0));
    if (!offset.has_value()) break;
    absl::StatusOr<std::optional<v1::Record>> read =
        ReadAt(*offset).WithoutWaiting();
    if (IsMalformedBatch(read.status())) {
      progress_->GiveUpCorrupt(*offset, AsStd(read.status().message()));
      continue;
    }
    if (!read.ok()) {
      CHECK(unreadable_.FindBlocking(*offset) != nullptr)
          << "the reader passes over a record that it cannot read";
      continue;
    }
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
}

void QueueReader::AddNewRecords(Filling& filling, LeaderAnswer* answer) {
  const int64_t overhead = kDeliveryBytes + std::ssize(partition_->topic());
  // The records that are read beyond those that the response needs.
  int64_t extra = 0;
  while (!filling.IsFull() && filling.idle_reads > 0 && MayReadNew()) {
    const int64_t before = filling.leased;
    google::protobuf::Arena arena;
    auto& read =
        *google::protobuf::Arena::CreateMessage<v1::RecordBatch>(&arena);
    if (!ReadNew(filling.room.records - filling.leased + extra, &read).ok())
      return;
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
        return;
      progress_->DeliverNew(offset, key, filling.grant);
      AddTaken(record, 1, answer);
      ++filling.leased;
    }
    // The reader may have passed markers after the last record.
    if (!read.records().empty()) progress_->Advance(ahead_.next());
    if (filling.leased == before) --filling.idle_reads;
  }
}

void QueueReader::AdmitByKey(int64_t count) {
  for (int32_t reads = 0; reads < kIdleReadsMax && MayReadNew(); ++reads) {
    if (progress_->unfinished().ready() >= count &&
        NextReady(Offset(0)).has_value())
      break;
    v1::RecordBatch read;
    if (!ReadNew(std::max(count, kKeyScanRecords), &read).ok()) return;
    for (const v1::Record& record : read.records())
      progress_->Admit(Offset(record.offset()), KeyOf(record));
  }
}

int64_t QueueReader::TakeBatches(Room room, const queue::Grant& grant,
                                 AcquiredBatches* answer) {
  Filling filling = Begin(room, grant);
  const bool ordered = progress_->settings().ordered;
  // Keys are only known from decoded records.
  if (ordered) AdmitByKey(filling.room.records);
  AddReadyBatches(filling, answer);
  if (!ordered) AddNewBatches(filling, answer);
  context_->CountDeliveries(filling.leased);
  return filling.leased;
}

ReadStatusOr<ReadResult> QueueReader::ReadBatches(Offset from, int64_t bytes) {
  behind_.Seek(from);
  absl::StatusOr<ReadResult> read =
      behind_.ReadEncoded({.bytes = bytes}, context_->broker().buffers);
  if (behind_.next() == from) return NoteUnreadable(from, read);
  unreadable_.Remove(from);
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

void QueueReader::AddReadyBatches(Filling& filling, AcquiredBatches* answer) {
  // The batches of a response are in the order of their offsets.
  Offset from(0);
  while (!filling.IsFull()) {
    std::optional<Offset> offset = NextReady(from);
    if (!offset.has_value()) break;
    const ReadStatusOr<ReadResult> stored = ReadBatches(*offset, 1);
    if (!stored.ok()) continue;
    const ReadResult& read = stored.value();
    // The log has checked the header. An aborted batch is left out.
    const auto header = record::BatchHeader::Parse(read.encoded);
    std::optional<OffsetsWithRecords> records;
    if (!read.encoded.empty()) records.emplace(*header, read.encoded);
    from = read.encoded.empty() ? behind_.next() : header->NextOffset();
    for (; offset.has_value() && *offset < from;
         offset = NextReady(offset->Next())) {
      if (!records.has_value() || records->First(*offset) != *offset) {
        progress_->Drop(*offset);
        continue;
      }
      if ((filling.IsFull() && !filling.room.whole_batches) ||
          progress_->LeaseRoom() == 0 || !MayAdd(*offset, filling) ||
          !AddBatch(*header, read.encoded, filling, answer)) {
        filling.room.records = filling.leased;
        return;
      }
      AddAcquired(*offset, progress_->Deliver(*offset, filling.grant), answer);
      ++filling.leased;
    }
  }
}

void QueueReader::AddNewBatches(Filling& filling, AcquiredBatches* answer) {
  while (!filling.IsFull() && filling.idle_reads > 0 && MayReadNew()) {
    const int64_t before = filling.leased;
    const int64_t wanted =
        std::min((filling.room.records - filling.leased) * bytes_per_offset_,
                 std::min(filling.room.bytes, queue::kReceiveBytesMax));
    const ReadStatusOr<ReadResult> read = ReadBatches(
        progress_->end(),
        filling.idle_reads < kIdleReadsMax ? kQueueReadBytes : wanted);
    if (!read.ok()) return;
    for (std::string_view rest = read.value().encoded; !rest.empty();) {
      if (filling.IsFull()) return;
      const record::BatchHeader header = *record::BatchHeader::Parse(rest);
      const OffsetsWithRecords records(header, rest);
      progress_->Advance(records.First(progress_->end()));
      int64_t count = std::min(AdmitRoom(), progress_->LeaseRoom());
      while (progress_->end() < header.NextOffset()) {
        const Offset offset = progress_->end();
        if (--count < 0 || (filling.IsFull() && !filling.room.whole_batches) ||
            !MayAdd(offset, filling) ||
            !AddBatch(header, rest, filling, answer))
          return;
        progress_->DeliverNew(offset, 0, filling.grant);
        AddAcquired(offset, 1, answer);
        ++filling.leased;
        progress_->Advance(records.First(offset.Next()));
      }
      rest.remove_prefix(header.SizeBytes());
    }
    progress_->Advance(behind_.next());
    if (filling.leased == before) --filling.idle_reads;
  }
}

}  // namespace barnabas::broker
