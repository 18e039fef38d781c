#include "tools/cli/records/range_reader.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {

std::string PartitionLabel(const client::ConsumerPartition& partition) {
  return absl::StrCat(partition.topic, "[", partition.partition, "]");
}

absl::StatusOr<v1::TopicInfo> LookUpTopic(client::Admin& admin,
                                          const std::string& topic) {
  v1::DescribeTopicsRequest request;
  request.add_topics()->set_name(topic);
  request.set_include_internal(true);
  ASSIGN_OR_RETURN(const auto reply, admin.DescribeTopics(request));
  if (reply.topics().empty())
    return MakeError(ErrorCode::kUnknownTopic,
                     absl::StrCat("no topic has the name \"", topic, "\""),
                     "barnabas topic list");
  if (reply.topics(0).has_error()) return FromProto(reply.topics(0).error());
  return reply.topics(0).topic();
}

absl::StatusOr<TopicExtent> ExtentOf(client::Admin& admin,
                                     const std::string& topic) {
  ASSIGN_OR_RETURN(const v1::TopicInfo described, LookUpTopic(admin, topic));
  v1::ListOffsetsRequest request;
  request.mutable_topic()->set_name(topic);
  ASSIGN_OR_RETURN(const auto reply, admin.leaders().ListOffsets(request));
  TopicExtent extent;
  extent.id = described.id();
  for (const v1::PartitionOffsets& one : reply.partitions()) {
    const client::ConsumerPartition partition{topic, one.partition()};
    if (one.has_error()) {
      extent.failures.push_back(
          {partition,
           WithPrefix(FromProto(one.error()), PartitionLabel(partition))});
    } else {
      extent.ranges[partition] = {one.log_start(),
                                  one.has_last_stable_offset()
                                      ? one.last_stable_offset()
                                      : one.high_watermark()};
      if (extent.ranges[partition].end < one.high_watermark())
        extent.held_back = absl::StrCat(
            PartitionLabel(partition), " is read only up to offset ",
            one.last_stable_offset(), ", where an open transaction begins");
    }
  }
  return extent;
}

absl::StatusOr<ReadRanges> RangesSince(client::Admin& admin, ReadRanges ranges,
                                       int64_t time_ms) {
  if (ranges.empty() || time_ms <= 0) return ranges;
  const std::string topic = ranges.begin()->first.topic;
  v1::OffsetsForTimesRequest request;
  request.mutable_topic()->set_name(topic);
  request.set_timestamp_ms(time_ms);
  for (const auto& [partition, range] : ranges)
    request.add_partitions(partition.partition);
  ASSIGN_OR_RETURN(const auto reply, admin.leaders().OffsetsForTimes(request));
  for (const v1::PartitionTimeOffset& one : reply.partitions()) {
    // The whole range includes the wanted records, and reading it reports the
    // error.
    if (one.has_error()) continue;
    ReadRange& range = ranges[{topic, one.partition()}];
    range.begin =
        std::max(range.begin, one.has_offset() ? one.offset() : range.end);
  }
  return ranges;
}

int64_t ReadChunk::bytes() const {
  constexpr std::string_view kNone;
  size_t sum = 0;
  for (const record::RecordView& record : records) {
    sum +=
        record.key.value_or(kNone).size() + record.value.value_or(kNone).size();
    for (const record::HeaderView& header : record.headers)
      sum += header.name.size() + header.value.value_or(kNone).size();
  }
  return static_cast<int64_t>(sum);
}

absl::Status RangeReader::Begin(const ReadRanges& ranges) {
  unread_ = ranges;
  active_.clear();
  for (const auto& [partition, range] : unread_) {
    if (!range.empty()) active_.insert(partition);
  }
  if (consumer_ == nullptr) {
    if (done()) return absl::OkStatus();
    client::ConsumerOptions options;
    options.client = options_.client;
    options.prefetch_bytes = options_.prefetch_bytes;
    options.frame_bytes =
        std::min(options.frame_bytes, options.prefetch_bytes / 2);
    options.report_truncation = true;
    ASSIGN_OR_RETURN(consumer_, client::Consumer::Create(options));
  }
  // The empty assignment forgets which partitions are paused.
  RETURN_IF_ERROR(consumer_->Assign({}, client::StartAt::End()));
  RETURN_IF_ERROR(consumer_->Assign(std::vector(active_.begin(), active_.end()),
                                    client::StartAt::End()));
  for (const client::ConsumerPartition& partition : active_) {
    RETURN_IF_ERROR(consumer_->Seek(
        partition, client::StartAt::Offset(unread_[partition].begin)));
  }
  return absl::OkStatus();
}

