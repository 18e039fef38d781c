// ManifestCopy: keeps the committed manifest of one replica in its RemoteTier.
//
// It takes the manifest from the replica's own upload or check, from the file
// `remote-manifest` or `remote-manifest-2` beside the log, from another
// replica, or from the store. Repairs and elections therefore work while the
// store is away (O7). Each copy is compared with the hash in the metadata. It
// runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_MANIFEST_COPY_H_
#define BARNABAS_BROKER_REMOTE_MANIFEST_COPY_H_

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "broker/remote/remote_context.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

class ManifestCopy : public std::enable_shared_from_this<ManifestCopy> {
 public:
  using Shared = std::shared_ptr<const remote::Manifest>;

  ManifestCopy(RemoteContext* context, std::shared_ptr<Partition> partition)
      : context_(context), partition_(std::move(partition)) {}

  // Returns the manifest of `image`, or null while it is being loaded. Without
  // a committed one, it has only its key.
  Shared Refresh(const image::ClusterImage& image);
  // This manifest may be committed next. It is saved at once, because all
  // replicas may stop before they learn of the commit.
  void Expect(const remote::Uploads::Outcome& outcome) {
    expected_ = {outcome.proposal.manifest.Encode(), outcome.manifest};
    Save();
  }
  // Returns null unless it has the manifest with this reference.
  Shared Find(const std::string& ref) const;
  // The chunks of the first page. It is empty until they are downloaded.
  const remote::ManifestEntries& FirstPage();
  // Returns the directory of the log.
  std::string Directory() const;

 private:
  struct Known {
    std::string ref;
    Shared manifest;
  };

  // Continues with the last of `peers` unless `bytes` are the manifest.
  void OnBytes(const std::string& ref, const std::string& bytes,
               std::vector<BrokerId> peers);
  void OnLoaded(const std::string& ref,
                absl::StatusOr<remote::Manifest> manifest);
  void Publish(const absl::Status& error);
  void Save();

  RemoteContext* const context_;
  const std::shared_ptr<Partition> partition_;

  Known current_;
  Known expected_;
  WorkSchedule load_{context_->loop->clock(),
                     {absl::Seconds(1), absl::Seconds(1)}};
  // The references of the manifests in the two files.
  std::array<std::string, 2> saved_;
  WorkSchedule save_{context_->loop->clock(),
                     {absl::Seconds(5), absl::Seconds(5)}};
  remote::ObjectRef page_ref_;
  remote::ManifestEntries page_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_MANIFEST_COPY_H_
