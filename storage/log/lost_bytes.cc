#include "storage/log/lost_bytes.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/aborted_files.h"
#include "storage/log/batch_scan.h"
#include "storage/log/batch_walk.h"
#include "storage/log/durable_point.h"
#include "storage/log/epoch_history.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/lost_start.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {
namespace {

// So many zeros stand for batches whose size is not known.
constexpr int64_t kLostPartBytes = record::kBatchHeaderBytes;
constexpr size_t kLostPartWindow = 64 * kKiB;

class LostBytes {
 public:
  explicit LostBytes(const RecoveryOptions& options) : options_(options) {}

  absl::Status Mark();

 private:
  // Returns the base of the first segment that recovery will check itself.
  absl::StatusOr<Offset> MarkBelowPoint(Offset log_start);
  // Makes all segments but the last one durable, and returns its base.
  absl::StatusOr<Offset> MovePointToLastSegment(int64_t round);
  // `offsets` reaches from the base of a segment to that of the next one.
  absl::Status MarkAfterSegment(OffsetRange offsets);
  absl::Status CreateSegments(OffsetRange missing);
  // Creates or extends a segment, so that it has at least `size` bytes.
  absl::Status Extend(Offset base, int64_t size);
  std::string PathOf(Offset base) const {
    return JoinPath(directory_, FileName(base, kLogSuffix));
  }

