// RecoveryService: barnabas.internal.v1.Recovery on a controller.
//
// It describes the newest metadata of this controller. Without a leader it is
// not known which entries are committed, so the whole log counts. It accepts
// one recovered image per run and passes it to the owner, which stores it and
// starts the controller again. Calls begin on the loop and end on a worker.
//
// Errors: INCONSISTENT_CLUSTER_ID; WRONG_IDENTITY (this controller is not a
// voter of the image); VERSION_MISMATCH (it has newer metadata, or another
// recovery was faster); INVALID_REQUEST (not a recovered image);
// CONTROLLER_NOT_AVAILABLE while it starts; OVERLOADED; those of the disk.
#ifndef BARNABAS_CONTROLLER_SERVICE_RECOVERY_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_RECOVERY_SERVICE_H_

#include <atomic>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/internal/v1/recovery.grpc.pb.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/quorum/snapshot_codec.h"
#include "controller/service/active_driver.h"
#include "controller/service/history_guard.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class RecoveryService final : public internal::v1::Recovery::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  // All must outlive the service.
  struct Deps {
    env::EventLoop* loop = nullptr;
    env::WorkerPool* workers = nullptr;
    ActiveDriver* driver = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    const HistoryGuard* guard = nullptr;
    raft::ReplicaKey self;
    Uuid cluster_id;
    // Called on a worker.
    std::function<absl::Status(const quorum::Snapshot&)> install;
  };

  explicit RecoveryService(const Deps& deps) : deps_(deps) {}

  // Call it in the task that starts the quorum. Before, a used log would look
  // empty.
  void Start() { started_ = true; }

  Reactor* DescribeMetadata(
      Context* context, const internal::v1::DescribeMetadataRequest* request,
      internal::v1::DescribeMetadataResponse* response) override;
  Reactor* InstallMetadata(
      Context* context, const internal::v1::InstallMetadataRequest* request,
      internal::v1::InstallMetadataResponse* response) override;

 private:
  // Finishes the call with the result of `work`.
  void FinishOnWorker(Reactor* reactor, std::function<absl::Status()> work);
  // The fields of the response that do not depend on the image.
  internal::v1::DescribeMetadataResponse DescribeNode() const;
  absl::StatusOr<image::ClusterImage> NewestImage() const;
  absl::Status TakePiece(const internal::v1::InstallMetadataRequest& request);
  absl::Status Install(const std::string& bytes);

  const Deps deps_;

  std::atomic<bool> started_ = false;
  std::atomic<bool> installing_ = false;
  // The pieces of the image so far.
  absl::Mutex mutex_;
  uint64_t transfer_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::string received_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_RECOVERY_SERVICE_H_
