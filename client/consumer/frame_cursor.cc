#include "client/consumer/frame_cursor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::client {
namespace {

constexpr int32_t kReservedMax = 16 * 1024;

absl::Status CutShort(int64_t position, size_t left) {
  return WithOffsetRange(
      MakeError(ErrorCode::kCorruptRecord,
                absl::StrCat("the ", left, " bytes at offset ", position,
                             " are no whole batch"),
                "read them again; skip the offset if that does not help"),
      OffsetRange{Offset(position), Offset(position + 1)});
}

size_t FetchedBytesOf(const record::RecordView& record) {
  size_t bytes =
      record.key.value_or("").size() + record.value.value_or("").size();
  for (const record::HeaderView& header : record.headers) {
    bytes +=
        sizeof(header) + header.name.size() + header.value.value_or("").size();
  }
  return bytes;
}

}  // namespace

FrameCursor::FrameCursor(rpc::Pieces pieces, bool check_crc)
    : pieces_(std::move(pieces)), check_crc_(check_crc), cursor_(pieces_) {}

absl::Status FrameCursor::OpenNext(int64_t* position) {
  while (!cursor_.AtEnd()) {
    char head[record::kBatchHeaderBytes];
    const auto header = record::BatchHeader::Parse(
        std::string_view(head, cursor_.Peek(sizeof(head), head)));
    if (!header.has_value() ||
        header->SizeBytes() < static_cast<int64_t>(record::kBatchHeaderBytes) ||
        header->SizeBytes() > static_cast<int64_t>(cursor_.left())) {
      found_damage_ = true;
      return CutShort(*position, cursor_.left());
    }
    rpc::Pieces bytes;
    cursor_.Take(static_cast<size_t>(header->SizeBytes()), &bytes);
    const int64_t next = header->NextOffset().value();
    // A damaged header must not hide the records, so a batch with a wrong
    // checksum is opened, which fails.
    if ((next <= *position || header->IsControl()) &&
        (!check_crc_ || record::BatchCrc(bytes) == header->crc)) {
      last_epoch_ = header->leader_epoch.value();
      *position = std::max(*position, next);
      continue;
    }
    batch_ = std::make_shared<OpenBatch>();
    batch_->header = *header;
    batch_->bytes = std::move(bytes);
    RETURN_IF_ERROR(
        batch_->reader.OpenPieces(*header, batch_->bytes, check_crc_));
    last_epoch_ = header->leader_epoch.value();
    return absl::OkStatus();
  }
  return absl::OkStatus();
}

absl::Status FrameCursor::ReadBatch(int64_t records_max, int64_t* position,
                                    RecordChunk* chunk) {
  std::vector<record::RecordView>& records = chunk->records;
  const size_t bound =
      records_max > 0 ? static_cast<size_t>(records_max) : records.max_size();
  // Limit the reservation, because the count may be wrong.
  const int32_t expected =
      std::clamp(batch_->header.record_count, 0, kReservedMax);
  // The following batches are likely to have records of the same size.
  const size_t later = std::min<size_t>(
      kReservedMax, cursor_.left() * expected / batch_->header.SizeBytes());
  const size_t wanted =
      std::min(bound, records.size() + static_cast<size_t>(expected) + later);
  // Double the capacity, because reserving the exact size would copy the
  // records for each batch.
  if (wanted > records.capacity()) {
    records.reserve(std::max(wanted, records.capacity() * 2));
  }
  const size_t before = records.size();
  const absl::StatusOr<bool> more =
      batch_->reader.Read(Offset(*position), bound, &records);
  if (records.size() > before) {
    chunk->holds.push_back(batch_);
    *position = records.back().offset.value() + 1;
  }
  if (batch_->header.codec() != record::Codec::kNone) {
    for (size_t i = before; i < records.size(); ++i) {
      chunk->inflated_bytes += FetchedBytesOf(records[i]);
    }
  }
  RETURN_IF_ERROR(more.status());
  if (!*more) {
    *position = std::max(*position, batch_->header.NextOffset().value());
    batch_.reset();
  }
  return absl::OkStatus();
}

absl::Status FrameCursor::Read(int64_t records_max, int64_t* position,
                               RecordChunk* chunk, ReadEpochs* epochs) {
  const auto is_full = [&] {
    if (chunk->inflated_bytes >= kInflatedBytesAtOnce) return true;
    return records_max > 0 &&
           chunk->records.size() >= static_cast<size_t>(records_max);
  };
  while (failure_.ok() && !is_full()) {
    const int64_t begin = *position;
    if (batch_ == nullptr) failure_ = OpenNext(position);
    const bool opened = failure_.ok() && batch_ != nullptr;
    if (opened) failure_ = ReadBatch(records_max, position, chunk);
    if (epochs != nullptr) epochs->Add(begin, *position, last_epoch_);
    if (!opened) break;
  }
  if (!failure_.ok() && batch_ != nullptr) {
    found_damage_ = record::BatchCrc(batch_->bytes) != batch_->header.crc;
  }
  return failure_;
}

int32_t LastEpochIn(const rpc::Pieces& pieces) {
  rpc::SliceCursor cursor(pieces);
  int32_t epoch = -1;
  while (!cursor.AtEnd()) {
    char head[record::kBatchHeaderBytes];
    const auto header = record::BatchHeader::Parse(
        std::string_view(head, cursor.Peek(sizeof(head), head)));
    if (!header.has_value() || header->SizeBytes() <= 0 ||
        header->SizeBytes() > static_cast<int64_t>(cursor.left())) {
      return -1;
    }
    epoch = header->leader_epoch.value();
    cursor.Split(static_cast<size_t>(header->SizeBytes()));
  }
  return epoch;
}

}  // namespace barnabas::client
