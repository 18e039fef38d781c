// `partition accept-loss`.
//
// It fills the lost offsets with batches without records, and keeps the log
// start. A mirror cannot tell a higher log start from a trim, so it would
// delete what may be the last copy of these records.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/log/batch_walk.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/durable_point.h"
#include "storage/log/epoch_history.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/log_files.h"
#include "storage/log/metadata_file.h"
#include "storage/log/missing_segment.h"
#include "storage/log/offset_file.h"
#include "storage/log/producer_restore.h"
#include "storage/log/replacement_batches.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/partition/commands.h"

namespace barnabas::cli {
namespace {

// What the broker's saved metadata says about a partition.
struct SavedPartition {
  size_t replicas = 0;
  // The object store has the records below this offset.
  Offset remote_end;
  bool is_internal = false;
};

std::optional<SavedPartition> FindSavedPartition(env::FileSystem* files,
                                                 const std::string& folder) {
  const absl::StatusOr<std::string> saved =
      log::ReadMetadataFile(files, folder + "/..");
  const absl::StatusOr<image::ClusterImage> image =
      saved.ok() ? image::ReadSnapshot(*saved) : saved.status();
  std::error_code error;
  const std::optional<TopicPartition> key = TopicPartition::Parse(
      std::filesystem::canonical(folder, error).filename().string());
  // Without the file, the user's confirmation must do.
  if (!image.ok() || !key.has_value()) return std::nullopt;
  const image::PartitionState* const state = image->FindPartition(*key);
  if (state == nullptr) return std::nullopt;
  return SavedPartition{state->replicas.size(),
                        Offset(image->RemoteOf(*key).end()),
                        image->FindTopic(key->topic)->IsInternal()};
}

// If this replica became the leader, its gap would hide records that the other
// replicas still have.
absl::Status CheckIsOnlyReplica(const SavedPartition& partition) {
  if (partition.replicas == 1) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("nothing was changed: the partition has ",
                   partition.replicas,
                   " replicas, and another one may have these records"),
      "start the broker, which replicates the log again; if no replica has the "
      "records, add --force");
}

// Returns nullopt if the segment is empty, or begins with a damaged batch.
absl::StatusOr<std::optional<record::BatchHeader>> ReadFirstHeader(
    env::FileSystem* files, const std::string& folder, Offset base) {
  const std::string path =
      log::JoinPath(folder, log::FileName(base, log::kLogSuffix));
  // An interrupted compaction may have left only the replacement.
  if (!files->Exists(path)) return std::nullopt;
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files->Open(path, env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  const auto step =
      log::BatchWalk(file.get(), 0, size, log::WalkDepth::kHeaders,
                     record::kBatchHeaderBytes)
          .Next();
  if (CodeOf(step.status()) == ErrorCode::kCorruptRecord) return std::nullopt;
  RETURN_IF_ERROR(step.status());
  if (!step->has_value()) return std::nullopt;
  return (*step)->header;
}

// After a crash, the durable point may lie in a lost segment. Recovery would
// then refuse the new segment of that name as too short, or the journal would
// write old batches into it.
absl::Status MovePointPastLoss(env::FileSystem* files,
                               const std::string& folder, Offset lost_end) {
  bool slot_lost = false;
  ASSIGN_OR_RETURN(const std::optional<log::DurablePoint> stored,
                   log::DurablePointFile::Read(files, folder, &slot_lost));
  if (!stored.has_value() || stored->segment_base >= lost_end)
    return absl::OkStatus();
  log::DurablePoint point;
  // The journal's entries for the later segments must still apply.
  point.round = stored->round + (slot_lost ? 1 : 0);
  point.end = point.segment_base = lost_end;
  return log::DurablePointFile::Create(files, folder, point);
}

// Removes the producer states within `lost`, because they may have open
// transactions whose markers are lost.
absl::Status RemoveLostProducers(env::FileSystem* files,
                                 const std::string& folder, OffsetRange lost) {
  ASSIGN_OR_RETURN(const log::LogFiles listing,
                   log::ListLogFiles(files, folder));
  for (const Offset snapshot : listing.snapshots) {
    if (snapshot >= lost.end) break;
    RETURN_IF_ERROR(log::RemoveIfPresent(
        files,
        log::JoinPath(folder, log::FileName(snapshot, log::kSnapshotSuffix))));
  }
  ASSIGN_OR_RETURN(const auto first,
                   log::ReadFirstProducers(files, folder, lost.begin));
  if (first.empty()) return absl::OkStatus();
  return log::WriteFirstProducers(files, folder, lost.begin, {});
}

// Writes segments without records for `lost`. It begins with the last one, so
// that the command can be repeated after an interruption.
absl::Status FillLostOffsets(env::FileSystem* files, const std::string& folder,
                             OffsetRange lost, int64_t now_ms) {
  RETURN_IF_ERROR(MovePointPastLoss(files, folder, lost.end));
  RETURN_IF_ERROR(RemoveLostProducers(files, folder, lost));
  ASSIGN_OR_RETURN(
      const std::optional<std::string> text,
      log::ReadSmallFile(files, log::JoinPath(folder, log::kEpochFileName)));
  // Recovery rebuilds a missing or damaged history from the batches.
  const log::EpochHistory epochs =
      log::EpochHistory::Parse(text.value_or("")).value_or(log::EpochHistory());
  ASSIGN_OR_RETURN(const std::optional<record::BatchHeader> next,
                   ReadFirstHeader(files, folder, lost.end));
  LeaderEpoch epoch = next.has_value() ? next->leader_epoch : LeaderEpoch(0);
  // Retention then moves the log start only when the next batch has expired.
  const int64_t timestamp_ms = next.has_value() && next->max_timestamp_ms >= 0
                                   ? next->max_timestamp_ms
                                   : now_ms;
  while (!lost.Empty()) {
    // The offsets within a segment have 32 bits.
    Offset base = std::max(lost.begin, lost.end.Plus(-kMirroredOffsetsMax));
    for (const log::EpochHistory::Entry& entry : epochs.entries()) {
      if (entry.start >= lost.end) break;
      base = std::max(base, entry.start);
      epoch = entry.epoch;
    }
    // The indexes of the lost segment may still exist.
    RETURN_IF_ERROR(log::RemoveSegmentFiles(files, folder, base));
    RETURN_IF_ERROR(files->SyncDirectory(folder));
    RETURN_IF_ERROR(log::ReplaceFile(
        files, folder, log::FileName(base, log::kLogSuffix),
        log::BuildEmptyBatch({base, lost.end}, epoch, timestamp_ms)));
    lost.end = base;
  }
  return absl::OkStatus();
}

absl::Status RunAcceptLoss(Session& session, const std::string& folder,
                           bool force) {
  env::PosixFileSystem files;
  if (!files.Exists(folder + "/" +
                    std::string(log::kPartitionMetadataFileName))) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat(folder, " is not the folder of a partition"),
                     "barnabas cluster health names the folder");
  }
  const absl::StatusOr<std::unique_ptr<env::FileLock>> lock =
      files.Lock(folder + "/../lock");
  if (CodeOf(lock.status()) == ErrorCode::kDirectoryLocked) {
    return WithHint(lock.status(), "stop the broker first");
  }
  RETURN_IF_ERROR(lock.status());
  ASSIGN_OR_RETURN(const OffsetRange lost, log::FindLostStart(&files, folder));
  const std::optional<SavedPartition> saved =
      FindSavedPartition(&files, folder);
  if (saved.has_value() && !force) RETURN_IF_ERROR(CheckIsOnlyReplica(*saved));
  // No mirror copies an internal topic, and coordinators must see its loss.
  const bool is_internal = saved.has_value() && saved->is_internal;
  // Batches without records must not hide the records in the object store, so
  // the local log begins where the store ends.
  const Offset start = saved.has_value() && !is_internal
                           ? std::clamp(saved->remote_end, lost.begin, lost.end)
                           : lost.end;
  const std::string offsets = absl::StrCat("offsets ", lost.begin.value(),
                                           " to ", lost.end.value() - 1);
  if (!is_internal) {
    session.WarnDespiteQuiet(
        saved.has_value()
            ? "a mirror of this cluster keeps its copy of these records until "
              "they expire or are trimmed; save them from there"
            : "the broker's saved metadata does not show the partition, so "
              "the log start must move, which a mirror of this cluster copies "
              "as a trim; to avoid this, first start and stop the broker once");
  }
  RETURN_IF_ERROR(session.Confirm(absl::StrCat(
      "give up the ", offsets, ", which must be on no other replica")));
  const bool dry = !session.flags().writes.dry_run.empty();
  if (!dry && start < lost.end) {
    RETURN_IF_ERROR(FillLostOffsets(&files, folder, {start, lost.end},
                                    session.clock().WallMs()));
  }
  if (!dry && start > lost.begin) {
    RETURN_IF_ERROR(
        log::WriteOffsetFile(&files, folder, log::kLogStartFileName, start));
  }
  Tree item = Tree::Object();
  item.Add("folder", Tree::Text(folder))
      .Add("logStartBefore", Tree::Text(lost.begin.ToString()))
      .Add("logStart", Tree::Text(start.ToString()));
  Tree list = Tree::List();
  list.items.push_back(std::move(item));
  Tree tree = Tree::Object();
  tree.Add("logs", std::move(list));
  return PrintOutcomes(
      session, "log", "changed",
      {{.name = folder,
        .message = absl::StrCat(offsets, " are given up",
                                dry ? " (dry run)" : "; start the broker")}},
      std::move(tree), "logs");
}

}  // namespace

Command PartitionAcceptLoss() {
  auto folder = std::make_shared<std::string>();
  Command command{.name = "accept-loss",
                  .summary = "Let a log that lost its oldest files open again"};
  command.details =
      "A log without its first segment is damaged, and is copied again from\n"
      "another replica. If there is none, stop the broker and run this "
      "command\n"
      "on its machine. Readers then skip the lost offsets.";
  command.arguments = {{.name = "FOLDER",
                        .help = "The partition's folder in the data directory.",
                        .set = SetText(folder.get()),
                        .completes = CompletionKind::kFile}};
  auto force = std::make_shared<bool>(false);
  command.flags = {{.names = "--force",
                    .help = "Also if the partition has other replicas.",
                    .set = SetSwitch(force.get())}};
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.run = [folder, force](Session& session) {
    return RunAcceptLoss(session, *folder, *force);
  };
  return command;
}

}  // namespace barnabas::cli
