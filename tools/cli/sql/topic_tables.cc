#include "tools/cli/sql/topic_tables.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "client/rpc/murmur2.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

// A few scans of a batch in memory cost less than a copy.
constexpr int kBatchScansMax = 16;

}  // namespace

RecordMark RecordMark::Of(const record::RecordView& record) {
  return {record.offset.value(),
          record.timestamp_ms ^
              int64_t{rpc::Murmur2(record.key.value_or(""))} << 32 ^
              rpc::Murmur2(record.value.value_or(""))};
}

class TopicTables::Table final : public TableSource {
 public:
  Table(TopicTables* tables, Kind kind) : tables_(*tables), kind_(kind) {}

  std::string Declaration() const override {
    return tables_.columns_.Declaration();
  }

  // The costs make a batch, or else the largest topic, the outer loop of a
  // join, because the inner tables are copied.
  absl::StatusOr<Costs> OnPlanned(ColumnMask columns) override {
    tables_.used_.try_emplace(kind_, columns).first->second.bits |=
        columns.bits;
    switch (kind_) {
      case Kind::kBatch:
        return Costs{1000, 500, "batch"};
      case Kind::kLatest:
        return Costs{1e9, 10};
      case Kind::kAmbiguous:
        return UsageError(
            absl::StrCat("a view cannot read all of the topic \"",
                         tables_.topic_, "\" for each batch"),
            absl::StrFormat("write new.%1$s for the new records, or "
                            "latest.%1$s for the last one of each key",
                            SqlName(tables_.topic_)));
      case Kind::kLog:
        break;
    }
    int64_t records = 0;
    for (const auto& [partition, range] : tables_.extent_.ranges)
      records += std::max<int64_t>(0, range.end - range.begin);
    return Costs{1e9, 20 + std::sqrt(records)};
  }

  absl::StatusOr<std::unique_ptr<RowCursor>> Scan(
      const ScanConditions& conditions) override {
    return tables_.Scan(kind_, conditions);
  }

 private:
  TopicTables& tables_;
  const Kind kind_;
};

TopicTables::TopicTables(const SqlAccess* access, ValueChecks* checks,
                         std::string topic, TopicExtent extent,
                         TopicColumns columns)
    : access_(*access),
      decimals_(checks->decimals()),
      topic_(std::move(topic)),
      extent_(std::move(extent)),
      columns_(std::move(columns)),
      watches_(columns_.AddWatches(topic_, *checks)),
      latest_reader_(std::make_shared<RangeReader>(access->reading)) {
  decimals_.AddSchema(columns_.codec());
}

TableSource* TopicTables::Source(Kind kind) {
  return sources_.try_emplace(kind, std::make_unique<Table>(this, kind))
      .first->second.get();
}

void TopicTables::SetBatch(const std::vector<ReadChunk>& chunks) {
  batch_.clear();
  batch_scans_ = 0;
  copy_ = nullptr;
  for (const ReadChunk& chunk : chunks) {
    if (chunk.partition.topic != topic_) continue;
    batch_.push_back(chunk);
    marks_[chunk.partition.partition] = RecordMark::Of(chunk.records.back());
  }
}

absl::Status TopicTables::AddToLatest(const ReadRanges& ranges,
                                      Database* database) {
  if (latest_ == nullptr) {
    ASSIGN_OR_RETURN(
        latest_, RowStore::Open(
                     {database, topic_, columns_.Names(), watches_,
                      database == nullptr ? used_[Kind::kLatest] : ColumnMask(),
                      &keyless_}));
  }
  RETURN_IF_ERROR(latest_reader_->Begin(ranges));
  return latest_->Add(*RowsFrom(latest_reader_));
}

void TopicTables::ReportRecords() {
  if (const auto message = undecodable_.TakeMessage("could not be decoded");
      !message.empty())
    access_.warn(message +
                 "; the fields are NULL, and _error and _value show why");
  if (const auto message = keyless_.TakeMessage("cannot be in latest");
      !message.empty())
    access_.warn(message);
}

