#include "storage/log/missing_segment.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/epoch_history.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {
namespace {

// Returns the name of a file that shows records at or above `log_start`, or an
// empty text. A file that cannot be read shows nothing.
std::string FindTraceOfRecords(env::FileSystem* files,
                               const std::string& directory,
                               const LogFiles& listing, Offset log_start,
                               const std::optional<DurablePoint>& point) {
  if (point.has_value() && point->end > log_start) {
    return std::string(kDurablePointFileName);
  }
  // The durable point is one flush round behind, and the epochs are not. A log
  // that begins again empties this file before it removes its segments.
  const absl::StatusOr<std::optional<std::string>> text =
      ReadSmallFile(files, JoinPath(directory, kEpochFileName));
  if (text.ok() && text->has_value()) {
    const std::optional<EpochHistory> epochs = EpochHistory::Parse(**text);
    if (epochs.has_value() && !epochs->entries().empty() &&
        epochs->entries().back().start >= log_start) {
      return std::string(kEpochFileName);
    }
  }
  // Such a log removes the other files later, and keeps its durable point.
  if (point.has_value()) return "";
  if (!listing.snapshots.empty() && listing.snapshots.back() > log_start) {
    return FileName(listing.snapshots.back(), kSnapshotSuffix);
  }
  const absl::StatusOr<std::optional<Offset>> clean_end =
      ReadOffsetFile(files, directory, kCleanEndFileName);
  if (clean_end.ok() && clean_end->value_or(log_start) > log_start) {
    return std::string(kCleanEndFileName);
  }
  for (const std::string& name : listing.orphans) {
    const absl::StatusOr<std::unique_ptr<env::File>> index =
        files->Open(JoinPath(directory, name), env::OpenMode::kRead);
    if (index.ok() && (*index)->Size().value_or(0) > 0) return name;
  }
  return "";
}

// `listing` must have a segment.
Offset FirstSegmentOf(const LogFiles& listing) {
  // An interrupted compaction may have removed the segments that it replaces.
  return listing.swaps.empty()
             ? listing.segments.front()
             : std::min(listing.segments.front(), listing.swaps.front());
}

}  // namespace

std::optional<MissingSegment> FindMissingSegment(
    env::FileSystem* files, const std::string& directory,
    const LogFiles& listing, Offset log_start,
    const std::optional<DurablePoint>& point) {
  const auto path = [&directory](Offset base) {
    return JoinPath(directory, FileName(base, kLogSuffix));
  };
  if (listing.segments.empty()) {
    const std::string trace =
        FindTraceOfRecords(files, directory, listing, log_start, point);
    if (trace.empty()) return std::nullopt;
    return MissingSegment{
        path(point.has_value() ? point->segment_base : log_start),
        absl::StrCat("the file is missing: no segment is left, although ",
                     trace, " shows records from offset ", log_start.value(),
                     " on")};
  }
  const Offset first = FirstSegmentOf(listing);
  if (first <= log_start) return std::nullopt;
  MissingSegment missing{
      path(log_start),
      absl::StrCat("the segment that contains the log start, offset ",
                   log_start.value(), ", is missing, and the next one begins ",
                   "at offset ", first.value())};
  // The metadata log has no such file, and cannot do without its entries.
  if (files->Exists(JoinPath(directory, kPartitionMetadataFileName))) {
    missing.hint = absl::StrCat(
        "if no other replica has the records, stop the broker and run "
        "barnabas partition accept-loss ",
        directory);
  }
  return missing;
}

absl::StatusOr<OffsetRange> FindLostStart(env::FileSystem* files,
                                          const std::string& directory) {
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, directory));
  ASSIGN_OR_RETURN(const std::optional<Offset> start,
                   ReadOffsetFile(files, directory, kLogStartFileName));
  if (listing.segments.empty()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat(directory, " has no segment left"),
                     "barnabas cluster health names the repair");
  }
  const OffsetRange lost{start.value_or(Offset(0)), FirstSegmentOf(listing)};
  if (!lost.Empty()) return lost;
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat(directory, " has its first segment"),
      "to give up a damaged first segment, move its files away first");
}

}  // namespace barnabas::log
