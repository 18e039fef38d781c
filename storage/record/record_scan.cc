#include "storage/record/record_scan.h"

#include <algorithm>
#include <array>
#include <bit>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/compression.h"
#include "storage/record/inflater.h"
#include "storage/record/schema_frame.h"
#include "storage/record/varint.h"

namespace barnabas::record {
namespace {

// The fast path reads several numbers between two checks of its position. It
// takes only records after which at least so many bytes are readable.
constexpr int64_t kScanSlackBytes = 24;
constexpr int64_t kPrefetchedRecords = 8;
// What TakeSize returns for -1.
constexpr int64_t kAbsentSize = int64_t{1} << 31;

// Reads a number of up to three bytes, which must be readable. The result is at
// least kAbsentSize if the number is negative or longer.
inline int64_t TakeSize(const char*& at) {
  uint32_t bits = static_cast<uint8_t>(*at++);
  if (bits >= 0x80) {
    bits += (uint32_t{static_cast<uint8_t>(*at++)} << 7) - 0x80;
    if (bits >= 0x4000) [[unlikely]] {
      bits += (uint32_t{static_cast<uint8_t>(*at++)} << 14) - 0x4000;
      if (bits >= 0x200000) return kAbsentSize + 1;
    }
  }
  return std::rotr(bits, 1);
}

// Moves behind a field of `size` bytes. Returns false if it ends after `end`.
inline bool SkipSized(int64_t size, const char*& at, const char* end) {
  if (size > end - at) return size == kAbsentSize && at <= end;
  at += size;
  return true;
}

// Whether the bytes up to `end` are exactly a count and so many headers.
inline bool AreHeaders(const char* at, const char* end) {
  if (*at == 0) [[likely]]
    return at + 1 == end;
  for (int64_t left = TakeSize(at); left > 0; --left) {
    const int64_t name = TakeSize(at);
    if (name == kAbsentSize || !SkipSized(name, at, end) ||
        !SkipSized(TakeSize(at), at, end)) {
      return false;
    }
  }
  return at == end;
}

int64_t TimestampAt(int64_t base_ms, int64_t delta) {
  return static_cast<int64_t>(static_cast<uint64_t>(base_ms) +
                              static_cast<uint64_t>(delta));
}

// Returns the bytes after the header. Several slices are copied to `joined`.
std::string_view BlockOf(const BatchHeader& header,
                         absl::Span<const std::string_view> slices,
                         std::string* joined) {
  if (slices.size() == 1) return slices[0].substr(kBatchHeaderBytes);
  joined->reserve(static_cast<size_t>(header.SizeBytes()));
  for (const std::string_view slice : slices) joined->append(slice);
  return std::string_view(*joined).substr(kBatchHeaderBytes);
}

// Reads numbers from slices, or from the pieces of an Inflater. After a
// failure, the results have no meaning.
class ScanInput {
 public:
  explicit ScanInput(absl::Span<const std::string_view> slices)
      : slices_(slices) {}
  explicit ScanInput(Inflater* inflater) : inflater_(inflater) {}

  // The unread part of the present piece.
  std::string_view piece() const { return piece_; }
  int64_t position() const { return taken_ - std::ssize(piece_); }
  bool failed() const { return failed_; }
  const absl::Status& codec_error() const { return codec_error_; }

  bool HasMore() { return !piece_.empty() || NextPiece(); }

  void Skip(int64_t bytes) {
    while (bytes > std::ssize(piece_)) {
      bytes -= std::ssize(std::exchange(piece_, {}));
      failed_ = failed_ || !NextPiece();
      if (failed_) return;
    }
    piece_.remove_prefix(static_cast<size_t>(bytes));
  }

  char Byte() {
    failed_ = failed_ || !HasMore();
    if (failed_) return 0;
    const char byte = piece_.front();
    piece_.remove_prefix(1);
    return byte;
  }

  int32_t Number32() { return Number<int32_t, ReadVarint32>(); }
  int64_t Number64() { return Number<int64_t, ReadVarint64>(); }

  // Skips a length and its bytes. Returns false if the field is absent.
  bool SkipField() {
    const int32_t size = Number32();
    failed_ = failed_ || size < -1;
    if (size > 0) Skip(size);
    return size >= 0;
  }