absl::Status RangeReader::Drop(const client::ConsumerPartition& partition) {
  return active_.erase(partition) > 0 ? consumer_->Pause(partition)
                                      : absl::OkStatus();
}

absl::Status RangeReader::Advance(const client::ConsumerPartition& partition,
                                  int64_t offset) {
  ReadRange& range = unread_[partition];
  range.begin = std::clamp(offset, range.begin, range.end);
  return range.empty() ? Drop(partition) : absl::OkStatus();
}

absl::Status RangeReader::TryContinue(const client::PartitionTrouble& trouble,
                                      Polled* polled) {
  const auto& [partition, status] = trouble;
  const ReadRange range = unread_[partition];
  const std::optional<OffsetRange> named = OffsetRangeOf(status);
  if (!named.has_value()) return status;
  int64_t next = named->begin.value();
  if (CodeOf(status) == ErrorCode::kOffsetOutOfRange && next > range.begin &&
      options_.on_deleted != nullptr) {
    options_.on_deleted(absl::StrCat(PartitionLabel(partition), ": records ",
                                     range.begin, " to ", next - 1,
                                     " were deleted before they were read"));
  } else if (CodeOf(status) == ErrorCode::kOffsetOutOfRange) {
    return WithPrefix(status,
                      next > range.begin
                          ? "retention or a trim has deleted unread records"
                          : "the log has lost records that were read");
  } else if (CodeOf(status) != ErrorCode::kCorruptRecord) {
    return status;
  } else if (next < range.end) {
    if (client::IsDamagedBatch(status)) return status;
    const auto record = std::make_shared<record::RecordView>();
    record->offset = Offset(std::max(next, range.begin));
    record->timestamp_ms = -1;
    polled->chunks.push_back({.partition = partition,
                              .records = {record.get(), 1},
                              .malformed = std::string(status.message()),
                              .owner = record});
    next = std::max(named->end.value(), range.begin + 1);
  }
  RETURN_IF_ERROR(consumer_->Seek(partition, client::StartAt::Offset(next)));
  return Advance(partition, next);
}

absl::StatusOr<RangeReader::Polled> RangeReader::Poll(absl::Duration timeout) {
  Polled polled;
  if (done()) return polled;
  ASSIGN_OR_RETURN(client::PollOutcome outcome, consumer_->Poll(timeout));
  for (std::unique_ptr<client::ConsumedRecords>& batch : outcome.batches) {
    ReadChunk chunk{{batch->topic(), batch->partition()},
                    batch->records(),
                    batch->leader_epoch()};
    if (!active_.contains(chunk.partition)) continue;
    RETURN_IF_ERROR(
        Advance(chunk.partition, chunk.records.back().offset.value() + 1));
    const int64_t end = unread_[chunk.partition].end;
    while (!chunk.records.empty() && chunk.records.back().offset.value() >= end)
      chunk.records.remove_suffix(1);
    chunk.owner = std::move(batch);
    if (!chunk.records.empty()) polled.chunks.push_back(std::move(chunk));
  }
  // A range may end with markers, aborted records or a gap.
  for (const client::ConsumerPartition& partition : outcome.at_end) {
    if (!active_.contains(partition)) continue;
    ASSIGN_OR_RETURN(const int64_t position, consumer_->Position(partition));
    RETURN_IF_ERROR(Advance(partition, position));
  }
  for (const client::PartitionDelay& delay : outcome.delays) {
    if (delay.lasted >= options_.client.request_timeout)
      outcome.troubles.push_back({delay.partition, delay.status});
    if (delay.lasted < absl::Seconds(5) || options_.on_delay == nullptr ||
        std::exchange(has_reported_delay_, true))
      continue;
    options_.on_delay(absl::StrCat(
        PartitionLabel(delay.partition), ": ", delay.status.message(),
        "; still waiting, --timeout limits the time"));
  }
  for (const client::PartitionTrouble& trouble : outcome.troubles) {
    if (!active_.contains(trouble.partition)) continue;
    const absl::Status status = TryContinue(trouble, &polled);
    if (status.ok()) continue;
    polled.failures.push_back(
        {trouble.partition,
         WithPrefix(status, PartitionLabel(trouble.partition))});
    RETURN_IF_ERROR(Drop(trouble.partition));
  }
  return polled;
}

absl::StatusOr<std::vector<ReadChunk>> RangeReader::PollAll(
    absl::Duration timeout) {
  ASSIGN_OR_RETURN(Polled polled, Poll(timeout));
  if (!polled.failures.empty()) return polled.failures.front().status;
  return std::move(polled.chunks);
}

}  // namespace barnabas::cli
