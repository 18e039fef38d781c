// BatchBuilder: encodes records into one batch.
//
// Append writes each record in its encoded form behind space reserved for the
// header. Finish compresses the records, writes the header and computes the
// checksum. A builder can be used again after Reset or Finish and keeps its
// memory.
//
// Append cannot fail. The caller compares EstimateBytes and record_count with
// its limits, and calls Finish only with at least one record. The offset deltas
// are 0, 1, 2 and so on, and the result passes CheckBatch and CheckProduced.
#ifndef BARNABAS_STORAGE_RECORD_BATCH_BUILDER_H_
#define BARNABAS_STORAGE_RECORD_BATCH_BUILDER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "storage/record/batch_header.h"
#include "storage/record/record.h"
#include "storage/record/varint.h"

namespace barnabas::record {

// The producer of a batch and its position in the producer's sequence. The id
// of a transactional producer also sets the transactional bit.
struct BatchProducer {
  ProducerId id = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  int32_t base_sequence = -1;
};

class BatchBuilder {
 public:
  using Producer = BatchProducer;

  explicit BatchBuilder(Codec codec = Codec::kNone);

  // nullopt selects the codec's default level. A level outside the codec's
  // range becomes the nearest valid one.
  void SetCodec(Codec codec, std::optional<int> level = std::nullopt);

  // Adds one record. Takes references, because copying a new std::optional
  // stalls the processor for as long as it takes to write a record.
  void Append(int64_t timestamp_ms, const std::optional<std::string_view>& key,
              const std::optional<std::string_view>& value,
              absl::Span<const HeaderView> headers = {});

  int32_t record_count() const { return record_count_; }
  bool Empty() const { return record_count_ == 0; }
  // Size of the batch without compression. An empty batch consists of the
  // header.
  size_t EstimateBytes() const { return used_; }
  // The most bytes that such a record adds.
  static size_t RecordBytesMax(const std::optional<std::string_view>& key,
                               const std::optional<std::string_view>& value,
                               absl::Span<const HeaderView> headers) {
    return kRecordOverheadMax + (key.has_value() ? key->size() : 0) +
           (value.has_value() ? value->size() : 0) +
           (headers.empty() ? 1 : HeadersBytes(headers));
  }
  // Makes the next buffer so large, so that it is not moved while it grows.
  void ExpectBytes(size_t bytes) { expected_bytes_ = bytes; }

  // Returns the batch, with base offset 0 and leader epoch -1, and empties the
  // builder. Restamp can change the producer later.
  std::string Finish(const Producer& producer = {});

  // Removes all records and keeps memory and codec.
  void Reset();

 private:
  // The largest size of attributes, length, both deltas, two lengths and the
  // header count.
  static constexpr size_t kRecordOverheadMax =
      1 + kVarint64BytesMax + 5 * kVarint32BytesMax;

  static size_t HeadersBytes(absl::Span<const HeaderView> headers);
  // Appends a record of any form, and grows the buffer.
  void AppendAny(int64_t timestamp_ms,
                 const std::optional<std::string_view>& key,
                 const std::optional<std::string_view>& value,
                 absl::Span<const HeaderView> headers);
  // Ensures that `bytes` bytes can be written at used_.
  void Reserve(size_t bytes);

  Codec codec_;
  std::optional<int> level_;

  // [0, used_) contains the space for the header and the records. The rest, up
  // to size(), is free.
  std::string buffer_;
  size_t used_ = kBatchHeaderBytes;
  // The initial size of the next buffer.
  size_t expected_bytes_ = 0;
  int32_t record_count_ = 0;
  int64_t base_timestamp_ms_ = 0;
  int64_t max_timestamp_ms_ = 0;
};

// Replaces producer id, epoch and sequence of a finished batch and updates its
// checksum. Used when a producer gets a new id or epoch after it has built
// batches.
void Restamp(std::string* batch, const BatchBuilder::Producer& producer);

// Builds a control batch with one record. `type` and `value` are the key type
// and value of the control record.
std::string BuildControlBatch(int16_t type, std::string_view value,
                              int64_t timestamp_ms,
                              const BatchBuilder::Producer& producer = {});

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_BATCH_BUILDER_H_
