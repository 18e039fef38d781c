#include "controller/service/recovery_service.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/rpc/status_bridge.h"
#include "client/serving/access/guarded_services.h"
#include "metadata/image/cluster_delta.h"
#include "metadata/image/history.h"
#include "metadata/image/invariants.h"
#include "metadata/image/recovery.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::controller {
namespace {

grpc::Status RecoveryOverloaded() {
  return rpc::ToGrpc(MakeError(ErrorCode::kOverloaded,
                               "too many requests wait for the controller",
                               "try again later"));
}

}  // namespace

void RecoveryService::FinishOnWorker(Reactor* reactor,
                                     std::function<absl::Status()> work) {
  if (!started_) {
    return reactor->Finish(
        rpc::ToGrpc(MakeError(ErrorCode::kControllerNotAvailable,
                              "this controller is starting", "try again")));
  }
  const bool taken = deps_.workers->Run([reactor, work = std::move(work)] {
    reactor->Finish(rpc::ToGrpc(work()));
  });
  if (!taken) reactor->Finish(RecoveryOverloaded());
}

internal::v1::DescribeMetadataResponse RecoveryService::DescribeNode() const {
  internal::v1::DescribeMetadataResponse node;
  node.set_cluster_id(deps_.cluster_id.ToString());
  node.set_node_id(deps_.self.id.value());
  node.set_directory_id(deps_.self.directory.ToString());
  node.set_controller(true);
  for (const auto& [id, endpoint] : deps_.guard->callers()) {
    internal::v1::BrokerAddress* const broker = node.add_brokers();
    broker->set_broker_id(id.value());
    broker->set_endpoint(endpoint);
  }
  const absl::Status& suspension = deps_.driver->suspension();
  node.set_outdated(std::string(suspension.message()));
  node.set_outdated_hint(HintOf(suspension));
  node.set_awaits_nodes(!deps_.guard->CheckNoNodeIsAwaited().ok());
  return node;
}

absl::StatusOr<image::ClusterImage> RecoveryService::NewestImage() const {
  const quorum::QuorumFacts facts = deps_.quorum->facts();
  image::ClusterDelta delta(deps_.driver->image());
  if (delta.version().Next() < deps_.quorum->log_start()) {
    return MakeError(ErrorCode::kControllerNotAvailable,
                     "this controller is still loading its snapshot",
                     "try again");
  }
  const LogIndex end =
      facts.leader.has_value() ? facts.committed_end : facts.log_end;
  while (delta.version().Next() < end) {
    ASSIGN_OR_RETURN(const std::vector<quorum::QuorumEntry> entries,
                     deps_.quorum->ReadWritten(delta.version().Next(), end));
    if (entries.empty()) break;
    for (const quorum::QuorumEntry& each : entries) {
      internal::v1::MetadataEntry entry;
      if (!entry.ParseFromString(each.value)) {
        return MakeError(ErrorCode::kCorruptLog,
                         absl::StrCat("metadata entry ", each.offset.value(),
                                      " is not a message"),
                         "stop this controller, and recover without it");
      }
      RETURN_IF_ERROR(delta.Replay(entry, each.offset, each.term));
    }
  }
  return delta.Apply();
}

RecoveryService::Reactor* RecoveryService::DescribeMetadata(
    Context* context, const internal::v1::DescribeMetadataRequest* request,
    internal::v1::DescribeMetadataResponse* response) {
  Reactor* const reactor = context->DefaultReactor();
  const bool taken =
      deps_.loop->Post([this, context, reactor, request, response] {
        *response = DescribeNode();
        FinishOnWorker(
            reactor, [this, context, request, response]() -> absl::Status {
              ASSIGN_OR_RETURN(const image::ClusterImage image, NewestImage());
              // The log may have rules that are not replayed yet.
              if (!rpc::IsUnrestricted(image.rules()))
                RETURN_IF_ERROR(rpc::CheckIsNode(rpc::CallerOf(*context)));
              response->MergeFrom(image::DescribeForRecovery(image, *request));
              return absl::OkStatus();
            });
      });
  if (!taken) reactor->Finish(RecoveryOverloaded());
  return reactor;
}

