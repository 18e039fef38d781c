#include "broker/replication/copied_batches.h"

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/rpc/slice_cursor.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_check.h"

namespace barnabas::broker {
namespace {

absl::StatusOr<CopiedBatches::Batch> CutBatch(rpc::SliceCursor* cursor) {
  char start[record::kBatchHeaderBytes];
  const size_t got = cursor->Peek(sizeof(start), start);
  const std::optional<record::BatchHeader> header =
      record::BatchHeader::Parse(std::string_view(start, got));
  if (!header.has_value() ||
      header->SizeBytes() < static_cast<int64_t>(record::kBatchHeaderBytes) ||
      header->SizeBytes() > static_cast<int64_t>(cursor->left())) {
    return MakeError(ErrorCode::kProtocolError,
                     "the leader sent an incomplete batch");
  }
  if (header->SizeBytes() > kBatchBytesMax) {
    return MakeError(
        ErrorCode::kBatchTooLarge,
        absl::StrCat("the leader sent a batch of ", header->SizeBytes(),
                     " bytes, at most ", kBatchBytesMax, " are supported"));
  }
  CopiedBatches::Batch batch;
  cursor->Take(static_cast<size_t>(header->SizeBytes()), &batch.slices);
  ASSIGN_OR_RETURN(batch.header, record::CheckBatch(batch.slices));
  return batch;
}

absl::StatusOr<CopiedBatches> ReadPart(
    const internal::v1::ReplicatedPart& part, rpc::SliceCursor* rest,
    const std::shared_ptr<const void>& keeper) {
  if (part.bytes() < 0 || part.bytes() > static_cast<int64_t>(rest->left())) {
    return MakeError(ErrorCode::kProtocolError,
                     "the leader sent a part that is larger than its frame");
  }
  rpc::Pieces pieces;
  rest->Take(static_cast<size_t>(part.bytes()), &pieces);
  CopiedBatches batches;
  batches.begin = Offset(part.begin());
  batches.high_watermark = Offset(part.high_watermark());
  batches.log_start = Offset(part.log_start());
  batches.bytes = part.bytes();
  rpc::SliceCursor cursor(pieces);
  while (!cursor.AtEnd()) {
    ASSIGN_OR_RETURN(batches.batches.emplace_back(), CutBatch(&cursor));
  }
  batches.keeper = keeper;
  return batches;
}

}  // namespace

std::vector<CopiedPart> ReadCopiedBatches(
    const internal::v1::ReplicatedBatches& frame,
    const rpc::PayloadView& payload,
    const std::shared_ptr<const void>& keeper) {
  rpc::SliceCursor rest(payload.payload);
  std::vector<CopiedPart> parts;
  parts.reserve(static_cast<size_t>(frame.parts_size()));
  for (const internal::v1::ReplicatedPart& part : frame.parts()) {
    parts.push_back({part.session(), ReadPart(part, &rest, keeper)});
  }
  if (!parts.empty()) return parts;
  internal::v1::ReplicatedPart whole;
  whole.set_begin(frame.begin());
  whole.set_high_watermark(frame.high_watermark());
  whole.set_log_start(frame.log_start());
  whole.set_bytes(payload.payload_bytes);
  parts.push_back({frame.session(), ReadPart(whole, &rest, keeper)});
  return parts;
}

}  // namespace barnabas::broker
