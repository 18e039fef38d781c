#include "storage/log/set_aside.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/batch_scan.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/offset_file.h"
#include "storage/log/segment.h"

namespace barnabas::log {
namespace {

struct SetAsideEntry {
  int64_t created_ms = 0;
  std::string path;
  std::vector<std::string> files;
  int64_t bytes = 0;
  bool needed = false;
};

absl::StatusOr<SetAsideEntry> ExamineEntry(env::FileSystem* files,
                                           const std::string& path) {
  SetAsideEntry entry{.path = path, .files = {}};
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(path));
  for (const std::string& name : names) {
    const std::string inner = JoinPath(path, name);
    if (files->IsDirectory(inner)) continue;
    ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                     files->Open(inner, env::OpenMode::kRead));
    ASSIGN_OR_RETURN(const int64_t size, file->Size());
    entry.bytes += size;
    if (name != kCauseFileName) {
      entry.files.push_back(inner);
      continue;
    }
    ASSIGN_OR_RETURN(entry.created_ms, file->ModifiedMs());
  }
  // It is deleted last, so that an interrupted deletion is completed.
  entry.files.push_back(JoinPath(path, kCauseFileName));
  return entry;
}

// A segment of an entry, and the position of the first batch that ends at or
// after an offset.
struct EntryPlace {
  std::shared_ptr<Segment> segment;
  int64_t position = 0;
};

absl::StatusOr<EntryPlace> FindInEntry(env::FileSystem* files,
                                       const std::string& entry,
                                       const std::vector<Offset>& bases,
                                       Offset offset) {
  const auto after = std::upper_bound(bases.begin(), bases.end(), offset);
  if (after == bases.begin())
    return MakeError(ErrorCode::kOffsetOutOfRange, "the entry begins later");
  const Offset base = *std::prev(after);
  ASSIGN_OR_RETURN(std::shared_ptr<Segment> segment,
                   OpenSegment(files, entry, base, /*now_ms=*/0));
  ASSIGN_OR_RETURN(const int64_t size, segment->file()->Size());
  segment->index().OpenSealed(TimeEntry{});
  segment->SetExtent(size,
                     after == bases.end() ? base.Plus(INT32_MAX) : *after);
  ASSIGN_OR_RETURN(const int64_t position, segment->Locate(offset));
  return EntryPlace{std::move(segment), position};
}

// Whether the entry has the last record of a log with `facts`. Its earlier
// records are then equal too.
bool HasLastRecord(env::FileSystem* files, const std::string& entry,
                   const std::vector<Offset>& bases,
                   const PartitionLog::Facts& facts) {
  if (facts.last_epoch == kNoLeaderEpoch) return true;
  const absl::StatusOr<EntryPlace> last =
      FindInEntry(files, entry, bases, facts.log_end.Plus(-1));
  if (!last.ok()) return false;
  const absl::StatusOr<record::BatchHeader> header =
      last->segment->HeaderAt(last->position);
  return header.ok() && header->leader_epoch == facts.last_epoch;
}

bool IsCompactedUpTo(env::FileSystem* files, const std::string& entry,
                     Offset end) {
  const absl::StatusOr<std::optional<Offset>> clean_end =
      ReadOffsetFile(files, entry, kCleanEndFileName);
  return clean_end.ok() && clean_end->value_or(Offset(0)) >= end;
}

}  // namespace

