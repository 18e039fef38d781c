#include "tools/cli/sql/batch_feed.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::cli {
namespace {

constexpr size_t kFedRecordsMax = 10'000;
constexpr int64_t kFedBytesMax = 16 * kMiB;
constexpr absl::Duration kFeedingTime = absl::Milliseconds(200);
constexpr absl::Duration kIdleCheckGap = absl::Seconds(2);
constexpr absl::Duration kRecordReportGap = absl::Seconds(10);

void AddStarts(const TopicTables& tables, bool at_end,
               BatchFeed::Offsets* offsets) {
  const bool known = offsets->contains({tables.topic(), 0});
  for (const auto& [partition, range] : tables.extent().ranges) {
    offsets->try_emplace(partition, known    ? 0
                                    : at_end ? range.end
                                             : range.begin);
  }
}

}  // namespace

BatchFeed::BatchFeed(TopicCatalog* catalog, Options options)
    : catalog_(*catalog),
      options_(std::move(options)),
      reader_(catalog->access().reading) {
  for (const auto& [topic, tables] : catalog_.topics()) {
    if (tables.IsRead(TopicTables::Kind::kBatch))
      AddStarts(tables, options_.skip_stored, &options_.positions.batch);
    if (tables.IsRead(TopicTables::Kind::kLatest))
      AddStarts(tables, false, &options_.positions.latest);
  }
}

absl::StatusOr<std::vector<ReadChunk>> BatchFeed::Collect() {
  if (!std::exchange(begun_, true)) {
    ReadRanges ranges;
    for (const auto& [partition, offset] : positions().batch) {
      ranges[partition] = {offset, ReadRange::kEndless};
      const ReadRanges& stored =
          catalog_.topics().at(partition.topic).extent().ranges;
      // The broker explains an offset beyond the end.
      if (options_.bounded && stored.contains(partition) &&
          offset <= stored.at(partition).end)
        ranges[partition].end = stored.at(partition).end;
    }
    RETURN_IF_ERROR(reader_.Begin(ranges));
  }
  std::vector<ReadChunk> batch;
  size_t records = 0;
  int64_t bytes = 0;
  const absl::Duration end = clock_.Monotonic() + kFeedingTime;
  while (!reader_.done() && records < kFedRecordsMax && bytes < kFedBytesMax &&
         clock_.Monotonic() < end) {
    ASSIGN_OR_RETURN(auto chunks, reader_.PollAll(end - clock_.Monotonic()));
    for (ReadChunk& chunk : chunks) {
      records += chunk.records.size();
      bytes += chunk.bytes();
      batch.push_back(std::move(chunk));
    }
  }
  RETURN_IF_ERROR(catalog_.access().on_read(static_cast<int64_t>(records)));
  return batch;
}

absl::Status BatchFeed::Present(const std::vector<ReadChunk>& chunks) {
  const absl::Duration now = clock_.Monotonic();
  if (now >= report_at_) {
    catalog_.ReportRecords();
    report_at_ = now + kRecordReportGap;
  }
  if (chunks.empty() && now < check_at_ && !done()) return absl::OkStatus();
  check_at_ = now + kIdleCheckGap;
  for (const auto& [partition, range] : reader_.unread())
    options_.positions.batch[partition] = range.begin;
  for (auto& [topic, tables] : catalog_.topics()) {
    tables.SetBatch(chunks);
    if (tables.IsRead(TopicTables::Kind::kLatest))
      RETURN_IF_ERROR(CatchUpLatest(tables));
    // After the reads, so that no record of another topic counts.
    RETURN_IF_ERROR(CheckTopic(tables));
  }
  // `latest` also advances if the batch is empty and no statement runs.
  return catalog_.StoreMissingSchema();
}

absl::Status BatchFeed::CheckTopic(const TopicTables& tables) {
  ASSIGN_OR_RETURN(const v1::TopicInfo topic,
                   LookUpTopic(*catalog_.access().admin, tables.topic()));
  if (topic.id() != tables.extent().id)
    return MakeError(ErrorCode::kInconsistentTopicId,
                     absl::StrCat("the topic \"", topic.name(),
                                  "\" was deleted and created again"),
                     "run the command again");
  if (options_.bounded || !tables.IsRead(TopicTables::Kind::kBatch))
    return absl::OkStatus();
  for (const v1::PartitionInfo& each : topic.partitions()) {
    if (options_.positions.batch
            .try_emplace({topic.name(), each.partition()}, 0)
            .second)
      begun_ = false;
  }
  return absl::OkStatus();
}

absl::Status BatchFeed::CatchUpLatest(TopicTables& tables) {
  ASSIGN_OR_RETURN(TopicExtent extent,
                   ExtentOf(*catalog_.access().admin, tables.topic()));
  RETURN_IF_ERROR(extent.CheckComplete());
  for (auto& [partition, range] : extent.ranges) {
    range.begin =
        std::exchange(options_.positions.latest[partition], range.end);
    if (range.begin > range.end)
      return MakeError(
          ErrorCode::kLogTruncated,
          absl::StrCat(PartitionLabel(partition), " ends at offset ", range.end,
                       ", but was read up to ", range.begin),
          "run the command again");
  }
  return tables.AddToLatest(extent.ranges, options_.database);
}

}  // namespace barnabas::cli
