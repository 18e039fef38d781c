// Checks of batches received from clients, other nodes or disk.
//
// CheckBatch checks everything that is possible without decompression: size,
// magic byte, checksum, counts, attributes and sequence. The batch may consist
// of several slices, as gRPC delivers it; they are not copied.
//
// Errors: UNSUPPORTED_BATCH_FORMAT (magic byte), CORRUPT_RECORD (size,
// checksum, record structure), INVALID_RECORD (counts, control bit, sequences),
// UNSUPPORTED_COMPRESSION, BATCH_TOO_LARGE. The message names the field, its
// value and the expected one.
#ifndef BARNABAS_STORAGE_RECORD_BATCH_CHECK_H_
#define BARNABAS_STORAGE_RECORD_BATCH_CHECK_H_

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "storage/record/batch_header.h"

namespace barnabas::record {

// Checks one batch given as consecutive slices and returns its header. The
// slices must contain exactly one batch. Use CheckProduced in addition for
// batches from clients.
absl::StatusOr<BatchHeader> CheckBatch(
    absl::Span<const std::string_view> slices);

// Checks the additional rules for batches from clients: no control bit, the
// transactional bit exactly with such a producer id, no delete horizon, at
// least one record, record_count == last_offset_delta + 1, an epoch and a
// sequence if there is a producer id, at most `bytes_max` bytes.
absl::Status CheckProduced(const BatchHeader& header, int64_t bytes_max);

// Decompresses one contiguous batch and checks every record: offset deltas
// increase by one (or just increase if `allow_gaps`), and lengths and counts
// are consistent.
absl::Status CheckRecords(std::string_view batch, bool allow_gaps);

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_BATCH_CHECK_H_