 private:
  template <typename T, auto Read>
  T Number() {
    std::array<char, kVarint64BytesMax> bytes{};
    for (char& byte : bytes) {
      byte = Byte();
      if ((byte & 0x80) == 0) break;
    }
    T value = 0;
    if (Read(bytes.data(), bytes.data() + bytes.size(), &value) == nullptr)
      failed_ = true;
    return value;
  }

  bool NextPiece() {
    if (inflater_ != nullptr && codec_error_.ok()) {
      inflated_.clear();
      codec_error_ = inflater_->Read(&inflated_);
      if (codec_error_.ok()) piece_ = inflated_;
    }
    for (; piece_.empty() && !slices_.empty(); slices_.remove_prefix(1))
      piece_ = slices_.front();
    taken_ += std::ssize(piece_);
    return !piece_.empty();
  }

  absl::Span<const std::string_view> slices_;
  Inflater* const inflater_ = nullptr;

  std::string inflated_;
  std::string_view piece_;
  int64_t taken_ = 0;
  bool failed_ = false;
  absl::Status codec_error_;
};

class RecordScanner {
 public:
  RecordScanner(const BatchHeader& header, ScanInput* input,
                const RecordVisitor& visitor)
      : header_(header), input_(*input), visitor_(visitor) {}

  absl::StatusOr<RecordScan> Run() {
    const int64_t begin = input_.position();
    while (index_ < header_.record_count) {
      if (!input_.HasMore()) {
        return Malformed(absl::StrCat("it has ", index_,
                                      " records, but its header counts ",
                                      header_.record_count));
      }
      if (visitor_ == nullptr) TakeUsualRecords();
      if (index_ < header_.record_count && !TakeAnyRecord()) {
        return Malformed(absl::StrCat("the fields of record ", index_,
                                      " do not match its length"));
      }
    }
    // The codec checks its own checksum at the end.
    if (input_.HasMore())
      return Malformed("bytes remain after its last record");
    RETURN_IF_ERROR(input_.codec_error());
    if (next_delta_ - 1 > header_.last_offset_delta) scan_.rising = false;
    scan_.bytes = input_.position() - begin;
    return scan_;
  }

 private:
  // Takes the records that are valid, have the next offset, and lie well within
  // the present piece. The compiler keeps the local copies in registers.
  [[gnu::flatten, gnu::noinline]] void TakeUsualRecords() {
    const std::string_view piece = input_.piece();
    if (std::ssize(piece) < kScanSlackBytes) return;
    const char* const limit = piece.data() + piece.size() - kScanSlackBytes;
    const int64_t base_ms = header_.base_timestamp_ms;
    const int64_t delta_end =
        std::min(next_delta_ + header_.record_count - index_, kAbsentSize);
    const char* record = piece.data();
    int64_t delta = next_delta_;
    int64_t smallest_ms = scan_.smallest_ms;
    int64_t largest_ms = scan_.largest_ms;
    int64_t key_sizes = 0;
    for (; delta < delta_end; ++delta) {
      const char* at = record;
      const int64_t size = TakeSize(at);
      if (size > limit - at || *at != 0) break;
      const char* const end = at + size;
      // The next records are likely to have the size of this one.
      __builtin_prefetch(
          end + std::min(kPrefetchedRecords * (end - record), limit - end));
      int64_t time_delta = 0;
      at = ReadVarint64(at + 1, at + 1 + kVarint64BytesMax, &time_delta);
      if (at == nullptr || TakeSize(at) != delta) break;
      const int64_t key_size = TakeSize(at);
      if (!SkipSized(key_size, at, end) || !SkipSized(TakeSize(at), at, end) ||
          !AreHeaders(at, end)) {
        break;
      }
      key_sizes |= key_size;
      const int64_t timestamp_ms = TimestampAt(base_ms, time_delta);
      smallest_ms = std::min(smallest_ms, timestamp_ms);
      largest_ms = std::max(largest_ms, timestamp_ms);
      record = end;
    }
    index_ += delta - std::exchange(next_delta_, delta);
    scan_.smallest_ms = smallest_ms;
    scan_.largest_ms = largest_ms;
    if (key_sizes >= kAbsentSize) scan_.all_have_keys = false;
    input_.Skip(record - piece.data());
  }

