#include "broker/cluster/saved_metadata.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/format.h"
#include "storage/record/crc32c.h"

namespace barnabas::broker {
namespace {

constexpr size_t kSealBytes = 16;
constexpr uint32_t kSavedVersion = 1;
constexpr int64_t kSavedBytesMax = 1024 * kMiB;
constexpr int kPausePerWrite = 10;
constexpr absl::Duration kWritePauseMin = absl::Milliseconds(100);
constexpr absl::Duration kWritePauseMax = absl::Seconds(30);
constexpr absl::Duration kFailurePause = absl::Seconds(5);

// Returns the bytes before `payload`.
std::string SealOf(std::string_view payload) {
  std::string seal = "BNBSMETA";
  for (const uint32_t number : {kSavedVersion, record::Crc32c(payload)}) {
    for (int shift = 0; shift < 32; shift += 8) {
      seal.push_back(static_cast<char>(number >> shift));
    }
  }
  return seal;
}

}  // namespace

SavedMetadata::SavedMetadata(const Deps& deps)
    : deps_(deps),
      path_(deps.directory + "/" + kSavedMetadataName),
      writer_({.clock = deps.clock, .name = "saved metadata"}) {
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
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   deps_.files->Open(path_, env::OpenMode::kRead));
  ASSIGN_OR_RETURN(const int64_t size, file->Size());
  std::string bytes(static_cast<size_t>(std::min(size, kSavedBytesMax)), '\0');
  ASSIGN_OR_RETURN(const size_t read,
                   file->ReadAt(0, bytes.size(), bytes.data()));
  bytes.resize(read);
  const std::string_view payload =
      std::string_view(bytes).substr(std::min(read, kSealBytes));
  if (!bytes.starts_with(SealOf(payload))) {
    return MakeError(ErrorCode::kCorruptLog,
                     "the file is damaged or has another format");
  }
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

void SavedMetadata::Save(const image::ClusterImage& image) {
  absl::MutexLock lock(&mutex_);
  image_ = image;
  changed_ = true;
  if (std::exchange(busy_, true)) return;
  writer_.PostAlways([this] { WriteAndPause(); });
}

void SavedMetadata::WriteAndPause() {
  {
    absl::MutexLock lock(&mutex_);
    busy_ = changed_;
    if (!busy_) return;
  }
  const absl::Duration begin = deps_.clock->Monotonic();
  const absl::Duration least =
      WriteIfChanged() ? kWritePauseMin : kFailurePause;
  const absl::Duration took = deps_.clock->Monotonic() - begin;
  writer_.After(std::clamp(kPausePerWrite * took, least, kWritePauseMax),
                [this] { WriteAndPause(); });
}

bool SavedMetadata::WriteIfChanged() {
  image::ClusterImage image;
  {
    absl::MutexLock lock(&mutex_);
    if (!std::exchange(changed_, false)) return true;
    image = image_;
  }
  const std::string payload = image::SnapshotBytes(image);
  const absl::Status written =
      log::ReplaceFile(deps_.files, deps_.directory, kSavedMetadataName,
                       SealOf(payload) + payload);
  if (std::exchange(failing_, !written.ok()) == written.ok()) {
    LOG_IF(INFO, written.ok()) << "The metadata is saved again";
    LOG_IF(WARNING, !written.ok())
        << "The metadata cannot be saved; the broker continues and tries "
        << "again: " << written.message();
  }
  if (written.ok()) return true;
  // The incomplete file, if there is one, must not occupy a full disk.
  deps_.files->RemoveFile(path_ + std::string(log::kTemporarySuffix))
      .IgnoreError();
  absl::MutexLock lock(&mutex_);
  changed_ = true;
  return false;
}

void SavedMetadata::Stop() {
  writer_.Stop();
  WriteIfChanged();
}

}  // namespace barnabas::broker