TopicTables::Bounds TopicTables::BoundsOf(const ScanConditions& conditions) {
  Bounds bounds;
  bounds.partitions = conditions.partitions;
  for (const auto& [column, relation, value] : conditions.comparisons) {
    const bool lower = relation != ScanConditions::Relation::kAtMost;
    const bool upper = relation != ScanConditions::Relation::kAtLeast;
    // Timestamps may fall, so their upper bound shortens no read.
    if (column == kTimeColumn && lower && value.type == SqlValue::Type::kText &&
        value.bytes > bounds.since)
      bounds.since = value.bytes;
    if (column > kOffsetColumn || value.type != SqlValue::Type::kInteger)
      continue;
    auto& [low, high] =
        column == kOffsetColumn ? bounds.offset : bounds.partition;
    if (lower) low = std::max(low, value.integer);
    if (upper) high = std::min(high, value.integer);
  }
  return bounds;
}

absl::StatusOr<std::unique_ptr<RowCursor>> TopicTables::Scan(
    Kind kind, const ScanConditions& conditions) {
  if (kind == Kind::kLatest) {
    if (latest_ == nullptr) {
      RETURN_IF_ERROR(extent_.CheckComplete());
      RETURN_IF_ERROR(AddToLatest(extent_.ranges, nullptr));
    }
    return latest_->Scan(conditions);
  }
  Bounds bounds = kind == Kind::kLog ? BoundsOf(conditions) : Bounds();
  const auto read = [&] {
    return kind == Kind::kLog ? ReadLog(bounds) : ReadBatch();
  };
  if (kind == Kind::kLog ? !conditions.repeated
                         : ++batch_scans_ <= kBatchScansMax)
    return read();
  // Bounds that change come from the outer table.
  if (copy_ != nullptr && copied_ != bounds) bounds = Bounds();
  if (copy_ == nullptr || copied_ != bounds) {
    copied_ = bounds;
    ASSIGN_OR_RETURN(copy_, RowStore::Open({nullptr, topic_, columns_.Names(),
                                            watches_, used_[kind]}));
    ASSIGN_OR_RETURN(const auto rows, read());
    RETURN_IF_ERROR(copy_->Add(*rows));
  }
  return copy_->Scan(conditions);
}

absl::StatusOr<std::unique_ptr<RowCursor>> TopicTables::ReadLog(
    const Bounds& bounds) {
  const auto is_needed = [&](int32_t index) {
    return index >= bounds.partition[0] && index <= bounds.partition[1] &&
           (!bounds.partitions.has_value() ||
            bounds.partitions->contains(index));
  };
  for (const auto& [partition, status] : extent_.failures) {
    if (is_needed(partition.partition)) return status;
  }
  ReadRanges ranges;
  for (const auto& [partition, range] : extent_.ranges) {
    if (is_needed(partition.partition))
      ranges[partition] = {std::max(range.begin, bounds.offset[0]),
                           std::min(range.end, bounds.offset[1] + 1)};
  }
  ASSIGN_OR_RETURN(ranges, RangesSince(*access_.admin, ranges,
                                       FirstTimeAtLeast(bounds.since)));
  const auto reader = std::make_shared<RangeReader>(access_.reading);
  RETURN_IF_ERROR(reader->Begin(ranges));
  return RowsFrom(reader);
}

std::unique_ptr<RowCursor> TopicTables::RowsOf(RecordRows::Source source) {
  const bool reads_errors = std::ranges::any_of(
      used_, [](const auto& each) { return each.second.Has(kErrorColumn); });
  return std::make_unique<RecordRows>(&columns_, &watches_, &undecodable_,
                                      &decimals_, access_.schemas.get(),
                                      reads_errors, std::move(source));
}

std::unique_ptr<RowCursor> TopicTables::ReadBatch() {
  return RowsOf([rest = batch_]() mutable { return std::exchange(rest, {}); });
}

std::unique_ptr<RowCursor> TopicTables::RowsFrom(
    std::shared_ptr<RangeReader> reader) {
  const auto next =
      [this,
       reader = std::move(reader)]() -> absl::StatusOr<std::vector<ReadChunk>> {
    std::vector<ReadChunk> chunks;
    while (chunks.empty() && !reader->done()) {
      ASSIGN_OR_RETURN(chunks, reader->PollAll(absl::Milliseconds(200)));
      int64_t records = 0;
      for (const ReadChunk& chunk : chunks) {
        records += std::ssize(chunk.records);
        if (reader == latest_reader_)
          marks_[chunk.partition.partition] =
              RecordMark::Of(chunk.records.back());
      }
      RETURN_IF_ERROR(access_.on_read(records));
    }
    return chunks;
  };
  return RowsOf(next);
}

}  // namespace barnabas::cli
