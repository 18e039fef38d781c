#include "storage/record/marker.h"

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_builder.h"
#include "storage/record/batch_reader.h"
#include "storage/record/byte_order.h"

namespace barnabas::record {
namespace {

constexpr size_t kMarkerKeyBytes = 4;
constexpr size_t kMarkerValueBytes = 6;

}  // namespace

std::string BuildMarker(const Marker& marker, int64_t timestamp_ms) {
  char value[kMarkerValueBytes] = {};
  StoreBigEndian(marker.number.value(), value + 2);
  return BuildControlBatch(marker.commit ? 1 : 0, {value, sizeof(value)},
                           timestamp_ms, {marker.producer, marker.epoch});
}

absl::StatusOr<Marker> ReadMarker(const BatchHeader& header,
                                  absl::Span<const std::string_view> slices) {
  RecordReader reader;
  RETURN_IF_ERROR(reader.OpenGradually(header, slices, /*check_crc=*/true));
  RecordView record;
  ASSIGN_OR_RETURN(const bool found, reader.Next(&record));
  if (found && record.key.value_or("").size() == kMarkerKeyBytes &&
      record.value.value_or("").size() == kMarkerValueBytes) {
    const auto type = LoadBigEndian<int32_t>(record.key->data());
    const TransactionNumber number(
        LoadBigEndian<int32_t>(record.value->data() + 2));
    if ((type == 0 || type == 1) && number >= kNoTransaction)
      return Marker{header.producer_id, header.producer_epoch, number,
                    type == 1};
  }
  return MakeError(
      ErrorCode::kCorruptRecord,
      absl::StrCat("the control batch at offset ", header.base_offset.value(),
                   " is not the marker of a transaction"),
      "barnabas storage verify DIR");
}

}  // namespace barnabas::record
