// ScanRecords: checks the structure of all records of a batch, and summarises
// them.
//
// Brokers scan every produced batch. Unlike RecordReader, the scan skips keys,
// values and headers, so its memory does not depend on the size of a record. It
// holds the compressed block and what an Inflater needs.
//
// The functions are thread-safe, and expect a batch that has passed CheckBatch.
#ifndef BARNABAS_STORAGE_RECORD_RECORD_SCAN_H_
#define BARNABAS_STORAGE_RECORD_RECORD_SCAN_H_

#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "storage/record/batch_header.h"
#include "storage/record/batch_reader.h"
#include "storage/record/record.h"

namespace barnabas::record {

struct RecordScan {
  // The size of the records without compression.
  int64_t bytes = 0;
  // The timestamps of the records, without regard to an append time. As in
  // Kafka, the largest one is at least -1.
  int64_t smallest_ms = std::numeric_limits<int64_t>::max();
  int64_t largest_ms = -1;
  bool all_have_keys = true;
  // Whether the offset deltas are 0, 1, 2 and so on.
  bool consecutive = true;
  // Whether they rise and stay within the batch, as after compaction.
  bool rising = true;
  // Why some clients cannot decode the records. Empty if all can.
  std::string_view unportable;
};

using RecordVisitor = std::function<void(int64_t timestamp_ms, bool has_key)>;

// `slices` include the header. Returns CORRUPT_RECORD if the records are
// malformed, or decompress to more than `bytes_max`. A visitor is called for
// each record, which makes the scan several times slower.
absl::StatusOr<RecordScan> ScanRecords(
    const BatchHeader& header, absl::Span<const std::string_view> slices,
    int64_t bytes_max, const RecordVisitor& visitor = nullptr);

// Passes each record with only what SchemaFrameOf needs: the first bytes of key
// and value, and of the headers that name a schema. The batch must have passed
// ScanRecords.
absl::Status ScanFrames(const BatchHeader& header,
                        absl::Span<const std::string_view> slices,
                        absl::FunctionRef<void(const RecordView&)> visit);

// Returns why some client would not read a stored batch correctly, or an empty
// text. The gaps and the empty batches of compaction are no defects.
std::string DefectOf(const BatchView& batch);

// Returns the uncompressed records of a batch with the result `scan`. Their
// offset deltas are consecutive, and every client can decode them.
absl::StatusOr<std::string> CorrectedRecords(
    const BatchHeader& header, absl::Span<const std::string_view> slices,
    const RecordScan& scan);

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_RECORD_SCAN_H_
