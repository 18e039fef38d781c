// Marker: the control batch that ends a transaction in a partition.
//
// It has Kafka's format, with one record:
//
//   key    i16 version = 0, i16 type: 0 abort, 1 commit
//   value  i16 version = 0, i32 number of the transaction
//
// Kafka has the epoch of its coordinator in place of the number.
#ifndef BARNABAS_STORAGE_RECORD_MARKER_H_
#define BARNABAS_STORAGE_RECORD_MARKER_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "proto/types/transactions.h"
#include "storage/record/batch_header.h"

namespace barnabas::record {

struct Marker {
  ProducerId producer;
  ProducerEpoch epoch;
  TransactionNumber number;
  bool commit = false;

  bool operator==(const Marker&) const = default;
};

std::string BuildMarker(const Marker& marker, int64_t timestamp_ms);

// Takes the slices of a complete batch. CORRUPT_RECORD if it is no marker.
absl::StatusOr<Marker> ReadMarker(const BatchHeader& header,
                                  absl::Span<const std::string_view> slices);

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_MARKER_H_
