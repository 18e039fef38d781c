#include "broker/cluster/saved_metadata.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/format.h"
#include "storage/log/metadata_file.h"
#include "storage/log/spare_space.h"

namespace barnabas::broker {
namespace {

constexpr int kPausePerWrite = 10;
constexpr absl::Duration kWritePauseMin = absl::Milliseconds(100);
constexpr absl::Duration kWritePauseMax = absl::Seconds(30);
constexpr absl::Duration kFailurePause = absl::Seconds(5);

}  // namespace

SavedMetadata::SavedMetadata(const Deps& deps)
    : deps_(deps), path_(deps.directory + "/" + log::kMetadataFileName) {
  if (!deps_.files->Exists(path_)) return;
  absl::StatusOr<image::ClusterImage> read = Read();
  if (read.ok()) {
    image_ = *std::move(read);
  } else {
    LOG(WARNING) << "The metadata in " << path_ << " is not used and will be "
                 << "replaced: " << read.status().message();
  }
}

absl::StatusOr<image::ClusterImage> SavedMetadata::Read() const {
  ASSIGN_OR_RETURN(const std::string payload,
                   log::ReadMetadataFile(deps_.files, deps_.directory));
  ASSIGN_OR_RETURN(image::ClusterImage image, image::ReadSnapshot(payload));
  if (image.cluster_id() != deps_.cluster_id) {
    return MakeError(ErrorCode::kWrongIdentity,
                     "it belongs to cluster " + image.cluster_id().ToString());
  }
  return image;
}

image::ClusterImage SavedMetadata::image() const {
  absl::MutexLock lock(&mutex_);
  return image_;
}

image::ClusterImage SavedMetadata::written() const {
  absl::MutexLock lock(&mutex_);
  return written_;
}

void SavedMetadata::Save(const image::ClusterImage& image) {
  absl::MutexLock lock(&mutex_);
  image_ = image;
  changed_ = true;
  if (std::exchange(busy_, true)) return;
  deps_.writer->PostAlways([this] { WriteAndPause(); });
}

void SavedMetadata::PermitSpareSpace() {
  absl::MutexLock lock(&mutex_);
  may_use_spare_ = changed_;
}

void SavedMetadata::WriteAndPause() {
  {
    absl::MutexLock lock(&mutex_);
    busy_ = changed_;
    if (!busy_) return;
  }
  const absl::Duration begin = deps_.writer->clock().Monotonic();
  const absl::Duration least =
      WriteIfChanged() ? kWritePauseMin : kFailurePause;
  const absl::Duration took = deps_.writer->clock().Monotonic() - begin;
  deps_.writer->After(std::clamp(kPausePerWrite * took, least, kWritePauseMax),
                      [this] { WriteAndPause(); });
}

bool SavedMetadata::WriteIfChanged() {
  image::ClusterImage image;
  bool may_use_spare = false;
  {
    absl::MutexLock lock(&mutex_);
    if (!std::exchange(changed_, false)) return true;
    image = image_;
    may_use_spare = std::exchange(may_use_spare_, false);
  }
  const auto write = [this, bytes = image::SnapshotBytes(image)] {
    return log::WriteMetadataFile(deps_.files, deps_.directory, bytes);
  };
  const absl::Status written =
      may_use_spare ? log::SpareSpace(deps_.files, deps_.directory).Run(write)
                    : write();
  if (std::exchange(failing_, !written.ok()) == written.ok()) {
    LOG_IF(INFO, written.ok()) << "The metadata is saved again";
    LOG_IF(WARNING, !written.ok())
        << "The metadata cannot be saved; the broker continues and tries "
        << "again: " << written.message();
  }
  if (written.ok()) {
    absl::MutexLock lock(&mutex_);
    written_ = image;
    return true;
  }
  // The incomplete file, if there is one, must not occupy a full disk.
  deps_.files->RemoveFile(path_ + std::string(log::kTemporarySuffix))
      .IgnoreError();
  absl::MutexLock lock(&mutex_);
  changed_ = true;
  return false;
}

void SavedMetadata::Flush() { WriteIfChanged(); }

}  // namespace barnabas::broker
