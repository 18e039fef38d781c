// BatchHeader: the first 61 bytes of a RecordBatch of version 2.
//
// Integers are big-endian; README.md of this folder describes the records.
//
//    0 i64 base offset            27 i64 base timestamp, ms
//    8 i32 length after this      35 i64 max timestamp, ms
//   12 i32 leader epoch           43 i64 producer id, -1 none
//   16 i8  magic = 2              51 i16 producer epoch, -1 none
//   17 u32 CRC-32C of [21, end)   53 i32 base sequence, -1 none
//   21 i16 attributes             57 i32 record count
//   23 i32 last offset delta      61 records, one compressed block if codec
//
// The checksum does not cover base offset, length, leader epoch and magic, so a
// leader can set offset and epoch without computing it again. After compaction,
// record_count may be 0; the offsets of the batch are still used.
//
// Parse only reads the fields. batch_check.h validates them. Source: KIP-98.
#ifndef BARNABAS_STORAGE_RECORD_BATCH_HEADER_H_
#define BARNABAS_STORAGE_RECORD_BATCH_HEADER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/transactions.h"

namespace barnabas::record {

inline constexpr size_t kBatchHeaderBytes = 61;
// Size of base offset and length, which the length field does not include.
inline constexpr size_t kBatchOverheadBytes = 12;
// The first byte that the checksum covers.
inline constexpr size_t kCrcBegin = 21;
inline constexpr int8_t kMagic = 2;

// Values of the attribute bits 0-2.
enum class Codec : uint8_t {
  kNone = 0,
  kGzip = 1,
  kSnappy = 2,
  kLz4 = 3,
  kZstd = 4,
};

// Values of the attribute bit 3.
enum class TimestampType : uint8_t {
  kCreateTime = 0,
  kLogAppendTime = 1,
};

struct BatchHeader {
  Offset base_offset;
  int32_t length = 0;
  LeaderEpoch leader_epoch;
  int8_t magic = kMagic;
  uint32_t crc = 0;
  int16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t base_timestamp_ms = 0;
  int64_t max_timestamp_ms = 0;
  ProducerId producer_id = kNoProducer;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  int32_t base_sequence = -1;
  int32_t record_count = 0;

  // Returns nullopt if there are fewer than 61 bytes.
  static std::optional<BatchHeader> Parse(std::string_view bytes);
  // Writes 61 bytes to `out`, with `crc` as the checksum.
  void Write(char* out) const;

  int64_t SizeBytes() const { return int64_t{length} + kBatchOverheadBytes; }
  Offset LastOffset() const { return base_offset.Plus(last_offset_delta); }
  Offset NextOffset() const { return LastOffset().Next(); }
  // Attribute bits 0-2. Values above 4 are unknown codecs.
  uint8_t CodecBits() const { return static_cast<uint8_t>(attributes & 7); }
  Codec codec() const { return static_cast<Codec>(CodecBits()); }
  TimestampType timestamp_type() const {
    return static_cast<TimestampType>((attributes >> 3) & 1);
  }
  bool IsTransactional() const { return (attributes & (1 << 4)) != 0; }
  bool IsControl() const { return (attributes & (1 << 5)) != 0; }
  bool HasDeleteHorizon() const { return (attributes & (1 << 6)) != 0; }
  bool HasProducer() const { return producer_id != kNoProducer; }
  // Whether the batch is a part or the marker of a transaction. Early versions
  // stored batches with the transactional bit, but never issued such ids (T16).
  bool InTransaction() const {
    return IsTransactional() && IsTransactionalProducer(producer_id);
  }
  bool IsMarker() const { return IsControl() && InTransaction(); }
  // base_sequence + last_offset_delta, where 0 follows 2^31 - 1.
  int32_t LastSequence() const;

  bool operator==(const BatchHeader&) const = default;
};

// Returns `sequence` + `count`, where 0 follows 2^31 - 1.
int32_t SequenceAfter(int32_t sequence, int32_t count);

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_BATCH_HEADER_H_