  const RecoveryOptions& options_;
  env::FileSystem* const files_ = options_.files;
  const std::string& directory_ = options_.directory;
  LogFiles listing_;
};

absl::Status LostBytes::Mark() {
  const auto stored = ReadOffsetFile(files_, directory_, kLogStartFileName);
  if (CodeOf(stored.status()) != ErrorCode::kCorruptLog)
    RETURN_IF_ERROR(stored.status());
  Offset start = stored.value_or(std::nullopt).value_or(Offset(0));
  ASSIGN_OR_RETURN(listing_, ListLogFiles(files_, directory_));
  ASSIGN_OR_RETURN(const Offset sealed_end, MarkBelowPoint(start));
  ASSIGN_OR_RETURN(listing_, ListLogFiles(files_, directory_));
  const std::vector<Offset>& bases = listing_.segments;
  if (bases.empty()) return absl::OkStatus();
  for (size_t i = 1; i < bases.size() && bases[i] <= sealed_end; ++i) {
    if (bases[i] > start)
      RETURN_IF_ERROR(MarkAfterSegment({bases[i - 1], bases[i]}));
  }
  RETURN_IF_ERROR(files_->SyncDirectory(directory_));
  if (!stored.ok() || (!stored->has_value() && bases.front() > start)) {
    ASSIGN_OR_RETURN(const std::optional<Offset> first,
                     StartOfStoredEpochs(files_, directory_));
    // A log that has never deleted records has no such file.
    start = std::min(first.value_or(stored.ok() ? start : bases.front()),
                     bases.front());
    LOG(WARNING) << "The log " << directory_ << " has no usable file "
                 << kLogStartFileName << ", and begins at offset " << start;
    RETURN_IF_ERROR(
        WriteOffsetFile(files_, directory_, kLogStartFileName, start));
  }
  OffsetRange lost{start, std::max(start, bases.front())};
  if (options_.has_followers && options_.lost_start_max < lost.end) {
    const OffsetRange wanted{std::max(start, options_.lost_start_max),
                             lost.end};
    RETURN_IF_ERROR(CreateSegments(wanted));
    RETURN_IF_ERROR(files_->SyncDirectory(directory_));
    lost.end = wanted.begin;
  }
  if (lost.Empty()) return absl::OkStatus();
  LOG(WARNING) << "The log " << directory_ << " gives up the offsets [" << start
               << ", " << lost.end << "), whose segments are missing";
  return GiveUpLostStart(files_, directory_, lost, options_.lost_start_max,
                         options_.clock->WallMs());
}

absl::StatusOr<Offset> LostBytes::MarkBelowPoint(Offset log_start) {
  const auto stored = DurablePointFile::Read(files_, directory_);
  if (CodeOf(stored.status()) == ErrorCode::kCorruptLog) {
    // Without a point, recovery removes all segments after the first lost byte.
    if (listing_.segments.size() > 1)
      return MovePointToLastSegment(options_.first_round);
    RETURN_IF_ERROR(
        files_->RemoveFile(JoinPath(directory_, kDurablePointFileName)));
    return log_start;
  }
  RETURN_IF_ERROR(stored.status());
  if (!stored->has_value() || (*stored)->end <= log_start) return log_start;
  const DurablePoint& point = **stored;
  // Above the point, recovery removes all segments after the first lost byte.
  if (!listing_.segments.empty() &&
      point.segment_base < listing_.segments.back())
    return MovePointToLastSegment(point.round);
  RETURN_IF_ERROR(Extend(point.segment_base, point.position));
  return point.segment_base;
}

absl::StatusOr<Offset> LostBytes::MovePointToLastSegment(int64_t round) {
  for (const Offset base : listing_.segments) {
    ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                     files_->Open(PathOf(base), env::OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->Sync());
  }
  RETURN_IF_ERROR(files_->SyncDirectory(directory_));
  DurablePoint point;
  point.round = round;
  point.end = point.segment_base = listing_.segments.back();
  RETURN_IF_ERROR(DurablePointFile::Create(files_, directory_, point));
  return point.end;
}

absl::Status LostBytes::MarkAfterSegment(OffsetRange offsets) {
  const Offset base = offsets.begin;
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files_->Open(PathOf(base), env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  BatchWalk walk(file.get(), 0, size, WalkDepth::kHeaders, kLostPartWindow);
  OffsetRange missing = offsets;
  while (true) {
    const auto step = walk.Next();
    // Readers stop at this damage already.
    if (CodeOf(step.status()) == ErrorCode::kCorruptRecord)
      return absl::OkStatus();
    RETURN_IF_ERROR(step.status());
    if (!step->has_value()) break;
    if ((*step)->header.base_offset < missing.begin) return absl::OkStatus();
    missing.begin = (*step)->header.NextOffset();
  }
  if (missing.begin >= missing.end) return absl::OkStatus();
  // The index of aborted transactions counts only if its segment keeps its end.
  const std::optional<AbortedFile> aborted = ReadAbortedFile(
      files_, JoinPath(directory_, FileName(base, kAbortedIndexSuffix)));
  if (aborted.has_value() && aborted->end > missing.begin) {
    RETURN_IF_ERROR(CreateSegments({aborted->end, missing.end}));
    return Extend(base, size + kLostPartBytes);
  }
  return CreateSegments(missing);
}

absl::Status LostBytes::CreateSegments(OffsetRange missing) {
  for (const std::string& name : listing_.orphans) {
    const std::optional<Offset> base = ParseFileName(name, kAbortedIndexSuffix);
    if (base.has_value() && missing.Contains(*base))
      RETURN_IF_ERROR(Extend(*base, kLostPartBytes));
  }
  // The offsets within a segment have 32 bits.
  for (Offset base = missing.begin; base < missing.end;
       base = base.Plus(std::numeric_limits<int32_t>::max())) {
    RETURN_IF_ERROR(Extend(base, kLostPartBytes));
  }
  return absl::OkStatus();
}

absl::Status LostBytes::Extend(Offset base, int64_t size) {
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files_->Open(PathOf(base), env::OpenMode::kCreate));
  ASSIGN_OR_RETURN(const int64_t present, file->Size());
  if (present >= size) return absl::OkStatus();
  RETURN_IF_ERROR(file->Truncate(size));
  return file->Sync();
}

// Returns the end of the durable point or of the last segment's intact batches,
// whichever is higher.
absl::StatusOr<Offset> KnownEnd(env::FileSystem* files,
                                const std::string& directory) {
  const auto point = DurablePointFile::Read(files, directory);
  if (CodeOf(point.status()) != ErrorCode::kCorruptLog)
    RETURN_IF_ERROR(point.status());
  const Offset durable =
      point.ok() && point->has_value() ? (*point)->end : Offset(0);
  ASSIGN_OR_RETURN(const LogFiles listing, ListLogFiles(files, directory));
  if (listing.segments.empty()) return durable;
  Offset end = listing.segments.back();
  ASSIGN_OR_RETURN(const std::shared_ptr<const env::File> file,
                   files->Open(JoinPath(directory, FileName(end, kLogSuffix)),
                               env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  BatchScan scan(file, 0, size);
  while (true) {
    const auto batch = scan.Next();
    if (CodeOf(batch.status()) == ErrorCode::kCorruptRecord) break;
    RETURN_IF_ERROR(batch.status());
    // No checksum covers the offset.
    if (!batch->has_value() || (*batch)->header.base_offset != end) break;
    end = (*batch)->header.NextOffset();
  }
  return std::max(durable, end);
}

}  // namespace

absl::Status MarkLostBytes(const RecoveryOptions& options) {
  return LostBytes(options).Mark();
}

absl::StatusOr<std::pair<LeaderEpoch, Offset>> RepairableEnd(
    env::FileSystem* files, const std::string& directory) {
  ASSIGN_OR_RETURN(const EpochHistory epochs,
                   ReadStoredEpochs(files, directory));
  ASSIGN_OR_RETURN(const Offset end, KnownEnd(files, directory));
  // Damaged batches cannot be replaced without their epochs.
  const std::optional<LeaderEpoch> epoch = epochs.EpochAt(end.Plus(-1));
  if (!epoch.has_value()) return std::pair(kNoLeaderEpoch, Offset(0));
  return std::pair(*epoch, end);
}

}  // namespace barnabas::log