absl::StatusOr<int64_t> ContinueFrom(env::FileSystem* files,
                                     const std::string& entry,
                                     PartitionLog* log) {
  const PartitionLog::Facts facts = log->facts();
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, entry));
  const absl::StatusOr<std::optional<Offset>> floor =
      ReadOffsetFile(files, entry, kTombstoneFloorFileName);
  if (!floor.ok() || !HasLastRecord(files, entry, listing.segments, facts))
    return 0;
  // Without a tombstone, the log would keep the records that it deletes. Below
  // its own floor, the log has no such records.
  const bool may_miss_tombstones =
      floor->value_or(Offset(0)) >
      std::max(facts.log_end, facts.tombstone_floor);
  // The leader may have removed tombstones and markers that the entry's records
  // need. Only compaction of the entry proves that it has no deleted keys.
  const bool less_compacted =
      facts.tombstone_floor >
      std::max(facts.log_end, floor->value_or(Offset(0)));
  if (less_compacted && !IsCompactedUpTo(files, entry, facts.tombstone_floor))
    return 0;
  const absl::StatusOr<EntryPlace> next =
      FindInEntry(files, entry, listing.segments, facts.log_end);
  if (!next.ok()) return 0;
  const bool gaps = files->Exists(JoinPath(entry, kCleanEndFileName));
  BatchScan scan(next->segment->file(), next->position, next->segment->size());
  int64_t bytes = 0;
  while (bytes < kMiB) {
    // The entry is usually damaged somewhere.
    const std::optional<record::BatchView> batch =
        scan.Next().value_or(std::nullopt);
    if (!batch.has_value()) break;
    const PartitionLog::Facts now = log->facts();
    const record::BatchHeader& header = batch->header;
    if (header.base_offset < now.log_end ||
        (header.base_offset > now.log_end && !gaps) ||
        header.leader_epoch < now.last_epoch) {
      break;
    }
    if (may_miss_tombstones &&
        header.record_count != Distance(now.log_end, header.NextOffset()))
      break;
    if (less_compacted && header.InTransaction() && !header.IsMarker()) break;
    RETURN_IF_ERROR(log->AppendAsFollower(
        {.header = header, .slices = {&batch->bytes, 1}}));
    bytes += header.SizeBytes();
  }
  return bytes;
}

absl::Status CopyBatches(const PartitionLog& log, Offset from,
                         env::FileSystem* files, const std::string& entry) {
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files->Open(JoinPath(entry, FileName(from, kLogSuffix)),
                               env::OpenMode::kTruncate));
  const Offset end = log.facts().log_end;
  std::string buffer;
  int64_t position = 0;
  while (from < end) {
    ASSIGN_OR_RETURN(const ReadOutcome read,
                     log.Read(from, end, kMiB, nullptr, [&buffer](size_t size) {
                       buffer.resize(size);
                       return buffer.data();
                     }));
    if (read.bytes.empty()) break;
    RETURN_IF_ERROR(file->WriteAt(position, {read.bytes}));
    position += static_cast<int64_t>(read.bytes.size());
    from = read.next_offset;
  }
  RETURN_IF_ERROR(file->Sync());
  return files->SyncDirectory(entry);
}

std::optional<TopicPartition> PartitionOfEntry(std::string_view name) {
  const size_t dot = name.find('.');
  if (dot != std::string_view::npos &&
      name.find_first_not_of("0123456789", dot + 1) != std::string_view::npos)
    return std::nullopt;
  return TopicPartition::Parse(name.substr(0, dot));
}

absl::StatusOr<bool> LimitSetAside(env::FileSystem* files,
                                   const std::string& folder, int64_t bytes_max,
                                   const std::set<TopicPartition>& needed) {
  if (!files->IsDirectory(folder)) return false;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(folder));
  std::vector<SetAsideEntry> entries;
  int64_t bytes = 0;
  for (const std::string& name : names) {
    const std::string path = JoinPath(folder, name);
    // An operator has renamed or copied an entry that has another name.
    const std::optional<TopicPartition> partition = PartitionOfEntry(name);
    if (!partition.has_value() ||
        !files->Exists(JoinPath(path, kCauseFileName)))
      continue;
    ASSIGN_OR_RETURN(entries.emplace_back(), ExamineEntry(files, path));
    entries.back().needed = needed.contains(*partition);
    if (entries.back().needed) entries.back().bytes = 0;
    bytes += entries.back().bytes;
  }
  std::sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) {
    return std::tie(a.needed, a.created_ms, a.path) <
           std::tie(b.needed, b.created_ms, b.path);
  });
  size_t count = entries.size();
  for (const SetAsideEntry& entry : entries) {
    if (bytes <= bytes_max && count <= kSetAsideEntriesMax) break;
    LOG(WARNING) << entry.path << " is deleted: " << folder << " has " << bytes
                 << " bytes in " << count << " entries, and its limits are "
                 << bytes_max << " and " << kSetAsideEntriesMax;
    for (const std::string& path : entry.files) {
      RETURN_IF_ERROR(files->RemoveFile(path));
    }
    RETURN_IF_ERROR(files->RemoveDirectory(entry.path));
    bytes -= entry.bytes;
    --count;
  }
  return !entries.empty() && entries.back().needed;
}

}  // namespace barnabas::log
