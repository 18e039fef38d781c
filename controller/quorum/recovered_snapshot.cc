#include "controller/quorum/recovered_snapshot.h"

#include <glog/logging.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "controller/quorum/commit_file.h"
#include "controller/quorum/durable_log.h"
#include "controller/quorum/hard_state_file.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"

namespace barnabas::quorum {
namespace {

absl::StatusOr<Snapshot> ReadStaged(const SnapshotStore::Deps& place,
                                    const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   place.files->Open(path, env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  std::string bytes(static_cast<size_t>(size), '\0');
  ASSIGN_OR_RETURN(const size_t read,
                   file->ReadAt(0, bytes.size(), bytes.data()));
  bytes.resize(read);
  absl::StatusOr<Snapshot> snapshot =
      OpenSnapshot(bytes, place.cluster_id, path);
  if (snapshot.ok()) return snapshot;
  return WithHint(snapshot.status(),
                  "delete this file, start the controller, and run barnabas "
                  "quorum recover again");
}

}  // namespace

absl::Status StageRecoveredSnapshot(const SnapshotStore::Deps& place,
                                    const Snapshot& snapshot) {
  return log::ReplaceFile(place.files, place.directory, kRecoveredSnapshotName,
                          SealSnapshot(snapshot, place.cluster_id));
}

absl::Status InstallRecoveredSnapshot(const SnapshotStore::Deps& place) {
  env::FileSystem* const files = place.files;
  const std::string staged = place.directory + "/" + kRecoveredSnapshotName;
  if (!files->Exists(staged)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Snapshot snapshot, ReadStaged(place, staged));
  const std::string kept = absl::StrCat(place.directory, "/before-recovery-",
                                        snapshot.id.index.value());
  RETURN_IF_ERROR(files->CreateDirectory(kept));
  const std::vector<std::string> names = {kCommitFileName,
                                          MetadataPartition().ToString(),
                                          kSnapshotsName, kHardStateName};
  for (const std::string& name : names) {
    const std::string from = absl::StrCat(place.directory, "/", name);
    const std::string to = absl::StrCat(kept, "/", name);
    // An interrupted call may have created the empty folder for snapshots.
    if (!files->Exists(from) || files->Exists(to)) continue;
    RETURN_IF_ERROR(files->Rename(from, to));
  }
  RETURN_IF_ERROR(files->SyncDirectory(kept));
  // Also syncs the data directory.
  ASSIGN_OR_RETURN(const std::unique_ptr<SnapshotStore> store,
                   SnapshotStore::Open(place));
  RETURN_IF_ERROR(store->Publish(staged, snapshot.id));
  RETURN_IF_ERROR(files->SyncDirectory(place.directory));
  LOG(WARNING) << "This controller starts with recovered metadata at offset "
               << snapshot.id.index << ". Its earlier state is in " << kept
               << ".";
  return absl::OkStatus();
}

}  // namespace barnabas::quorum
