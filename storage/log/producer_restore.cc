#include "storage/log/producer_restore.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/aborted_files.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/producer_snapshot_codec.h"

namespace barnabas::log {

namespace {

// A marker has 78 bytes.
constexpr int64_t kMarkerBytesMax = 1024;
constexpr int64_t kCheckedOffsets = 1000;
constexpr char kFirstProducersName[] = "first-producers";
constexpr size_t kProducerReplayWindow = 4096;

absl::StatusOr<record::Marker> MarkerAt(const Segment& segment,
                                        const BatchWalk::Step& step) {
  std::string bytes(std::min(step.header.SizeBytes(), kMarkerBytesMax), '\0');
  ASSIGN_OR_RETURN(
      const size_t got,
      segment.file()->ReadAt(step.position, bytes.size(), bytes.data()));
  if (static_cast<int64_t>(got) != step.header.SizeBytes()) {
    return MakeError(
        ErrorCode::kCorruptRecord,
        absl::StrCat(segment.file()->path(), " at position ", step.position,
                     ": a marker has the wrong size"),
        "barnabas storage verify DIR");
  }
  return record::ReadMarker(step.header, {std::string_view(bytes)});
}

std::optional<ProducerSnapshot> ReadUsableSnapshot(const ProducerSource& source,
                                                   Offset offset) {
  if (offset > source.trusted) return std::nullopt;
  const absl::StatusOr<std::optional<std::string>> bytes = ReadSmallFile(
      source.files,
      JoinPath(source.directory, FileName(offset, kSnapshotSuffix)));
  if (!bytes.ok() || !bytes->has_value()) return std::nullopt;
  std::optional<ProducerSnapshot> snapshot = DecodeSnapshot(**bytes);
  // It is the file of another offset or of another log.
  const uint32_t owner = OwnerOf(source.directory);
  if (snapshot.has_value() && (snapshot->offset.value_or(offset) != offset ||
                               snapshot->owner.value_or(owner) != owner))
    return std::nullopt;
  // An open transaction would never end if its marker was removed.
  if (snapshot.has_value() && offset < source.tombstone_floor &&
      std::any_of(snapshot->entries.begin(), snapshot->entries.end(),
                  [](const ProducerEntry& each) { return each.IsOpen(); }))
    return std::nullopt;
  return snapshot;
}

std::string SnapshotBytes(const std::string& directory, Offset offset,
                          const ProducerWindow& window) {
  return EncodeProducers(window.Entries(), offset, window.first_abort(),
                         OwnerOf(directory));
}

// Whether the log shows, without a long scan, that it has transactions below
// `offset`: by an index of aborted ones, or by its last batches.
bool HasTransactionsBelow(const ProducerSource& source,
                          const SegmentList& segments, Offset offset) {
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (segment->base() >= offset) break;
    if (source.files->Exists(JoinPath(
            source.directory, FileName(segment->base(), kAbortedIndexSuffix))))
      return true;
  }
  bool found = false;
  // Damage below a snapshot does not keep a log from opening.
  WalkHeaders(segments, std::max(Offset(0), offset.Plus(-kCheckedOffsets)),
              [&](const record::BatchHeader& header) {
                found |= header.base_offset < offset && header.InTransaction();
              })
      .IgnoreError();
  return found;
}

// Adds the batches after the snapshot to the restored state.
class ProducerReplay {
 public:
  ProducerReplay(const ProducerSource& source, int64_t now_ms,
                 RestoredProducers* restored)
      : source_(source),
        now_ms_(now_ms),
        from_(restored->indexed_end),
        restored_(restored) {}

  absl::Status Run(const SegmentList& segments) {
    return WalkBatches(
        segments, from_,
        [this](const Segment& segment, const BatchWalk::Step& step) {
          return NoteStored(segment, step);
        });
  }

