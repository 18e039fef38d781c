#include "storage/record/batch_reader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/record/byte_order.h"
#include "storage/record/compression.h"
#include "storage/record/crc32c.h"
#include "storage/record/varint.h"

namespace barnabas::record {
namespace {

constexpr int8_t kReadableCodecMax = 4;
// The key of a control record consists of version and type.
constexpr size_t kControlKeyBytes = 4;

// Creates an error for the batch of `header`, with its offsets.
absl::Status Damaged(const BatchHeader& header, std::string_view why) {
  const int64_t begin = header.base_offset.value();
  const int64_t span = std::clamp<int64_t>(
      int64_t{header.last_offset_delta} + 1, 0,
      std::numeric_limits<int64_t>::max() - std::max<int64_t>(begin, 0));
  return WithOffsetRange(
      MakeError(ErrorCode::kCorruptRecord,
                absl::StrCat("batch at offset ", begin, ": ", AsAbsl(why)),
                "read it again; skip its offsets if that does not help"),
      OffsetRange{header.base_offset, header.base_offset.Plus(span)});
}

absl::Status WithRangeOf(const BatchHeader& header,
                         const absl::Status& status) {
  if (CodeOf(status) != ErrorCode::kCorruptRecord) return status;
  return Damaged(header, AsStd(status.message()));
}

// Reads a length and then the bytes; -1 means absent. Returns nullptr if the
// data is damaged.
const char* ReadField(const char* at, const char* end,
                      std::optional<std::string_view>* field) {
  int32_t size = 0;
  at = ReadVarint32(at, end, &size);
  if (at == nullptr || size < -1 || size > end - at) return nullptr;
  if (size == -1) {
    field->reset();
    return at;
  }
  field->emplace(at, static_cast<size_t>(size));
  return at + size;
}

// Reads a zigzag number of one or two bytes, both of which must be readable.
// Returns false if it is longer.
inline bool ReadShort(const char** at, uint32_t* zigzag) {
  const uint32_t first = static_cast<uint8_t>((*at)[0]);
  if (first < 0x80) {
    *zigzag = first;
    *at += 1;
    return true;
  }
  const uint32_t second = static_cast<uint8_t>((*at)[1]);
  *zigzag = (first & 0x7f) | second << 7;
  *at += 2;
  return second < 0x80;
}

// Reads a short length and then the bytes. Returns false if they do not have
// this form.
inline bool ReadShortField(const char** at, const char* end,
                           std::optional<std::string_view>* field) {
  uint32_t zigzag = 0;
  if (end - *at < 2 || !ReadShort(at, &zigzag)) return false;
  if (zigzag == ZigZag32(-1)) {
    field->reset();
    return true;
  }
  const ptrdiff_t size = zigzag >> 1;
  if ((zigzag & 1) != 0 || size > end - *at) return false;
  field->emplace(*at, static_cast<size_t>(size));
  *at += size;
  return true;
}

// Decodes the usual form of a record: short numbers and no headers. Returns the
// start of the next record, or nullptr if this record has another form or is
// damaged. The complete decoder then determines which.
inline const char* DecodePlain(const char* at, const char* all_end,
                               const BatchHeader& header, RecordView* record) {
  // Length, attributes, two deltas and the length of the key.
  constexpr ptrdiff_t kNumbersBytesMax = 9;
  uint32_t size = 0;
  uint32_t timestamp = 0;
  uint32_t offset = 0;
  if (all_end - at < kNumbersBytesMax || !ReadShort(&at, &size)) return nullptr;
  const char* const end = at + (size >> 1);
  if ((size & 1) != 0 || end > all_end) return nullptr;
  ++at;
  const bool plain = ReadShort(&at, &timestamp) && ReadShort(&at, &offset) &&
                     ReadShortField(&at, end, &record->key) &&
                     ReadShortField(&at, end, &record->value);
  if (!plain || end - at != 1 || *at != 0) return nullptr;
  const auto delta = static_cast<int32_t>(offset >> 1);
  if ((offset & 1) != 0 || delta > header.last_offset_delta) return nullptr;
  record->offset = header.base_offset.Plus(delta);
  record->timestamp_ms = static_cast<int64_t>(
      static_cast<uint64_t>(header.base_timestamp_ms) +
      static_cast<uint64_t>(int64_t{UnZigZag32(timestamp)}));
  record->headers = {};
  record->producer_id = header.producer_id;
  return end;
}

// Moves up to `count` records of the usual form from `bytes` to `records`,
// while their offsets rise from `from` on. Returns their number. It works on
// local copies, which the compiler keeps in registers.
[[gnu::flatten]] size_t ReadPlain(const BatchHeader header, Offset from,
                                  size_t count, std::string_view* bytes,
                                  std::vector<RecordView>* records) {
  const char* at = bytes->data();
  const char* const end = at + bytes->size();
  size_t read = 0;
  for (; read < count; ++read) {
    RecordView& record = records->emplace_back();
    const char* const next = DecodePlain(at, end, header, &record);
    if (next == nullptr || record.offset < from) {
      records->pop_back();
      break;
    }
    // The next records are likely to have the size of this one.
    __builtin_prefetch(next + std::min(4 * (next - at), end - next));
    from = record.offset.Next();
    at = next;
  }
  bytes->remove_prefix(static_cast<size_t>(at - bytes->data()));
  return read;
}

// Reads `count` headers. Returns nullptr if the data is damaged.
const char* ReadHeaders(const char* at, const char* end, int32_t count,
                        std::vector<HeaderView>* headers) {
  headers->clear();
  // A header has at least two bytes, so a larger count is invalid.
  if (count < 0 || count > (end - at) / 2) return nullptr;
  for (int32_t i = 0; i < count; ++i) {
    HeaderView header;
    std::optional<std::string_view> name;
    at = ReadField(at, end, &name);
    if (at == nullptr || !name.has_value()) return nullptr;
    header.name = *name;
    at = ReadField(at, end, &header.value);
    if (at == nullptr) return nullptr;
    headers->push_back(header);
  }
  return at;
}

size_t BytesOf(absl::Span<const std::string_view> pieces) {
  size_t bytes = 0;
  for (const std::string_view piece : pieces) bytes += piece.size();
  return bytes;
}

}  // namespace

uint32_t BatchCrc(absl::Span<const std::string_view> pieces) {
  size_t skip = kCrcBegin;
  uint32_t crc = 0;
  for (const std::string_view piece : pieces) {
    const size_t part = std::min(skip, piece.size());
    skip -= part;
    crc = ExtendCrc32c(crc, piece.substr(part));
  }
  return crc;
}

absl::StatusOr<std::optional<BatchView>> BatchReader::Next() {
  const std::optional<BatchHeader> header = BatchHeader::Parse(rest_);
  if (!header.has_value()) return std::nullopt;
  if (header->SizeBytes() < static_cast<int64_t>(kBatchHeaderBytes)) {
    return Damaged(*header, absl::StrCat("its length field is ", header->length,
                                         ", less than a header needs"));
  }
  const size_t size = static_cast<size_t>(header->SizeBytes());
  if (size > rest_.size()) return std::nullopt;
  BatchView view{*header, rest_.substr(0, size)};
  rest_.remove_prefix(size);
  return view;
}

absl::Status RecordReader::Open(const BatchView& batch, bool check_crc) {
  return OpenPieces(batch.header, absl::MakeConstSpan(&batch.bytes, 1),
                    check_crc);
}

absl::Status RecordReader::OpenPieces(const BatchHeader& header,
                                      absl::Span<const std::string_view> pieces,
                                      bool check_crc) {
  RETURN_IF_ERROR(Reset(header, pieces, check_crc));
  return Begin(pieces, /*gradually=*/false);
}

absl::Status RecordReader::OpenGradually(
    const BatchHeader& header, absl::Span<const std::string_view> pieces,
    bool check_crc) {
  RETURN_IF_ERROR(Reset(header, pieces, check_crc));
  return Begin(pieces, /*gradually=*/true);
}

absl::Status RecordReader::Reset(const BatchHeader& header,
                                 absl::Span<const std::string_view> pieces,
                                 bool check_crc) {
  header_ = header;
  left_ = 0;
  rest_ = {};
  next_piece_ = 0;
  pieces_.clear();
  joined_.clear();
  kept_headers_.clear();
  inflater_.reset();
  return Check(pieces, check_crc);
}

absl::Status RecordReader::Begin(absl::Span<const std::string_view> pieces,
                                 bool gradually) {
  pieces_.assign(pieces.begin(), pieces.end());
  Pass(kBatchHeaderBytes);
  // Compaction keeps the codec bits of a batch from which it removed all
  // records.
  if (header_.codec() != Codec::kNone && header_.record_count > 0) {
    const absl::Status inflated = Inflate(gradually);
    pieces_.clear();
    next_piece_ = 0;
    rest_ = {};
    if (!inflated.ok()) return WithRangeOf(header_, inflated);
    rest_ = inflated_;
  }
  left_ = header_.record_count;
  return absl::OkStatus();
}

absl::Status RecordReader::Check(absl::Span<const std::string_view> pieces,
                                 bool check_crc) const {
  const int64_t base = header_.base_offset.value();
  if (header_.magic != kMagic) {
    return MakeError(ErrorCode::kUnsupportedBatchFormat,
                     absl::StrCat("batch at offset ", base, ": magic is ",
                                  header_.magic, ", expected ", kMagic),
                     "write batches of version 2");
  }
  if (BytesOf(pieces) < kBatchHeaderBytes || header_.record_count < 0 ||
      header_.last_offset_delta < 0 || base < 0 ||
      base >
          std::numeric_limits<int64_t>::max() - header_.last_offset_delta - 1) {
    return Damaged(header_, "the fields of its header do not match each other");
  }
  const uint32_t crc = check_crc ? BatchCrc(pieces) : header_.crc;
  if (crc != header_.crc) {
    return Damaged(header_, absl::StrCat("checksum is ", absl::Hex(crc),
                                         ", its header contains ",
                                         absl::Hex(header_.crc)));
  }
  if (header_.CodecBits() > kReadableCodecMax) {
    return MakeError(ErrorCode::kUnsupportedCompression,
                     absl::StrCat("batch at offset ", base, ": codec ",
                                  header_.CodecBits(), " is not known"),
                     "use none, gzip, snappy, lz4 or zstd");
  }
  return absl::OkStatus();
}

void RecordReader::Pass(size_t bytes) {
  while (bytes >= rest_.size() && next_piece_ < pieces_.size()) {
    bytes -= rest_.size();
    rest_ = pieces_[next_piece_++];
  }
  rest_.remove_prefix(bytes);
}

absl::Status RecordReader::Inflate(bool gradually) {
  // Codecs need contiguous input.
  std::string joined;
  // Gradual reading needs the block until the end of the batch.
  std::string& kept = gradually ? joined_block_ : joined;
  kept.clear();
  std::string_view block = rest_;
  if (next_piece_ < pieces_.size()) {
    kept.append(rest_);
    for (size_t i = next_piece_; i < pieces_.size(); ++i) {
      kept.append(pieces_[i]);
    }
    block = kept;
  }
  if (gradually) {
    inflated_.clear();
    codec_error_ = absl::OkStatus();
    ASSIGN_OR_RETURN(inflater_,
                     Inflater::Open(header_.codec(), block, kInflatedBytesMax));
    return absl::OkStatus();
  }
  return Decompress(header_.codec(), block, kInflatedBytesMax, &inflated_);
}

absl::StatusOr<bool> RecordReader::Next(RecordView* record) {
  if (left_ == 0) return End();
  const Fault fault = Take(record);
  if (fault != Fault::kNone) return StatusOf(fault);
  return true;
}

absl::StatusOr<bool> RecordReader::Read(Offset from, size_t records_max,
                                        std::vector<RecordView>* records) {
  const bool stamped = header_.timestamp_type() == TimestampType::kCreateTime;
  while (left_ > 0) {
    if (records->size() >= records_max) return true;
    const size_t wanted =
        std::min(static_cast<size_t>(left_), records_max - records->size());
    const size_t plain =
        stamped ? ReadPlain(header_, from, wanted, &rest_, records) : 0;
    left_ -= static_cast<int32_t>(plain);
    if (plain > 0) from = records->back().offset.Next();
    if (plain == wanted) continue;
    RecordView& record = records->emplace_back();
    const Fault fault = Take(&record);
    if (fault != Fault::kNone) {
      records->pop_back();
      return StatusOf(fault);
    }
    if (record.offset < from) {
      records->pop_back();
      continue;
    }
    from = record.offset.Next();
    if (!record.headers.empty()) {
      record.headers = kept_headers_.emplace_back(record.headers.begin(),
                                                  record.headers.end());
    }
  }
  return End();
}

RecordReader::Fault RecordReader::Take(RecordView* record) {
  const char* const all_end = rest_.data() + rest_.size();
  int32_t size = 0;
  const char* const at = ReadVarint32(rest_.data(), all_end, &size);
  if (at != nullptr && size >= 1 && size <= all_end - at) {
    const Fault fault = Decode(at, at + size, record);
    if (fault != Fault::kNone) return fault;
    rest_.remove_prefix(static_cast<size_t>(at + size - rest_.data()));
    --left_;
    return Fault::kNone;
  }
  if (inflater_ != nullptr) return TakeInflating(record);
  if (next_piece_ == pieces_.size()) return Fault::kLength;
  return TakeJoined(record);
}

RecordReader::Fault RecordReader::TakeInflating(RecordView* record) {
  while (true) {
    int32_t size = 0;
    const char* const end = rest_.data() + rest_.size();
    const char* const at = ReadVarint32(rest_.data(), end, &size);
    // A number at the end of this piece may continue in the next one.
    const bool damaged =
        at == nullptr ? rest_.size() >= kVarint32BytesMax : size < 1;
    if (damaged) return Fault::kLength;
    if (at != nullptr && size <= end - at) {
      const Fault fault = Decode(at, at + size, record);
      if (fault != Fault::kNone) return fault;
      rest_.remove_prefix(static_cast<size_t>(at + size - rest_.data()));
      --left_;
      return Fault::kNone;
    }
    if (!InflateMore()) {
      return codec_error_.ok() ? Fault::kLength : Fault::kCodec;
    }
  }
}

bool RecordReader::InflateMore() {
  inflated_.erase(0, inflated_.size() - rest_.size());
  const size_t before = inflated_.size();
  codec_error_ = inflater_->Read(&inflated_);
  rest_ = inflated_;
  return codec_error_.ok() && inflated_.size() > before;
}

RecordReader::Fault RecordReader::TakeJoined(RecordView* record) {
  std::string head(rest_.substr(0, kVarint32BytesMax));
  for (size_t i = next_piece_;
       i < pieces_.size() && head.size() < kVarint32BytesMax; ++i) {
    head.append(pieces_[i].substr(0, kVarint32BytesMax - head.size()));
  }
  int32_t size = 0;
  const char* const at =
      ReadVarint32(head.data(), head.data() + head.size(), &size);
  if (at == nullptr || size < 1) return Fault::kLength;
  const size_t begin = static_cast<size_t>(at - head.data());
  const size_t all = begin + static_cast<size_t>(size);
  size_t there = rest_.size();
  for (size_t i = next_piece_; i < pieces_.size() && there < all; ++i) {
    there += pieces_[i].size();
  }
  if (there < all) return Fault::kLength;
  std::string joined;
  joined.reserve(all);
  joined.append(rest_.substr(0, all));
  for (size_t i = next_piece_; joined.size() < all; ++i) {
    joined.append(pieces_[i].substr(0, all - joined.size()));
  }
  joined_.push_back(std::move(joined));
  const char* const bytes = joined_.back().data();
  const Fault fault = Decode(bytes + begin, bytes + all, record);
  if (fault != Fault::kNone) {
    joined_.pop_back();
    return fault;
  }
  Pass(all);
  --left_;
  return Fault::kNone;
}

RecordReader::Fault RecordReader::Decode(const char* at, const char* end,
                                         RecordView* record) {
  ++at;  // Attributes of records mean nothing yet.
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  int32_t header_count = 0;
  at = ReadVarint64(at, end, &timestamp_delta);
  if (at != nullptr) at = ReadVarint32(at, end, &offset_delta);
  if (at != nullptr) at = ReadField(at, end, &record->key);
  if (at != nullptr) at = ReadField(at, end, &record->value);
  if (at != nullptr) at = ReadVarint32(at, end, &header_count);
  record->headers = {};
  if (at != nullptr && header_count != 0) {
    at = ReadHeaders(at, end, header_count, &headers_);
    record->headers = headers_;
  }
  if (at != end) return Fault::kFields;
  if (offset_delta < 0 || offset_delta > header_.last_offset_delta) {
    return Fault::kOffset;
  }
  record->offset = header_.base_offset.Plus(offset_delta);
  record->producer_id = header_.producer_id;
  record->timestamp_ms =
      header_.timestamp_type() == TimestampType::kLogAppendTime
          ? header_.max_timestamp_ms
          : static_cast<int64_t>(
                static_cast<uint64_t>(header_.base_timestamp_ms) +
                static_cast<uint64_t>(timestamp_delta));
  return Fault::kNone;
}

absl::Status RecordReader::StatusOf(Fault fault) const {
  switch (fault) {
    case Fault::kNone:
      return absl::OkStatus();
    case Fault::kLength:
      return Damaged(header_, "the length of a record is invalid");
    case Fault::kFields:
      return Damaged(header_, "the fields of a record do not match its length");
    case Fault::kOffset:
      return Damaged(header_,
                     absl::StrCat("a record has an offset delta below 0 or "
                                  "above ",
                                  header_.last_offset_delta));
    case Fault::kCodec:
      return WithRangeOf(header_, codec_error_);
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> RecordReader::End() {
  if (inflater_ != nullptr) {
    // The codec checks its own checksum at the end.
    InflateMore();
    if (!codec_error_.ok()) return StatusOf(Fault::kCodec);
  }
  size_t bytes = rest_.size();
  for (size_t i = next_piece_; i < pieces_.size(); ++i) {
    bytes += pieces_[i].size();
  }
  if (bytes == 0) return false;
  return Damaged(header_,
                 absl::StrCat(bytes, " bytes remain after its last record"));
}

absl::StatusOr<int16_t> ControlTypeOf(const BatchView& batch) {
  if (!batch.header.IsControl()) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("batch at offset ", batch.header.base_offset.value(),
                     " is not a control batch"));
  }
  RecordReader reader;
  RETURN_IF_ERROR(reader.Open(batch, /*check_crc=*/false));
  RecordView record;
  ASSIGN_OR_RETURN(const bool found, reader.Next(&record));
  if (!found || !record.key.has_value() ||
      record.key->size() < kControlKeyBytes) {
    return Damaged(batch.header, "a control batch has no control key");
  }
  return LoadBigEndian<int16_t>(record.key->data() + 2);
}

}  // namespace barnabas::record
