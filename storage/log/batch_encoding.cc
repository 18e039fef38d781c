#include "storage/log/batch_encoding.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_reader.h"
#include "storage/record/compression.h"
#include "storage/record/lz4_codec.h"

namespace barnabas::log {
namespace {

absl::Status TooLargeToEncode(int64_t bytes, int64_t limit) {
  return WithSize(
      MakeError(ErrorCode::kBatchTooLarge,
                absl::StrCat("the broker must encode the batch again, for "
                             "compression.type or to correct it; that takes ",
                             bytes, " bytes, and the limit is ", limit),
                "send smaller batches"),
      SizeDetail{bytes, limit});
}

// Writes the header before the records in `batch`, which have `codec`.
absl::StatusOr<std::optional<std::string>> FinishEncoding(
    record::BatchHeader header, record::Codec codec, std::string batch,
    int64_t bytes_max) {
  if (std::ssize(batch) > bytes_max)
    return TooLargeToEncode(std::ssize(batch), bytes_max);
  header.attributes = static_cast<int16_t>(
      header.attributes - header.CodecBits() + static_cast<int>(codec));
  header.length =
      static_cast<int32_t>(batch.size() - record::kBatchOverheadBytes);
  header.Write(batch.data());
  header.crc = record::BatchCrc({batch});
  header.Write(batch.data());
  // The codec has reserved space for records that do not compress.
  batch.shrink_to_fit();
  return batch;
}

}  // namespace

absl::StatusOr<std::optional<std::string>> EncodeAgain(
    const CheckedBatch& checked, absl::Span<const std::string_view> slices,
    const LogConfig& config) {
  const record::BatchHeader& header = checked.header;
  const CompressionConfig& wanted = config.compression;
  const int64_t bytes_max = config.message_bytes_max;
  const bool converts = wanted.Changes(header.codec());
  if (!converts && !checked.NeedsCorrection()) return std::nullopt;
  if (wanted.codec == record::Codec::kNone && wanted.may_grow &&
      checked.scan.bytes > bytes_max) {
    return TooLargeToEncode(checked.scan.bytes, bytes_max);
  }
  if (checked.scan.bytes > kBatchBytesMax) {
    if (!checked.NeedsCorrection()) return std::nullopt;
    return TooLargeToEncode(checked.scan.bytes, kBatchBytesMax);
  }
  ASSIGN_OR_RETURN(const std::string records,
                   record::CorrectedRecords(header, slices, checked.scan));
  std::string batch(record::kBatchHeaderBytes, '\0');
  if (converts) {
    RETURN_IF_ERROR(
        record::Compress(*wanted.codec, wanted.level, records, &batch));
    // Records that do not compress are not refused for the codec's overhead.
    const bool may_grow =
        wanted.may_grow && (header.codec() != record::Codec::kNone ||
                            std::ssize(batch) <= bytes_max);
    if (may_grow || std::ssize(batch) < header.SizeBytes())
      return FinishEncoding(header, *wanted.codec, std::move(batch), bytes_max);
    if (!checked.NeedsCorrection()) return std::nullopt;
    batch.resize(record::kBatchHeaderBytes);
  }
  RETURN_IF_ERROR(record::Compress(
      header.codec(), converts ? std::nullopt : wanted.level, records, &batch));
  // Linked blocks can be much smaller than independent ones of the usual size.
  if (header.codec() == record::Codec::kLz4 &&
      std::ssize(batch) > std::min(bytes_max, header.SizeBytes() * 9 / 8)) {
    batch.resize(record::kBatchHeaderBytes);
    RETURN_IF_ERROR(record::Lz4CompressDensely(records, &batch));
  }
  return FinishEncoding(header, header.codec(), std::move(batch), bytes_max);
}

}  // namespace barnabas::log
