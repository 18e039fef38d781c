// `partition accept-loss`.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/internal_topics.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/posix_file.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/log/lost_start.h"
#include "storage/log/metadata_file.h"
#include "storage/log/missing_segment.h"
#include "storage/remote/manifest.h"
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
                        Offset(image->RemoteOf(*key).end())};
}

absl::StatusOr<bool> HasInternalTopic(env::FileSystem* files,
                                      const std::string& folder) {
  ASSIGN_OR_RETURN(
      const std::optional<std::string> text,
      log::ReadSmallFile(
          files, log::JoinPath(folder, log::kPartitionMetadataFileName)));
  return std::ranges::any_of(kInternalTopics, [&](const InternalTopic& topic) {
    return absl::StrContains(
        text.value_or(""),
        absl::StrCat("\ntopic_name: ", AsAbsl(topic.name), "\n"));
  });
}

// The saved metadata may be missing or outdated. A gap from `begin` on would
// then hide records that the object store has.
absl::Status CheckNotUploaded(env::FileSystem* files, const std::string& folder,
                              Offset begin) {
  for (const char* const name : remote::kManifestFileNames) {
    ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                     log::ReadSmallFile(files, log::JoinPath(folder, name)));
    if (!bytes.has_value()) continue;
    const auto manifest = remote::DecodeManifest(*bytes);
    if (manifest.ok() && manifest->end <= begin) continue;
    return MakeError(
        ErrorCode::kInvalidRequest,
        "nothing was changed: the object store may have some of these records, "
        "and the broker's saved metadata does not show which",
        "start the broker, and run barnabas partition elect TOPIC:PARTITION "
        "--unclean, which keeps the uploaded records");
  }
  return absl::OkStatus();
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
  ASSIGN_OR_RETURN(const bool is_internal, HasInternalTopic(&files, folder));
  const Offset remote_end = saved.has_value() ? saved->remote_end : Offset(0);
  const Offset start = std::clamp(log::LostStartMax(is_internal, remote_end),
                                  lost.begin, lost.end);
  if (start < lost.end)
    RETURN_IF_ERROR(CheckNotUploaded(&files, folder, start));
  const std::string offsets = absl::StrCat("offsets ", lost.begin.value(),
                                           " to ", lost.end.value() - 1);
  if (!is_internal) {
    session.WarnDespiteQuiet(
        "a mirror of this cluster keeps its copy of these records until "
        "they expire or are trimmed; save them from there");
  }
  RETURN_IF_ERROR(session.Confirm(absl::StrCat(
      "give up the ", offsets, ", which must be on no other replica")));
  const bool dry = !session.flags().writes.dry_run.empty();
  if (!dry) {
    RETURN_IF_ERROR(log::GiveUpLostStart(&files, folder, lost, start,
                                         session.clock().WallMs()));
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
