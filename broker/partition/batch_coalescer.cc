#include "broker/partition/batch_coalescer.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/log/append_rules.h"
#include "storage/record/record.h"

namespace barnabas::broker {
namespace {

using HeaderViews = absl::InlinedVector<record::HeaderView, 4>;

HeaderViews HeadersOf(const v1::Record& record) {
  HeaderViews views;
  for (const v1::Header& header : record.headers()) {
    views.push_back(
        {header.raw_name().empty() ? header.name() : header.raw_name(),
         header.has_value() ? std::optional<std::string_view>(header.value())
                            : std::nullopt});
  }
  return views;
}

std::optional<std::string_view> KeyOf(const v1::Record& record) {
  if (!record.has_key()) return std::nullopt;
  return record.key();
}

std::optional<std::string_view> ValueOf(const v1::Record& record) {
  if (!record.has_value()) return std::nullopt;
  return record.value();
}

}  // namespace

absl::StatusOr<int64_t> CheckStructured(const v1::RecordBatch& records,
                                        const log::LogConfig& config,
                                        int64_t now_ms) {
  if (records.records().empty()) {
    return MakeError(ErrorCode::kInvalidRecord,
                     "a batch of structured records has no record",
                     "send at least one record");
  }
  if (records.records_size() > kRecordsPerBatchMax) {
    return MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat(records.records_size(), " records in one batch, at most ",
                     kRecordsPerBatchMax, " are taken"),
        "split the batch");
  }
  log::RecordRules rules(config, now_ms);
  int64_t bytes = record::kBatchHeaderBytes;
  for (const v1::Record& record : records.records()) {
    const int64_t record_bytes = record::BatchBuilder::RecordBytesMax(
        KeyOf(record), ValueOf(record), HeadersOf(record));
    if (record::kBatchHeaderBytes + record_bytes > config.message_bytes_max) {
      rules.Refuse(ErrorCode::kBatchTooLarge,
                   absl::StrCat("the record takes ", record_bytes,
                                " bytes encoded, more than max.message.bytes "
                                "of the topic, ",
                                config.message_bytes_max, ", allows"),
                   "send smaller records, or raise max.message.bytes");
    }
    if (record.has_timestamp_ms() && record.timestamp_ms() < 0) {
      rules.Refuse(
          ErrorCode::kInvalidTimestamp,
          absl::StrCat("timestamp ", record.timestamp_ms(), " is negative"),
          "leave the timestamp out, or send milliseconds since 1970");
    }
    rules.Check(record.has_timestamp_ms() ? record.timestamp_ms() : now_ms,
                record.has_key());
    bytes += record_bytes;
  }
  const SizeDetail size = {.actual_bytes = bytes,
                           .limit_bytes = config.message_bytes_max};
  const absl::Status refused = rules.Result();
  if (CodeOf(refused) == ErrorCode::kBatchTooLarge) {
    return WithSize(refused, size);
  }
  RETURN_IF_ERROR(refused);
  if (bytes > config.message_bytes_max) {
    return WithSize(
        MakeError(ErrorCode::kBatchTooLarge,
                  absl::StrCat("the batch takes ", bytes,
                               " bytes encoded, the topic allows ",
                               config.message_bytes_max),
                  "send fewer records at once, or raise max.message.bytes of "
                  "the topic"),
        size);
  }
  return bytes;
}

void AppendRecords(const v1::RecordBatch& records, int64_t now_ms,
                   record::BatchBuilder* builder) {
  for (const v1::Record& record : records.records()) {
    builder->Append(record.has_timestamp_ms() ? record.timestamp_ms() : now_ms,
                    KeyOf(record), ValueOf(record), HeadersOf(record));
  }
}

absl::Status BatchCoalescer::Add(ProducedBatch* batch,
                                 const log::LogConfig& config, int64_t now_ms) {
  ASSIGN_OR_RETURN(const int64_t bytes,
                   CheckStructured(*batch->records, config, now_ms));
  // Set the time now, so that a later encoding does not change it.
  for (v1::Record& record : *batch->records->mutable_records()) {
    if (!record.has_timestamp_ms()) record.set_timestamp_ms(now_ms);
  }
  bytes_ += bytes;
  waiting_.push_back({std::move(*batch), bytes});
  return absl::OkStatus();
}

std::vector<GatheredBatch> BatchCoalescer::Drain(int64_t bytes_max) {
  std::vector<GatheredBatch> drained;
  std::vector<Waiting> waiting;
  waiting.swap(waiting_);
  bytes_ = 0;
  GatheredBatch current;
  const auto finish = [&] {
    if (current.parts.empty()) return;
    current.bytes = builder_.Finish();
    drained.push_back(std::move(current));
    current = GatheredBatch();
  };
  for (Waiting& entry : waiting) {
    const int32_t count = entry.batch.records->records_size();
    const int64_t grown =
        static_cast<int64_t>(builder_.EstimateBytes()) + entry.bytes_max;
    if (grown > bytes_max ||
        builder_.record_count() + count > kRecordsPerBatchMax) {
      finish();
    }
    const int32_t first = builder_.record_count();
    AppendRecords(*entry.batch.records, /*now_ms=*/0, &builder_);
    entry.batch.records.reset();
    current.parts.push_back({std::move(entry.batch), first, count});
  }
  finish();
  return drained;
}

}  // namespace barnabas::broker
