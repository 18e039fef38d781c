// QuorumAdminService: barnabas.v1.QuorumAdmin on a controller.
//
// It begins and describes the quorum, removes voters and transfers the
// leadership. Adding a voter takes several steps: the new controller becomes a
// learner, catches up, and becomes a voter. Only the active controller handles
// these calls, except for BeginQuorum and a `local` description. Calls run on
// the loop, and at most one addition is in progress.
//
// Errors: NOT_CONTROLLER with the leader; INVALID_REQUEST (quorum_members.h,
// malformed ids, another addition in progress); REQUEST_TIMED_OUT if a new
// voter does not catch up within kCatchUpMax; FEATURE_UPDATE_FAILED if it does
// not support the cluster's feature levels; OVERLOADED.
#ifndef BARNABAS_CONTROLLER_SERVICE_QUORUM_ADMIN_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_QUORUM_ADMIN_SERVICE_H_

#include <memory>
#include <set>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/quorum_admin.grpc.pb.h"
#include "controller/quorum/metadata_quorum.h"
#include "controller/service/active_driver.h"
#include "controller/service/quorum_peers.h"
#include "metadata/raft/voter_set.h"
#include "proto/types/uuid.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class QuorumAdminService final : public v1::QuorumAdmin::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;
  static constexpr absl::Duration kCatchUpMax = absl::Seconds(25);

  struct Deps {
    env::EventLoop* loop = nullptr;
    ActiveDriver* driver = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    QuorumPeers* peers = nullptr;
    raft::ReplicaKey self;
    Uuid cluster_id;
    // The ids in cluster.controllers.
    std::set<NodeId> configured = {};
  };

  explicit QuorumAdminService(const Deps& deps) : deps_(deps) {}

  // Call on the loop, in the task that starts the quorum. Earlier calls get
  // CONTROLLER_NOT_AVAILABLE, because a used log would look empty to them.
  void Start() { started_ = true; }
  // Ends an addition in progress with SHUTTING_DOWN. Call on the loop.
  void Stop();

  Reactor* DescribeQuorum(Context* context,
                          const v1::DescribeQuorumRequest* request,
                          v1::DescribeQuorumResponse* response) override;
  Reactor* AddVoter(Context* context, const v1::AddVoterRequest* request,
                    v1::AddVoterResponse* response) override;
  Reactor* RemoveVoter(Context* context, const v1::RemoveVoterRequest* request,
                       v1::RemoveVoterResponse* response) override;
  Reactor* TransferLeadership(
      Context* context, const v1::TransferLeadershipRequest* request,
      v1::TransferLeadershipResponse* response) override;
  Reactor* BeginQuorum(Context* context, const v1::BeginQuorumRequest* request,
                       v1::BeginQuorumResponse* response) override;

 private:
  // An addition in progress.
  struct Addition {
    Reactor* reactor = nullptr;
    v1::AddVoterResponse* response = nullptr;
    raft::Voter voter;
    absl::Duration deadline;
    access::Caller caller;
  };

  // Runs `work` on the loop, or returns OVERLOADED.
  template <typename Work>
  Reactor* OnLoop(Context* context, Work work);
  // Returns OK if this controller leads.
  absl::Status CheckActive() const;
  // Returns FEATURE_UPDATE_FAILED if the new voter does not support the
  // cluster's feature levels.
  absl::Status CheckFeatures(const raft::ReplicaKey& voter) const;
  v1::DescribeQuorumResponse Describe() const;
  // Returns the id of the first start.
  absl::StatusOr<Uuid> Begin(const access::Caller& caller,
                             const v1::BeginQuorumRequest& request);
  // Returns WRONG_IDENTITY if the request names another directory than the
  // voter has.
  absl::Status CheckDirectory(const v1::RemoveVoterRequest& request) const;
  void BeginAddition(Reactor* reactor, const access::Caller& caller,
                     const v1::AddVoterRequest& request,
                     v1::AddVoterResponse* response);
  void ContinueAddition();
  void EndAddition(const absl::Status& status);

  const Deps deps_;

  // Accessed on the loop only.
  std::unique_ptr<Addition> addition_;
  bool started_ = false;
  bool stopped_ = false;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_QUORUM_ADMIN_SERVICE_H_