  absl::Status RunAround(const SegmentList& segments,
                         const std::vector<DamagedSpan>& lost) {
    auto span = lost.begin();
    for (const std::shared_ptr<Segment>& segment : segments) {
      int64_t position = 0;
      for (; span != lost.end() && span->segment == segment; ++span) {
        RETURN_IF_ERROR(NoteBytes(*segment, position, span->position));
        RETURN_IF_ERROR(NoteLost(*span));
        position = span->position + span->size;
      }
      RETURN_IF_ERROR(NoteBytes(*segment, position, segment->size()));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status NoteBytes(const Segment& segment, int64_t begin, int64_t end) {
    if (segment.next() <= from_) return absl::OkStatus();
    BatchWalk walk(segment.file().get(), begin, end, WalkDepth::kHeaders,
                   kProducerReplayWindow);
    while (true) {
      ASSIGN_OR_RETURN(const std::optional<BatchWalk::Step> step, walk.Next());
      if (!step.has_value()) return absl::OkStatus();
      RETURN_IF_ERROR(NoteStored(segment, *step));
    }
  }

  absl::Status NoteStored(const Segment& segment, const BatchWalk::Step& step) {
    // The first batch may begin before `from_` and is then part of the
    // snapshot.
    if (step.header.base_offset < from_) return absl::OkStatus();
    std::optional<record::Marker> marker;
    if (step.header.IsMarker()) {
      ASSIGN_OR_RETURN(marker, MarkerAt(segment, step));
    }
    Note(step.header, marker);
    return absl::OkStatus();
  }

  // Without an abort, the producer's next commit could expose aborted records.
  absl::Status NoteLost(const DamagedSpan& span) {
    if (span.offsets.end <= from_) return absl::OkStatus();
    Offset next = std::max(span.offsets.begin, from_);
    for (const ProducerEntry& entry : restored_->window.Entries()) {
      if (!entry.IsOpen() || IsOpenAt(entry, span.offsets.end)) continue;
      if (next == span.offsets.end) {
        return MakeError(
            ErrorCode::kCorruptRecord,
            absl::StrCat(span.segment->file()->path(), " at position ",
                         span.position,
                         ": the damage hides which transactions end here"),
            "restore the whole data directory from a copy");
      }
      LOG(WARNING) << "The transaction at offset "
                   << entry.transaction_first_offset << " of "
                   << source_.directory
                   << " counts as aborted, because its marker may be lost";
      const record::Marker marker{entry.id, entry.epoch,
                                  TransactionNumber(entry.coordinator_epoch),
                                  /*commit=*/false};
      record::BatchHeader header = *record::BatchHeader::Parse(
          record::BuildMarker(marker, entry.timestamp_ms));
      header.base_offset = std::exchange(next, next.Next());
      Note(header, marker);
    }
    return absl::OkStatus();
  }

  // Whether a snapshot shows that the transaction of `entry` reaches `offset`.
  bool IsOpenAt(const ProducerEntry& entry, Offset offset) const {
    const std::vector<Offset>& all = source_.snapshots;
    const auto later = std::lower_bound(all.begin(), all.end(), offset);
    if (later == all.end()) return false;
    const std::optional<ProducerSnapshot> snapshot =
        ReadUsableSnapshot(source_, *later);
    return snapshot.has_value() &&
           std::any_of(snapshot->entries.begin(), snapshot->entries.end(),
                       [&entry](const ProducerEntry& each) {
                         return each.id == entry.id &&
                                each.transaction_first_offset ==
                                    entry.transaction_first_offset;
                       });
  }

  void Note(const record::BatchHeader& header,
            const std::optional<record::Marker>& marker) {
    const TransactionChange change =
        restored_->window.Note(header, now_ms_, marker);
    if (change.closed.has_value())
      restored_->closed.push_back({*change.closed, header.base_offset});
    if (change.aborted.has_value())
      restored_->aborted.push_back(*change.aborted);
  }

  const ProducerSource& source_;
  const int64_t now_ms_;
  const Offset from_;
  RestoredProducers* const restored_;
};

}  // namespace

absl::StatusOr<RestoredProducers> RestoreProducers(
    const ProducerSource& source, const SegmentList& segments, int64_t now_ms,
    const std::vector<DamagedSpan>& lost) {
  RestoredProducers restored;
  ProducerWindow& window = restored.window;
  Offset from = segments.empty() ? source.trusted : segments.front()->base();
  std::vector<Offset> newest_first = source.snapshots;
  std::sort(newest_first.begin(), newest_first.end(), std::greater<>());
  std::optional<AbortedFile> index;
  for (const Offset offset : newest_first) {
    restored.skipped_snapshots.push_back(offset);
    // An interrupted Prepend has left it, without the batches after it.
    if (!segments.empty() && offset < from) continue;
    const std::optional<ProducerSnapshot> snapshot =
        ReadUsableSnapshot(source, offset);
    if (!snapshot.has_value()) continue;
    // One that does not name its offset may be from before these transactions.
    if (!snapshot->offset.has_value() &&
        HasTransactionsBelow(source, segments, offset))
      continue;
    if (snapshot->first_abort.has_value() && offset > from) {
      if (!index.has_value())
        index = AbortedFiles(source.files, source.directory)
                    .Load(segments, *snapshot->first_abort);
      if (index->end < offset) continue;
      restored.aborted = std::move(index->entries);
      std::erase_if(restored.aborted, [offset](const AbortedTransaction& each) {
        return each.marker >= offset;
      });
    }
    window.Restore(snapshot->entries, now_ms);
    window.SetFirstAbort(snapshot->first_abort);
    restored.skipped_snapshots.pop_back();
    from = offset;
    break;
  }
  if (restored.skipped_snapshots.size() == newest_first.size()) {
    ASSIGN_OR_RETURN(const auto first,
                     ReadFirstProducers(source.files, source.directory, from));
    window.Restore(first, now_ms);
  }
  restored.indexed_end = from;
  if (segments.empty()) return restored;
  ProducerReplay replay(source, now_ms, &restored);
  RETURN_IF_ERROR(lost.empty() ? replay.Run(segments)
                               : replay.RunAround(segments, lost));
  return restored;
}

absl::StatusOr<std::shared_ptr<env::File>> WriteSnapshot(
    env::FileSystem* files, const std::string& directory, Offset offset,
    const ProducerWindow& window) {
  ASSIGN_OR_RETURN(
      std::shared_ptr<env::File> file,
      files->Open(JoinPath(directory, FileName(offset, kSnapshotSuffix)),
                  env::OpenMode::kTruncate));
  const std::string bytes = SnapshotBytes(directory, offset, window);
  const std::string_view parts[] = {bytes};
  RETURN_IF_ERROR(file->WriteAt(0, parts));
  return file;
}

absl::StatusOr<std::shared_ptr<env::File>> ReplaceSnapshot(
    env::FileSystem* files, const std::string& directory, Offset offset,
    const ProducerWindow& window) {
  const std::string name = FileName(offset, kSnapshotSuffix);
  const std::string path = JoinPath(directory, name);
  const std::string bytes = SnapshotBytes(directory, offset, window);
  if (ReadSmallFile(files, path).value_or(std::nullopt) != bytes)
    RETURN_IF_ERROR(ReplaceFile(files, directory, name, bytes));
  return files->Open(path, env::OpenMode::kReadWrite);
}

absl::Status SyncSnapshot(const ProducerSource& source,
                          const SegmentList& segments, int64_t now_ms) {
  const std::string path =
      JoinPath(source.directory, FileName(source.trusted, kSnapshotSuffix));
  if (!ReadUsableSnapshot(source, source.trusted).has_value()) {
    VLOG(1) << path << " is computed from the log";
    ASSIGN_OR_RETURN(const RestoredProducers restored,
                     RestoreProducers(source, segments, now_ms));
    // A failed write must leave no incomplete snapshot.
    return ReplaceFile(
        source.files, source.directory,
        FileName(source.trusted, kSnapshotSuffix),
        SnapshotBytes(source.directory, source.trusted, restored.window));
  }
  ASSIGN_OR_RETURN(const auto file,
                   source.files->Open(path, env::OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->Sync());
  return source.files->SyncDirectory(source.directory);
}

absl::Status WriteFirstProducers(env::FileSystem* files,
                                 const std::string& directory, Offset offset,
                                 const std::vector<ProducerEntry>& producers) {
  return ReplaceFile(files, directory, kFirstProducersName,
                     EncodeProducers(producers, offset));
}

absl::StatusOr<std::vector<ProducerEntry>> ReadFirstProducers(
    env::FileSystem* files, const std::string& directory, Offset offset) {
  const std::string path = JoinPath(directory, kFirstProducersName);
  if (offset == Offset(0) || !files->Exists(path))
    return std::vector<ProducerEntry>();
  ASSIGN_OR_RETURN(const auto bytes, ReadSmallFile(files, path));
  std::optional<ProducerSnapshot> first = DecodeSnapshot(bytes.value_or(""));
  if (!first.has_value())
    return MakeError(ErrorCode::kCorruptLog, path + " is damaged",
                     "check the disk");
  if (first->offset != offset) first->entries.clear();
  return std::move(first->entries);
}

std::optional<std::vector<ProducerEntry>> FindProducersAt(
    env::FileSystem* files, const std::string& directory, Offset offset) {
  auto found = ReadUsableSnapshot({files, directory, {}, offset}, offset);
  if (!found.has_value()) {
    const auto first =
        ReadSmallFile(files, JoinPath(directory, kFirstProducersName));
    found = DecodeSnapshot(first.value_or(std::nullopt).value_or(""));
  }
  if (!found.has_value() || found->offset != offset) return std::nullopt;
  return std::move(found->entries);
}

}  // namespace barnabas::log
