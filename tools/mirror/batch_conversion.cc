#include "tools/mirror/batch_conversion.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_check.h"
#include "storage/record/batch_header.h"
#include "storage/record/batch_reader.h"

namespace barnabas::mirror {
namespace {

// The codec and the type of the timestamps.
constexpr int16_t kCopiedAttributes = 0xf;
constexpr size_t kMagicAt = 16;
// A million records a second need nine years for these offsets.
constexpr int64_t kSourceOffsetMax = int64_t{1} << 48;

void AddBatch(record::BatchHeader header, std::string_view records,
              Converted* converted) {
  converted->position = {header.NextOffset().value(),
                         header.leader_epoch.value()};
  header.attributes &= kCopiedAttributes;
  header.producer_id = kNoProducer;
  header.producer_epoch = kNoProducerEpoch;
  header.base_sequence = header.leader_epoch.value();
  char front[record::kBatchHeaderBytes];
  header.Write(front);
  header.crc = record::BatchCrc({{front, sizeof(front)}, records});
  header.Write(front);
  converted->batches.append(front, sizeof(front)).append(records);
}

// Returns nullopt if `rest` has no complete batch.
absl::StatusOr<std::optional<record::BatchView>> FirstBatch(
    std::string_view rest) {
  if (rest.size() > kMagicAt && (rest[kMagicAt] == 0 || rest[kMagicAt] == 1))
    return MakeError(ErrorCode::kUnsupportedBatchFormat,
                     "it has the format of Kafka 0.10 or earlier, which "
                     "Barnabas does not store");
  ASSIGN_OR_RETURN(const auto batch, record::BatchReader(rest).Next());
  if (!batch.has_value()) return batch;
  RETURN_IF_ERROR(record::CheckBatch({batch->bytes}).status());
  if (std::ssize(batch->bytes) > kBatchBytesMax)
    return MakeError(ErrorCode::kBatchTooLarge,
                     absl::StrCat("it has ", batch->bytes.size(),
                                  " bytes; the limit is ", kBatchBytesMax));
  if (batch->header.last_offset_delta >= kMirroredOffsetsMax &&
      batch->header.record_count > 0 && !batch->header.IsControl())
    return MakeError(ErrorCode::kInvalidRecord,
                     "it covers more than 2^30 offsets");
  return batch;
}

// Follows the aborted transactions through the batches of one fetch (KIP-98).
class AbortedProducers {
 public:
  explicit AbortedProducers(std::vector<AbortedTransaction> later)
      : later_(std::move(later)) {
    std::ranges::sort(later_, std::greater(),
                      &AbortedTransaction::first_offset);
  }

  // Call it for each batch, in order.
  bool HasCommittedRecords(const record::BatchHeader& header) {
    for (; !later_.empty() &&
           later_.back().first_offset <= header.LastOffset().value();
         later_.pop_back())
      open_.insert(later_.back().producer_id);
    if (header.IsControl()) {
      open_.erase(header.producer_id.value());
      return false;
    }
    return header.record_count > 0 &&
           !(header.IsTransactional() &&
             open_.contains(header.producer_id.value()));
  }

 private:
  std::vector<AbortedTransaction> later_;
  std::set<int64_t> open_;
};

}  // namespace

void FillGap(CopyPosition to, Converted* converted) {
  for (int i = 0; i < 16 && converted->position.end < to.end; ++i) {
    const int64_t count = std::min<int64_t>(to.end - converted->position.end,
                                            kMirroredOffsetsMax);
    AddBatch({.base_offset = Offset(converted->position.end),
              .length = record::kBatchHeaderBytes - record::kBatchOverheadBytes,
              .leader_epoch = LeaderEpoch(to.epoch),
              .last_offset_delta = static_cast<int32_t>(count - 1),
              .base_timestamp_ms = -1,
              .max_timestamp_ms = -1},
             "", converted);
  }
}

Converted ConvertBatches(const FetchedPartition& fetched, CopyPosition position,
                         int32_t leader_epoch) {
  // Checksums cover neither offsets nor epochs. If these contradict each other,
  // any batch of the answer may be the wrong one.
  const auto contradiction = [&](const auto&... parts) {
    return Converted{
        "", position,
        MakeError(ErrorCode::kCorruptRecord, absl::StrCat(parts...))};
  };
  if (fetched.log_start > fetched.high_watermark ||
      std::max(fetched.stable_end, fetched.high_watermark) > kSourceOffsetMax)
    return contradiction("the source reports the log start ", fetched.log_start,
                         ", the stable end ", fetched.stable_end,
                         " and the high watermark ", fetched.high_watermark);
  Converted converted{"", position};
  converted.batches.reserve(fetched.batches.size());
  AbortedProducers aborted(fetched.aborted);
  CopyPosition read = position;
  for (std::string_view rest = fetched.batches; !rest.empty();) {
    const auto batch = FirstBatch(rest);
    if (!batch.ok()) {
      converted.fault = WithContext(
          batch.status(), absl::StrCat("the source's batch at offset ",
                                       std::max(read.end, fetched.log_start),
                                       " cannot be copied"));
      break;
    }
    if (!batch->has_value()) break;
    rest.remove_prefix((*batch)->bytes.size());
    const record::BatchHeader& header = (*batch)->header;
    const int64_t base = header.base_offset.value();
    const CopyPosition after{header.NextOffset().value(),
                             header.leader_epoch.value()};
    // Kafka takes the stable end before it reads, so newer batches may follow.
    if (base <= std::max(fetched.stable_end, read.end) &&
        after.end > fetched.stable_end)
      break;
    const bool copied = aborted.HasCommittedRecords(header);
    if (after.end <= read.end || (copied && base < read.end) ||
        after.end > fetched.stable_end || after.epoch < read.epoch ||
        after.epoch > leader_epoch)
      return contradiction("the source's batch of the offsets ", base, " to ",
                           after.end - 1, " and epoch ", after.epoch,
                           " does not lie between offset ", read.end,
                           " of epoch ", read.epoch, " and offset ",
                           fetched.stable_end, " of epoch ", leader_epoch);
    read = after;
    if (!copied) continue;
    FillGap({base, after.epoch}, &converted);
    if (converted.position.end < base) return converted;
    AddBatch(header, (*batch)->RecordBytes(), &converted);
  }
  // Any other log start may lie inside a batch, which is copied as a whole.
  if (fetched.log_start == fetched.high_watermark &&
      read.end < fetched.log_start)
    read = {fetched.log_start, -1};
  FillGap(read, &converted);
  return converted;
}

}  // namespace barnabas::mirror
