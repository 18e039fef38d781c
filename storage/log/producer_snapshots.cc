#include "storage/log/producer_snapshots.h"

#include <algorithm>
#include <map>
#include <utility>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/producer_restore.h"
#include "storage/log/producer_snapshot_codec.h"

namespace barnabas::log {
namespace {

// Number of snapshots kept besides those at the starts of segments. Two,
// because the latest may not be durable yet.
constexpr size_t kNewestKept = 2;

bool IsSegmentBase(const SegmentList& segments, Offset offset) {
  return std::any_of(segments.begin(), segments.end(),
                     [offset](const std::shared_ptr<Segment>& segment) {
                       return segment->base() == offset;
                     });
}

// Otherwise a replay would miss the beginning of the transaction.
void MarkOpen(const AbortedTransaction& transaction,
              std::vector<ProducerEntry>* entries) {
  auto entry = std::find_if(entries->begin(), entries->end(),
                            [&](const ProducerEntry& each) {
                              return each.id == transaction.producer;
                            });
  if (entry == entries->end()) {
    entry = entries->emplace(entry);
    entry->id = transaction.producer;
    entry->epoch = ProducerEpoch(0);
  }
  if (!entry->IsOpen() ||
      entry->transaction_first_offset > transaction.first.value())
    entry->transaction_first_offset = transaction.first.value();
}

}  // namespace

ProducerSnapshots::ProducerSnapshots(env::FileSystem* files,
                                     std::string directory,
                                     std::vector<Offset> offsets)
    : files_(files),
      directory_(std::move(directory)),
      offsets_(std::move(offsets)) {}

bool ProducerSnapshots::IsDue() const {
  return appended_bytes_ >= kSnapshotIntervalBytes;
}

std::shared_ptr<env::File> ProducerSnapshots::Take(
    const ProducerWindow& window, Offset end, const SegmentList& segments) {
  // The batches that an existing one was computed from may be gone.
  const bool replaces = end > Offset(0) && !offsets_.empty() &&
                        offsets_.back() == end && IsSegmentBase(segments, end);
  absl::StatusOr<std::shared_ptr<env::File>> file =
      replaces ? ReplaceSnapshot(files_, directory_, end, window)
               : WriteSnapshot(files_, directory_, end, window);
  appended_bytes_ = 0;
  if (!file.ok()) {
    LOG(WARNING) << "Cannot write the producer snapshot at offset " << end
                 << " of " << directory_ << ": " << file.status().message();
    // `storage verify` would report an incomplete snapshot as damage.
    if (!replaces) Remove(end).IgnoreError();
    return nullptr;
  }
  if (offsets_.empty() || offsets_.back() < end) offsets_.push_back(end);
  std::vector<Offset> kept;
  for (size_t i = 0; i < offsets_.size(); ++i) {
    if (i + kNewestKept >= offsets_.size() ||
        IsSegmentBase(segments, offsets_[i]) || !Remove(offsets_[i]).ok()) {
      kept.push_back(offsets_[i]);
    }
  }
  offsets_ = std::move(kept);
  return *std::move(file);
}

absl::StatusOr<RestoredProducers> ProducerSnapshots::Restore(
    const SegmentList& segments, Offset tombstone_floor, int64_t now_ms) const {
  return RestoreProducers(
      {files_, directory_, offsets_, segments.back()->next(), tombstone_floor},
      segments, now_ms);
}

absl::AnyInvocable<absl::Status()> ProducerSnapshots::PrepareRemoval(
    SegmentList segments, size_t first, Offset tombstone_floor, int64_t now_ms,
    SpareSpace* spare) {
  if (first == 0) return [] { return absl::OkStatus(); };
  const Offset base = segments[first]->base();
  segments.resize(first);
  const auto place = std::lower_bound(offsets_.begin(), offsets_.end(), base);
  if (place == offsets_.end() || *place != base) offsets_.insert(place, base);
  return [source = ProducerSource{files_, directory_, offsets_, base,
                                  tombstone_floor},
          segments = std::move(segments), now_ms, spare] {
    const auto sync = [&] { return SyncSnapshot(source, segments, now_ms); };
    absl::Status status = spare == nullptr ? sync() : spare->Run(sync);
    if (CodeOf(status) != ErrorCode::kDiskFull &&
        CodeOf(status) != ErrorCode::kCorruptRecord)
      return status;
    // The removal is what ends these two conditions.
    LOG(WARNING) << "Until its next snapshot, a crash of " << source.directory
                 << " forgets the producers below offset " << source.trusted
                 << ": " << status.message()
                 << "; free disk space, or run barnabas partition verify --all";
    return absl::OkStatus();
  };
}

absl::Status ProducerSnapshots::AdoptCleaned(Offset offset) {
  const std::string path =
      JoinPath(directory_, FileName(offset, kSnapshotSuffix));
  RETURN_IF_ERROR(files_->Rename(path + std::string(kCleanedSuffix), path));
  const auto place = std::lower_bound(offsets_.begin(), offsets_.end(), offset);
  if (place == offsets_.end() || *place != offset)
    offsets_.insert(place, offset);
  return absl::OkStatus();
}

absl::Status ProducerSnapshots::Amend(const AbortedList& aborted,
                                      std::optional<Offset> first_abort) {
  std::map<Offset, AbortedList> open;
  for (const AbortedTransaction& each : aborted) {
    for (auto offset =
             std::upper_bound(offsets_.begin(), offsets_.end(), each.first);
         offset != offsets_.end() && *offset <= each.marker; ++offset)
      open[*offset].push_back(each);
  }
  for (const Offset offset : offsets_) {
    if (!first_abort.has_value() && !open.contains(offset)) continue;
    const std::string name = FileName(offset, kSnapshotSuffix);
    ASSIGN_OR_RETURN(const auto bytes,
                     ReadSmallFile(files_, JoinPath(directory_, name)));
    auto snapshot = DecodeSnapshot(bytes.value_or(""));
    // Recovery does not use such a snapshot in a log with aborts.
    if (!snapshot.has_value() || !snapshot->offset.has_value()) continue;
    for (const AbortedTransaction& each : open[offset])
      MarkOpen(each, &snapshot->entries);
    RETURN_IF_ERROR(ReplaceFile(
        files_, directory_, name,
        EncodeProducers(
            snapshot->entries, snapshot->offset,
            first_abort.has_value() ? first_abort : snapshot->first_abort,
            snapshot->owner)));
  }
  return absl::OkStatus();
}

absl::Status ProducerSnapshots::RemoveBelow(Offset offset) {
  while (!offsets_.empty() && offsets_.front() < offset) {
    RETURN_IF_ERROR(Remove(offsets_.front()));
    offsets_.erase(offsets_.begin());
  }
  return absl::OkStatus();
}

absl::Status ProducerSnapshots::RemoveAbove(Offset offset) {
  while (!offsets_.empty() && offsets_.back() > offset) {
    RETURN_IF_ERROR(Remove(offsets_.back()));
    offsets_.pop_back();
  }
  return absl::OkStatus();
}

absl::Status ProducerSnapshots::Remove(Offset offset) {
  return RemoveIfPresent(
      files_, JoinPath(directory_, FileName(offset, kSnapshotSuffix)));
}

}  // namespace barnabas::log
