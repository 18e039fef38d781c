#include "storage/record/batch_check.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <optional>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/record/batch_reader.h"
#include "storage/record/record_scan.h"

namespace barnabas::record {
namespace {

constexpr size_t kMagicPosition = 16;
constexpr uint8_t kCodecBitsMax = 4;
// The shortest record consists of its length and six fields of one byte.
constexpr int64_t kRecordBytesMin = 7;
// The defined attribute bits. The others must be zero.
constexpr int kKnownAttributes = 0x7f;

absl::Status Corrupt(std::string_view why) {
  return MakeError(ErrorCode::kCorruptRecord,
                   absl::StrCat("batch refused: ", AsAbsl(why)),
                   "send the batch again");
}

absl::Status Invalid(std::string_view why) {
  return MakeError(ErrorCode::kInvalidRecord,
                   absl::StrCat("batch refused: ", AsAbsl(why)),
                   "the library that created the batch violates the format");
}

size_t TotalBytes(absl::Span<const std::string_view> slices) {
  size_t total = 0;
  for (std::string_view slice : slices) total += slice.size();
  return total;
}

// The header of a batch, which may extend over several slices.
struct HeaderBytes {
  char bytes[kBatchHeaderBytes];
  size_t size = 0;

  std::string_view view() const { return std::string_view(bytes, size); }
};

HeaderBytes GatherHeader(absl::Span<const std::string_view> slices) {
  HeaderBytes gathered;
  for (std::string_view slice : slices) {
    const size_t part =
        std::min(slice.size(), kBatchHeaderBytes - gathered.size);
    if (part == 0) continue;
    std::memcpy(gathered.bytes + gathered.size, slice.data(), part);
    gathered.size += part;
  }
  return gathered;
}

absl::Status CheckCounts(const BatchHeader& header) {
  const int64_t body = header.SizeBytes() - kBatchHeaderBytes;
  if (header.last_offset_delta < 0 || header.record_count < 0 ||
      header.record_count > int64_t{header.last_offset_delta} + 1 ||
      header.record_count > kRecordsPerBatchMax) {
    return Invalid(absl::StrCat("record count ", header.record_count,
                                " does not match last offset delta ",
                                header.last_offset_delta, "; at most ",
                                kRecordsPerBatchMax, " records"));
  }
  const int64_t body_min = header.codec() == Codec::kNone
                               ? header.record_count * kRecordBytesMin
                               : std::min(header.record_count, 1);
  if (body < body_min || (header.record_count == 0 && body != 0)) {
    return Invalid(absl::StrCat(header.record_count, " records do not fit in ",
                                body, " bytes"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<BatchHeader> CheckBatch(
    absl::Span<const std::string_view> slices) {
  const int64_t total = static_cast<int64_t>(TotalBytes(slices));
  const HeaderBytes gathered = GatherHeader(slices);
  if (gathered.size > kMagicPosition &&
      gathered.bytes[kMagicPosition] != kMagic) {
    return MakeError(
        ErrorCode::kUnsupportedBatchFormat,
        absl::StrCat("batch refused: magic is ",
                     static_cast<int>(gathered.bytes[kMagicPosition]),
                     ", expected ", kMagic),
        "send batches of version 2");
  }
  const std::optional<BatchHeader> header = BatchHeader::Parse(gathered.view());
  if (!header.has_value()) {
    return Corrupt(absl::StrCat("it has ", total, " bytes, but a header has ",
                                kBatchHeaderBytes));
  }
  if (header->SizeBytes() != total) {
    return Corrupt(absl::StrCat("its length field gives ", header->SizeBytes(),
                                " bytes in total, but there are ", total));
  }
  const uint32_t crc = BatchCrc(slices);
  if (crc != header->crc) {
    return Corrupt(absl::StrCat("its checksum is ", absl::Hex(crc),
                                ", its header contains ",
                                absl::Hex(header->crc)));
  }
  if (header->CodecBits() > kCodecBitsMax) {
    return MakeError(ErrorCode::kUnsupportedCompression,
                     absl::StrCat("batch refused: codec ", header->CodecBits(),
                                  " is not known"),
                     "use none, gzip, snappy, lz4 or zstd");
  }
  RETURN_IF_ERROR(CheckCounts(*header));
  // There must be valid offsets after the batch.
  if (header->base_offset.value() < 0 ||
      header->base_offset.value() >
          std::numeric_limits<int64_t>::max() - header->last_offset_delta - 1) {
    return Corrupt(
        absl::StrCat("its base offset is ", header->base_offset.value()));
  }
  return *header;
}

absl::Status CheckProduced(const BatchHeader& header, int64_t bytes_max) {
  if (header.SizeBytes() > bytes_max) {
    return WithSize(
        MakeError(ErrorCode::kBatchTooLarge,
                  absl::StrCat("batch of ", header.SizeBytes(),
                               " bytes; the limit of the topic is ", bytes_max),
                  "split the batch, or raise max.message.bytes"),
        SizeDetail{header.SizeBytes(), bytes_max});
  }
  if (header.IsControl()) return Invalid("clients may not set the control bit");
  if (header.HasDeleteHorizon()) {
    return Invalid("clients may not set a delete horizon");
  }
  // A batch with only one of the two signs would be read although its
  // transaction is aborted.
  if (header.IsTransactional() != IsTransactionalProducer(header.producer_id)) {
    return MakeError(ErrorCode::kInvalidRecord,
                     header.IsTransactional()
                         ? "batch refused: it has the transactional bit, but "
                           "not the id of a transactional producer"
                         : "batch refused: it has the id of a transactional "
                           "producer, but is not part of a transaction",
                     "use the same transactional id to initialise the producer "
                     "and to produce");
  }
  if ((header.attributes & ~kKnownAttributes) != 0) {
    return Invalid(absl::StrCat("attributes are ", header.attributes,
                                "; bits above 6 must be zero"));
  }
  if (header.record_count < 1 ||
      header.record_count != int64_t{header.last_offset_delta} + 1) {
    return Invalid(absl::StrCat("record count ", header.record_count,
                                " is not last offset delta ",
                                header.last_offset_delta, " + 1"));
  }
  const bool stamped = header.producer_id.value() >= 0 &&
                       header.producer_epoch.value() >= 0 &&
                       header.base_sequence >= 0;
  // Without a producer id, several of Kafka's clients send 0 in the other two.
  if (header.HasProducer() && !stamped) {
    return Invalid(absl::StrCat("producer id ", header.producer_id.value(),
                                ", epoch ", header.producer_epoch.value(),
                                " and base sequence ", header.base_sequence,
                                " must all be set, or the id must be -1"));
  }
  return absl::OkStatus();
}

absl::Status CheckRecords(std::string_view batch, bool allow_gaps) {
  BatchReader batches(batch);
  ASSIGN_OR_RETURN(const std::optional<BatchView> view, batches.Next());
  if (!view.has_value() || !batches.remaining().empty()) {
    return Corrupt("the bytes are not exactly one batch");
  }
  ASSIGN_OR_RETURN(const RecordScan scan,
                   ScanRecords(view->header, {batch}, kInflatedBytesMax));
  if (scan.rising && (scan.consecutive || allow_gaps)) return absl::OkStatus();
  return Invalid("the offsets of its records do not follow each other");
}

}  // namespace barnabas::record