  // Returns false if the record is malformed.
  bool TakeAnyRecord() {
    const int32_t size = input_.Number32();
    const int64_t end = input_.position() + size;
    if ((input_.Byte() & 0x80) != 0) {
      scan_.unportable =
          "a record has attribute bit 7, which kafka-python cannot read";
    }
    const int64_t timestamp_ms =
        TimestampAt(header_.base_timestamp_ms, input_.Number64());
    const int64_t delta = input_.Number32();
    const bool has_key = input_.SkipField();
    input_.SkipField();
    int32_t headers = input_.Number32();
    for (; headers > 0 && !input_.failed(); --headers) {
      if (!input_.SkipField()) return false;
      input_.SkipField();
    }
    if (input_.failed() || headers != 0 || input_.position() != end)
      return false;
    scan_.smallest_ms = std::min(scan_.smallest_ms, timestamp_ms);
    scan_.largest_ms = std::max(scan_.largest_ms, timestamp_ms);
    if (!has_key) scan_.all_have_keys = false;
    if (delta != index_) scan_.consecutive = false;
    if (delta < next_delta_) scan_.rising = false;
    next_delta_ = delta + 1;
    ++index_;
    if (visitor_ != nullptr) visitor_(timestamp_ms, has_key);
    return true;
  }

  absl::Status Malformed(std::string_view why) const {
    RETURN_IF_ERROR(input_.codec_error());
    return MakeError(ErrorCode::kCorruptRecord, why,
                     "the library that created the batch violates the format");
  }

  const BatchHeader& header_;
  ScanInput& input_;
  const RecordVisitor& visitor_;

  RecordScan scan_;
  int64_t index_ = 0;
  int64_t next_delta_ = 0;
};

class FrameScanner {
 public:
  FrameScanner(ScanInput* input,
               absl::FunctionRef<void(const RecordView&)> visit)
      : input_(*input), visit_(visit) {}

  absl::Status Run() {
    while (input_.HasMore()) {
      TakeUsualRecords();
      TakeAnyRecord();
    }
    return input_.codec_error();
  }

 private:
  // It is longer than the name of a header, and than a GUID with its first
  // byte.
  using Front = std::array<char, kSchemaGuidBytes + 1>;

  // Takes the records without headers that lie well within the present piece.
  [[gnu::flatten]] void TakeUsualRecords() {
    const std::string_view piece = input_.piece();
    const char* const end = piece.data() + piece.size();
    const char* record = piece.data();
    RecordView view;
    const auto field = [](const char*& at,
                          std::optional<std::string_view>& bytes) {
      const int64_t size = TakeSize(at);
      if (size >= kAbsentSize) {
        bytes.reset();
        return size == kAbsentSize;
      }
      bytes.emplace(std::exchange(at, at + size), size);
      return true;
    };
    while (end - record > kScanSlackBytes) {
      const char* at = record;
      const int64_t size = TakeSize(at);
      if (size >= end - at) break;
      const char* const next = at + size;
      int64_t delta = 0;
      at = ReadVarint64(ReadVarint64(at + 1, end, &delta), end, &delta);
      if (!field(at, view.key) || !field(at, view.value) || *at != 0) break;
      visit_(view);
      record = next;
    }
    input_.Skip(record - piece.data());
  }

  std::optional<std::string_view> TakeFront(Front& front) {
    const int64_t size = input_.Number32();
    if (size < 0) return std::nullopt;
    const int64_t kept = std::min<int64_t>(size, std::ssize(front));
    const auto copied =
        static_cast<int64_t>(input_.piece().copy(front.data(), kept));
    input_.Skip(copied);
    for (int64_t i = copied; i < kept; ++i) front[i] = input_.Byte();
    input_.Skip(size - kept);
    return std::string_view(front.data(), kept);
  }

  void TakeAnyRecord() {
    // The length, the attributes, and the deltas of time and offset.
    input_.Number32();
    input_.Byte();
    input_.Number64();
    input_.Number32();
    Front key, value, name;
    std::array<Front, 2> contents;
    std::array<HeaderView, 2> headers = {
        {{kKeySchemaHeader, std::nullopt}, {kValueSchemaHeader, std::nullopt}}};
    RecordView view;
    view.key = TakeFront(key);
    view.value = TakeFront(value);
    for (int32_t left = input_.Number32(); left > 0; --left) {
      const auto header = std::ranges::find(
          headers, TakeFront(name).value_or(""), &HeaderView::name);
      if (header == headers.end()) {
        input_.SkipField();
      } else if (const auto content =
                     TakeFront(contents[header - headers.begin()])) {
        header->value = content;
      }
    }
    view.headers = headers;
    visit_(view);
  }

