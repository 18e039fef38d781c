// SavedMetadata: the newest metadata of this broker, in memory and on disk.
//
// A broker never serves from the saved image. It uses the image to find the
// controllers and to detect that they have lost metadata, and `quorum recover`
// starts a new quorum from it. storage/log/metadata_file.h has the format.
//
// The loop `writer` writes the file after a change. It then pauses for
// ten times as long as the write took, from 0.1 to 30 s. A failed write is
// logged and repeated. A file that cannot be used is logged and ignored.
// Thread-safe.
#ifndef BARNABAS_BROKER_CLUSTER_SAVED_METADATA_H_
#define BARNABAS_BROKER_CLUSTER_SAVED_METADATA_H_

#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/uuid.h"
#include "storage/env/event_loop.h"
#include "storage/env/file.h"

namespace barnabas::broker {

class SavedMetadata {
 public:
  // All must outlive this object.
  struct Deps {
    env::FileSystem* files = nullptr;
    // The writes block this loop. It must stop before this object ends.
    env::EventLoop* writer = nullptr;
    std::string directory;
    Uuid cluster_id;
  };

  // Reads the file. Blocks.
  explicit SavedMetadata(const Deps& deps);

  // The newest image, also if it is not written yet. Version -1 without one.
  image::ClusterImage image() const;
  // The last image that this run has written to the file.
  image::ClusterImage written() const;
  void Save(const image::ClusterImage& image);
  // The next write may release the spare space of a full disk, because an
  // eviction waits for it.
  void PermitSpareSpace();
  // Writes the newest image. Call it after the loop has stopped. Blocks.
  void Flush();

 private:
  absl::StatusOr<image::ClusterImage> Read() const;
  // Writes the image unless the file has it. Returns false if it failed.
  bool WriteIfChanged();
  void WriteAndPause();

  const Deps deps_;
  const std::string path_;

  mutable absl::Mutex mutex_;
  image::ClusterImage image_ ABSL_GUARDED_BY(mutex_);
  image::ClusterImage written_ ABSL_GUARDED_BY(mutex_);
  // Whether the file is older than the image.
  bool changed_ ABSL_GUARDED_BY(mutex_) = false;
  // Whether the loop writes or pauses.
  bool busy_ ABSL_GUARDED_BY(mutex_) = false;
  bool may_use_spare_ ABSL_GUARDED_BY(mutex_) = false;

  // Accessed by the writing thread only.
  bool failing_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_SAVED_METADATA_H_
