#include "tools/cli/view/view_history.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

absl::StatusOr<bool> MayBeCompacted(client::Admin& admin,
                                    const std::string& topic) {
  v1::DescribeConfigRequest request;
  request.mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
  request.mutable_scope()->set_name(topic);
  request.add_keys("cleanup.policy");
  const auto reply = admin.DescribeConfig(request);
  // The right to read a topic does not include its settings.
  if (absl::IsPermissionDenied(reply.status())) return true;
  RETURN_IF_ERROR(reply.status());
  return std::ranges::any_of(reply->settings(), [](const auto& setting) {
    return setting.value() != "delete";
  });
}

// The functions below return "" if nothing is lost.
absl::StatusOr<std::string> LossOfBatches(Database& database,
                                          const SqlAccess& access,
                                          const std::string& topic,
                                          TopicExtent extent, bool counted) {
  ASSIGN_OR_RETURN(
      Statement row,
      database.Prepare("SELECT part, next, records FROM _view_offsets LEFT "
                       "JOIN _view_counts USING(topic, part) WHERE kind = "
                       "'new' AND next > 0 AND topic = " +
                       SqlText(topic)));
  ReadRanges ranges;
  int64_t read = 0;
  bool shortened = false;
  RETURN_IF_ERROR(row.ForEachRow([&] {
    const client::ConsumerPartition at{topic,
                                       static_cast<int32_t>(row[0].integer)};
    const ReadRange stored = extent.ranges[at];
    ranges[at] = {stored.begin, std::min(stored.end, row[1].integer)};
    shortened |= ranges[at] != ReadRange{0, row[1].integer};
    read += row[counted ? 2 : 1].integer;
    return absl::OkStatus();
  }));
  if (!counted) {
    if (shortened)
      return topic + " has lost records that the view may have read";
    ASSIGN_OR_RETURN(const bool compacted,
                     MayBeCompacted(*access.admin, topic));
    if (!compacted) return "";
  }
  int64_t missing = read;
  RETURN_IF_ERROR(ForEachChunk(access, ranges, [&](const ReadChunk& chunk) {
    missing -= std::ssize(chunk.records);
    return absl::OkStatus();
  }));
  if (missing <= 0) return "";
  if (!counted)
    return "compaction may have removed records that the view has read from " +
           topic;
  return absl::StrCat(topic, " no longer has ", CountText(missing), " of the ",
                      CountText(read), " records that the view has read");
}

// Compaction keeps what `latest` needs, but retention does not.
absl::StatusOr<std::string> LossOfLatest(Database& database,
                                         const std::string& topic,
                                         TopicExtent extent) {
  const std::string table = "_latest_" + topic;
  ASSIGN_OR_RETURN(const auto exists,
                   database.Query("SELECT 1 FROM sqlite_master WHERE name = ?",
                                  {SqlValue::Text(table)}));
  if (exists.empty()) return "";
  ASSIGN_OR_RETURN(
      Statement row,
      database.Prepare(absl::StrCat("SELECT _partition, _offset FROM ",
                                    SqlName(table), " WHERE _value NOT NULL")));
  int64_t missing = 0;
  RETURN_IF_ERROR(row.ForEachRow([&] {
    const ReadRange stored =
        extent.ranges[{topic, static_cast<int32_t>(row[0].integer)}];
    if (row[1].integer < stored.begin || row[1].integer >= stored.end)
      ++missing;
    return absl::OkStatus();
  }));
  if (missing == 0) return "";
  return absl::StrCat(topic, " no longer has ", CountText(missing),
                      " of the keys in latest.", topic);
}

absl::StatusOr<std::string> LossOfTopic(Database& database,
                                        const SqlAccess& access,
                                        const std::string& topic,
                                        bool counted) {
  ASSIGN_OR_RETURN(const TopicExtent extent, ExtentOf(*access.admin, topic));
  RETURN_IF_ERROR(extent.CheckComplete());
  RETURN_IF_ERROR(CheckSameLog(database, access, topic, extent));
  ASSIGN_OR_RETURN(std::string loss,
                   LossOfBatches(database, access, topic, extent, counted));
  if (!loss.empty()) return loss;
  return LossOfLatest(database, topic, extent);
}

}  // namespace

absl::Status ForEachChunk(
    const SqlAccess& access, const ReadRanges& ranges,
    absl::FunctionRef<absl::Status(const ReadChunk&)> visit) {
  // The callers ask which records exist, so a concurrent deletion is no error.
  RangeReader reader(
      {access.reading.client, 2 * kMiB, [](const std::string&) {}});
  RETURN_IF_ERROR(reader.Begin(ranges));
  while (!reader.done()) {
    ASSIGN_OR_RETURN(const auto chunks, reader.PollAll(absl::Seconds(1)));
    for (const ReadChunk& chunk : chunks) RETURN_IF_ERROR(visit(chunk));
    RETURN_IF_ERROR(access.on_read(0));
  }
  return absl::OkStatus();
}

absl::Status CheckSameLog(Database& database, const SqlAccess& access,
                          const std::string& topic, const TopicExtent& extent) {
  ASSIGN_OR_RETURN(const auto id,
                   database.Query("SELECT id FROM _view_topics WHERE topic = ?",
                                  {SqlValue::Text(topic)}));
  if (!id.empty() && id[0][0] != extent.id)
    return MakeError(
        ErrorCode::kInconsistentTopicId,
        absl::StrCat("the view was built from another topic \"", topic,
                     "\": it was created again, or this is another cluster"));
  ReadRanges ranges;
  std::map<client::ConsumerPartition, int64_t> hashes;
  ASSIGN_OR_RETURN(
      Statement row,
      database.Prepare(
          "SELECT part, last, hash FROM _view_marks WHERE topic = " +
          SqlText(topic)));
  RETURN_IF_ERROR(row.ForEachRow([&] {
    const client::ConsumerPartition at{topic,
                                       static_cast<int32_t>(row[0].integer)};
    if (extent.ranges.contains(at))
      ranges[at] = {std::max(row[1].integer, extent.ranges.at(at).begin),
                    std::min(row[1].integer + 1, extent.ranges.at(at).end)};
    hashes[at] = row[2].integer;
    return absl::OkStatus();
  }));
  return ForEachChunk(access, ranges, [&](const ReadChunk& chunk) {
    const RecordMark now = RecordMark::Of(chunk.records.front());
    if (now.hash == hashes[chunk.partition]) return absl::OkStatus();
    return MakeError(
        ErrorCode::kLogTruncated,
        absl::StrCat(PartitionLabel(chunk.partition),
                     " has lost records that the view has read: offset ",
                     now.offset, " has another record now"));
  });
}

absl::StatusOr<std::vector<std::string>> FindLostHistory(
    Database& database, const SqlAccess& access, bool counted) {
  ASSIGN_OR_RETURN(
      const auto topics,
      database.Query(
          "SELECT DISTINCT topic FROM _view_offsets WHERE next > 0"));
  std::vector<std::string> losses;
  for (const auto& topic : topics) {
    const auto loss = LossOfTopic(database, access, topic[0], counted);
    const ErrorCode code = CodeOf(loss.status());
    if (code == ErrorCode::kUnknownTopic ||
        code == ErrorCode::kInconsistentTopicId ||
        code == ErrorCode::kLogTruncated ||
        absl::IsPermissionDenied(loss.status())) {
      losses.emplace_back(loss.status().message());
      continue;
    }
    RETURN_IF_ERROR(loss.status());
    if (!loss->empty()) losses.push_back(*loss);
  }
  return losses;
}

}  // namespace barnabas::cli