absl::Status RecoveryService::TakePiece(
    const internal::v1::InstallMetadataRequest& request) {
  constexpr size_t kImageBytesMax = 512 * kMiB;
  const absl::MutexLock lock(&mutex_);
  if (request.snapshot_offset() == 0) {
    transfer_id_ = request.transfer_id();
    received_.clear();
  }
  if (request.transfer_id() != transfer_id_ ||
      request.snapshot_offset() != received_.size()) {
    return MakeError(
        ErrorCode::kVersionMismatch,
        "the controller has restarted or begun another recovery meanwhile",
        "barnabas quorum status");
  }
  if (received_.size() > kImageBytesMax) {
    return MakeError(ErrorCode::kLimitExceeded,
                     "the recovered metadata has more than 512 MiB",
                     "restore the controllers from a backup");
  }
  received_ += request.snapshot();
  return request.more() ? absl::OkStatus()
                        : Install(std::exchange(received_, {}));
}

absl::Status RecoveryService::Install(const std::string& bytes) {
  const absl::StatusOr<image::ClusterImage> image = image::ReadSnapshot(bytes);
  absl::Status valid =
      image.ok() ? image::CheckInvariants(*image) : image.status();
  if (!valid.ok() || image->version() <= LogIndex(0) ||
      image::RecoveredAt(*image) != image->version()) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("this is not recovered metadata", valid.ok() ? "" : ": ",
                     valid.message()),
        "run barnabas quorum recover of this controller's version");
  }
  const std::string who = absl::StrCat("controller ", deps_.self.id.value());
  if (image->cluster_id() != deps_.cluster_id) {
    return MakeError(
        ErrorCode::kInconsistentClusterId,
        absl::StrCat(who, " belongs to cluster ", deps_.cluster_id.ToString(),
                     ", not ", image->cluster_id().ToString()),
        "correct its address");
  }
  std::vector<raft::Voter> voters;
  for (const image::VoterState& voter : image->voters()) {
    voters.push_back({{voter.id, voter.directory}, voter.host, voter.port});
  }
  const quorum::Snapshot snapshot{{image->term(), image->version()},
                                  raft::VoterSet(std::move(voters)),
                                  bytes};
  if (!snapshot.voters.Contains(deps_.self)) {
    return MakeError(ErrorCode::kWrongIdentity,
                     absl::StrCat(who,
                                  " with its present directory is not a "
                                  "voter of the recovered metadata"),
                     "run barnabas quorum recover again");
  }
  if (image->version() < deps_.quorum->facts().log_end ||
      installing_.exchange(true)) {
    return MakeError(
        ErrorCode::kVersionMismatch,
        absl::StrCat(who, " has received other recovered metadata meanwhile"),
        "barnabas quorum status");
  }
  valid = deps_.install(snapshot);
  installing_ = valid.ok();
  return valid;
}

RecoveryService::Reactor* RecoveryService::InstallMetadata(
    Context* context, const internal::v1::InstallMetadataRequest* request,
    internal::v1::InstallMetadataResponse*) {
  Reactor* const reactor = context->DefaultReactor();
  FinishOnWorker(reactor, [this, context, request]() -> absl::Status {
    if (const absl::Status node = rpc::CheckIsNode(rpc::CallerOf(*context));
        !node.ok()) {
      // An empty controller cannot know whether its cluster has had rules.
      ASSIGN_OR_RETURN(const image::ClusterImage image, NewestImage());
      if (image.version() < LogIndex(0) || !rpc::IsUnrestricted(image.rules()))
        return node;
    }
    return TakePiece(*request);
  });
  return reactor;
}

}  // namespace barnabas::controller