  ScanInput& input_;
  const absl::FunctionRef<void(const RecordView&)> visit_;
};

// Gives well-formed records consecutive offset deltas, and no attributes.
std::string Renumbered(std::string_view records) {
  std::string result;
  result.reserve(records.size());
  const char* at = records.data();
  const char* const all_end = at + records.size();
  for (int32_t index = 0; at != all_end; ++index) {
    int32_t size = 0;
    int64_t time_delta = 0;
    int32_t sent_delta = 0;
    at = ReadVarint32(at, all_end, &size);
    const char* const end = at + size;
    at = ReadVarint32(ReadVarint64(at + 1, end, &time_delta), end, &sent_delta);
    std::array<char, 1 + 2 * kVarint32BytesMax + kVarint64BytesMax> front{};
    char* to =
        WriteVarint32(static_cast<int32_t>(1 + VarintBytes64(time_delta) +
                                           VarintBytes32(index) + (end - at)),
                      front.data());
    *to++ = 0;
    to = WriteVarint32(index, WriteVarint64(time_delta, to));
    result.append(front.data(), to).append(at, end);
    at = end;
  }
  return result;
}

}  // namespace

absl::StatusOr<RecordScan> ScanRecords(
    const BatchHeader& header, absl::Span<const std::string_view> slices,
    int64_t bytes_max, const RecordVisitor& visitor) {
  // A batch from which compaction has removed all records may name a codec.
  if (header.codec() == Codec::kNone || header.record_count == 0) {
    ScanInput input(slices);
    input.Skip(kBatchHeaderBytes);
    return RecordScanner(header, &input, visitor).Run();
  }
  std::string joined;
  ASSIGN_OR_RETURN(const std::unique_ptr<Inflater> inflater,
                   Inflater::Open(header.codec(),
                                  BlockOf(header, slices, &joined), bytes_max));
  ScanInput input(inflater.get());
  ASSIGN_OR_RETURN(RecordScan scan,
                   RecordScanner(header, &input, visitor).Run());
  if (scan.unportable.empty()) scan.unportable = inflater->unportable();
  return scan;
}

absl::Status ScanFrames(const BatchHeader& header,
                        absl::Span<const std::string_view> slices,
                        absl::FunctionRef<void(const RecordView&)> visit) {
  if (header.codec() == Codec::kNone) {
    ScanInput input(slices);
    input.Skip(kBatchHeaderBytes);
    return FrameScanner(&input, visit).Run();
  }
  std::string joined;
  ASSIGN_OR_RETURN(
      const std::unique_ptr<Inflater> inflater,
      Inflater::Open(header.codec(), BlockOf(header, slices, &joined),
                     kInflatedBytesMax));
  ScanInput input(inflater.get());
  return FrameScanner(&input, visit).Run();
}

std::string DefectOf(const BatchView& batch) {
  const BatchHeader& header = batch.header;
  const absl::StatusOr<RecordScan> scan =
      ScanRecords(header, {batch.bytes}, kInflatedBytesMax);
  if (!scan.ok()) return std::string(scan.status().message());
  if (!scan->rising)
    return "the offsets of its records do not rise, or lie outside of it";
  if (!scan->unportable.empty()) return std::string(scan->unportable);
  if (header.record_count == 0 || header.IsControl() ||
      header.timestamp_type() == TimestampType::kLogAppendTime ||
      std::max<int64_t>(header.max_timestamp_ms, -1) == scan->largest_ms) {
    return "";
  }
  return absl::StrCat("its header has the largest timestamp ",
                      header.max_timestamp_ms, " instead of ", scan->largest_ms,
                      ", which misleads retention and lookups by time");
}

absl::StatusOr<std::string> CorrectedRecords(
    const BatchHeader& header, absl::Span<const std::string_view> slices,
    const RecordScan& scan) {
  std::string joined;
  std::string records;
  records.reserve(static_cast<size_t>(scan.bytes));
  RETURN_IF_ERROR(Decompress(header.codec(), BlockOf(header, slices, &joined),
                             scan.bytes, &records));
  if (scan.consecutive && scan.unportable.empty()) return records;
  return Renumbered(records);
}

}  // namespace barnabas::record
