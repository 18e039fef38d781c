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

}  // namespace

absl::StatusOr<CopiedBatches> ReadCopiedBatches(
    const internal::v1::ReplicatedBatches& frame,
    rpc::Received<rpc::PayloadView> payload) {
  auto kept = std::make_shared<const rpc::Received<rpc::PayloadView>>(
      std::move(payload));
  CopiedBatches batches;
  batches.begin = Offset(frame.begin());
  batches.high_watermark = Offset(frame.high_watermark());
  batches.log_start = Offset(frame.log_start());
  batches.bytes = kept->view.payload_bytes;
  rpc::SliceCursor cursor(kept->view.payload);
  while (!cursor.AtEnd()) {
    ASSIGN_OR_RETURN(batches.batches.emplace_back(), CutBatch(&cursor));
  }
  batches.keeper = std::move(kept);
  return batches;
}

}  // namespace barnabas::broker
