#include "storage/log/set_aside.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "absl/functional/function_ref.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/epoch_history.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/log_reader.h"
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

// Opens the segment of an entry to which `offset` belongs.
absl::StatusOr<std::shared_ptr<Segment>> SegmentOfEntry(
    env::FileSystem* files, const std::string& entry,
    const std::vector<Offset>& bases, Offset offset) {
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
  return segment;
}

// Returns the header of the first batch that ends at or after `offset`.
absl::StatusOr<record::BatchHeader> HeaderInEntry(
    env::FileSystem* files, const std::string& entry,
    const std::vector<Offset>& bases, Offset offset) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Segment> segment,
                   SegmentOfEntry(files, entry, bases, offset));
  ASSIGN_OR_RETURN(const int64_t position, segment->Locate(offset));
  return segment->HeaderAt(position);
}

// Passes the batches from `from` on to `take`, until it returns false or a
// batch is damaged, as one usually is. No checksum covers offsets and epochs,
// so they get the checks of an open log. After damage, it returns the offset at
// which the entry may have the next intact batch.
std::optional<Offset> ScanEntry(
    env::FileSystem* files, const std::string& entry,
    const std::vector<Offset>& bases, const EpochHistory& epochs, Offset from,
    absl::FunctionRef<bool(const record::BatchView&)> take) {
  const auto history = std::make_shared<const EpochHistory>(epochs);
  for (bool more = true; more;) {
    const absl::StatusOr<std::shared_ptr<Segment>> opened =
        SegmentOfEntry(files, entry, bases, from);
    if (!opened.ok()) {
      const auto later = std::upper_bound(bases.begin(), bases.end(), from);
      return later == bases.end() ? std::nullopt : std::optional(*later);
    }
    const Segment& segment = **opened;
    const absl::StatusOr<int64_t> located = segment.Locate(from);
    if (!located.ok()) return segment.ResumeAfter(from, std::nullopt);
    int64_t position = *located;
    ReadCursor cursor{from, segment.base(), position};
    const auto inspect = [&](const record::BatchView& batch) {
      position += batch.header.SizeBytes();
      // Only a later batch or segment can show that a gap is no damage.
      more =
          (batch.header.base_offset == from || segment.base() < bases.back() ||
           segment.HeaderAt(position).ok()) &&
          take(batch);
      from = batch.header.NextOffset();
      return more;
    };
    const LogReader reader(
        {.segments = std::make_shared<SegmentList>(SegmentList{*opened}),
         .start = segment.base(),
         .end = segment.next(),
         .epochs = history});
    const absl::StatusOr<CheckOutcome> checked = reader.CheckBatches(
        {.from = from, .bytes_max = INT32_MAX, .inspect = inspect}, &cursor);
    if (!checked.ok() || !checked->damage.ok())
      return segment.ResumeAfter(from, position);
    if (checked->bytes == 0) break;
  }
  return std::nullopt;
}

// Whether the entry had the last record of a log with `facts`. Its earlier
// records are then equal too.
bool HadLastRecord(env::FileSystem* files, const std::string& entry,
                   const std::vector<Offset>& bases, const EpochHistory& epochs,
                   const PartitionLog::Facts& facts) {
  const Offset last = facts.log_end.Plus(-1);
  // The history also knows the epoch of a batch that is damaged or missing.
  if (facts.last_epoch == kNoLeaderEpoch ||
      epochs.EpochAt(last) == facts.last_epoch) {
    return true;
  }
  const absl::StatusOr<record::BatchHeader> header =
      HeaderInEntry(files, entry, bases, last);
  return header.ok() && header->leader_epoch == facts.last_epoch;
}

// How far compaction had come in an entry.
struct Compacted {
  bool has_gaps = false;
  Offset clean_end;
  Offset tombstone_floor;
};

// Returns nothing if one of the files is damaged.
std::optional<Compacted> ReadCompacted(env::FileSystem* files,
                                       const std::string& entry) {
  const auto end = ReadOffsetFile(files, entry, kCleanEndFileName);
  const auto floor = ReadOffsetFile(files, entry, kTombstoneFloorFileName);
  if (!end.ok() || !floor.ok()) return std::nullopt;
  const Offset clean_end = end->value_or(Offset(0));
  // A program that wrote no floor may have removed any tombstone.
  return Compacted{end->has_value(), clean_end, floor->value_or(clean_end)};
}

// Whether `log` can take the entry's next batch without keeping a deleted key,
// or a transaction without its marker. The floor of `log` is the leader's.
bool IsSafeToTake(const record::BatchHeader& header, const Compacted& entry,
                  const PartitionLog& log) {
  const PartitionLog::Facts facts = log.facts();
  // The leader may lack a tombstone or a marker that this batch needs.
  if (facts.tombstone_floor > facts.log_end &&
      (std::max(entry.clean_end, entry.tombstone_floor) <
           facts.tombstone_floor ||
       (header.InTransaction() && !header.IsMarker()))) {
    return false;
  }
  if (entry.tombstone_floor <= facts.log_end ||
      header.record_count == Distance(facts.log_end, header.NextOffset())) {
    return true;
  }
  // The entry may lack one that the log needs. Tombstones below the floor of
  // the log have done their work.
  return std::min(entry.tombstone_floor, header.NextOffset()) <=
             facts.tombstone_floor &&
         log.StableEnd(facts.log_end).end == facts.log_end;
}

}  // namespace

