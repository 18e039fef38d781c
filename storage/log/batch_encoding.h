// EncodeAgain: gives a produced batch the codec of its topic, and corrects
// records that some clients would not read correctly.
//
// Producer, sequence, timestamps and the contents of the records stay. The
// function is pure. It can take long, so it runs on a worker. It holds up to
// three copies of the records, and therefore encodes at most kBatchBytesMax of
// them. A larger batch keeps its codec.
//
// Errors: BATCH_TOO_LARGE if the result would exceed max.message.bytes, as in
// Kafka, or if the batch is too large for a correction that it needs.
#ifndef BARNABAS_STORAGE_LOG_BATCH_ENCODING_H_
#define BARNABAS_STORAGE_LOG_BATCH_ENCODING_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "storage/log/append_rules.h"
#include "storage/log/log_config.h"

namespace barnabas::log {

// `checked` is the result of CheckRecords for `slices` and `config`. Returns
// the new batch, or nullopt if the records are stored as they were sent.
absl::StatusOr<std::optional<std::string>> EncodeAgain(
    const CheckedBatch& checked, absl::Span<const std::string_view> slices,
    const LogConfig& config);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_BATCH_ENCODING_H_