absl::StatusOr<int64_t> ContinueFrom(env::FileSystem* files,
                                     const std::string& entry,
                                     PartitionLog* log) {
  const PartitionLog::Facts facts = log->facts();
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, entry));
  const std::optional<Compacted> compacted = ReadCompacted(files, entry);
  ASSIGN_OR_RETURN(const EpochHistory epochs, ReadStoredEpochs(files, entry));
  if (!compacted.has_value() ||
      !HadLastRecord(files, entry, listing.segments, epochs, facts)) {
    return 0;
  }
  int64_t bytes = 0;
  absl::Status appended;
  const auto append = [&](const record::BatchView& batch) {
    const PartitionLog::Facts now = log->facts();
    const record::BatchHeader& header = batch.header;
    if ((header.base_offset > now.log_end && !compacted->has_gaps) ||
        header.leader_epoch < now.last_epoch ||
        !IsSafeToTake(header, *compacted, *log)) {
      return false;
    }
    appended =
        log->AppendAsFollower({.header = header, .slices = {&batch.bytes, 1}});
    bytes += header.SizeBytes();
    return appended.ok() && bytes < kMiB;
  };
  ScanEntry(files, entry, listing.segments, epochs, facts.log_end, append);
  RETURN_IF_ERROR(appended);
  return bytes;
}

absl::StatusOr<BatchCopy> ReadEntry(env::FileSystem* files,
                                    const std::string& entry,
                                    OffsetRange range) {
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, entry));
  BatchCopy copy{{range.begin, range.begin}};
  Offset from = range.begin;
  const auto add = [&](const record::BatchView& batch) {
    if (from == range.begin) return copy.Add(batch, range.end);
    copy.offsets.end =
        std::clamp(batch.header.base_offset, range.begin, range.end);
    return false;
  };
  while (from < range.end) {
    // The receiver checks the epochs. The entry's history may lack the last
    // ones.
    const std::optional<Offset> resume =
        ScanEntry(files, entry, listing.segments, EpochHistory(), from, add);
    if (!copy.offsets.Empty() || resume.value_or(from) <= from) break;
    from = *resume;
  }
  return copy;
}

absl::Status RemoveCopiedSegments(env::FileSystem* files,
                                  const std::string& entry,
                                  const PartitionLog& log) {
  const PartitionLog::Facts facts = log.facts();
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, entry));
  const std::vector<Offset>& bases = listing.segments;
  // Logs with one epoch at an offset also have the same earlier records.
  const auto is_copied_below = [&](Offset end) {
    const absl::StatusOr<record::BatchHeader> next =
        HeaderInEntry(files, entry, bases, end);
    return next.ok() && next->base_offset < facts.durable_end &&
           log.EpochAt(next->base_offset) == next->leader_epoch;
  };
  for (size_t i = 1; i < bases.size() && bases[i] <= facts.durable_end; ++i) {
    if (bases[i] > facts.log_start && !is_copied_below(bases[i])) continue;
    RETURN_IF_ERROR(RemoveSegmentFiles(files, entry, bases[i - 1]));
    LOG(WARNING) << "The offsets [" << bases[i - 1] << ", " << bases[i]
                 << ") are deleted from " << entry << ", because the disk is "
                 << "nearly full and the new log has passed them";
  }
  return absl::OkStatus();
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

absl::StatusOr<int64_t> LimitSetAside(env::FileSystem* files,
                                      const std::string& folder,
                                      int64_t bytes_max,
                                      const std::set<TopicPartition>& needed) {
  if (!files->IsDirectory(folder)) return 0;
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(folder));
  std::vector<SetAsideEntry> entries;
  int64_t bytes = 0;
  int64_t needed_bytes = 0;
  for (const std::string& name : names) {
    const std::string path = JoinPath(folder, name);
    // An operator has renamed or copied an entry that has another name.
    const std::optional<TopicPartition> partition = PartitionOfEntry(name);
    if (!partition.has_value() ||
        !files->Exists(JoinPath(path, kCauseFileName)))
      continue;
    ASSIGN_OR_RETURN(entries.emplace_back(), ExamineEntry(files, path));
    entries.back().needed = needed.contains(*partition);
    (entries.back().needed ? needed_bytes : bytes) += entries.back().bytes;
  }
  std::sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) {
    return std::tie(a.needed, a.created_ms, a.path) <
           std::tie(b.needed, b.created_ms, b.path);
  });
  size_t count = entries.size();
  for (const SetAsideEntry& entry : entries) {
    if (entry.needed || (bytes <= bytes_max && count <= kSetAsideEntriesMax))
      break;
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
  return needed_bytes;
}

}  // namespace barnabas::log
