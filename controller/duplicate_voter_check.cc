#include "controller/duplicate_voter_check.h"

#include <glog/logging.h>

#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "barnabas/v1/quorum_admin.grpc.pb.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"

namespace barnabas::controller {
namespace {

// Timeout for the response of another controller.
constexpr absl::Duration kAnswerMax = absl::Milliseconds(500);
// Longer, because this controller would wait forever if a running duplicate
// counted as lost. If no process listens, the call fails immediately.
constexpr absl::Duration kDuplicateAnswerMax = absl::Seconds(3);

absl::StatusOr<v1::DescribeQuorumResponse> Ask(const std::string& endpoint,
                                               absl::Duration timeout,
                                               rpc::ChannelPool* channels) {
  rpc::UnaryOptions options;
  options.timeout = timeout;
  v1::QuorumAdmin::Stub stub(channels->Get(endpoint));
  v1::DescribeQuorumRequest request;
  // Controllers also answer this without a leader.
  request.set_local(true);
  return rpc::CallAndWait<v1::DescribeQuorumResponse>(
      options, request,
      [&stub](grpc::ClientContext* context,
              const v1::DescribeQuorumRequest& ask,
              v1::DescribeQuorumResponse* answer) {
        return stub.DescribeQuorum(context, ask, answer);
      });
}

// Returns the voter with the node id of `self` and another directory, if there
// is one.
const v1::QuorumReplica* FindOther(const raft::ReplicaKey& self,
                                   const v1::DescribeQuorumResponse& quorum) {
  for (const v1::QuorumReplica& replica : quorum.replicas()) {
    if (replica.voter() && replica.id() == self.id.value() &&
        replica.directory_id() != self.directory.ToString()) {
      return &replica;
    }
  }
  return nullptr;
}

}  // namespace

absl::Status CheckNoDuplicateVoter(const raft::ReplicaKey& self,
                                   const std::vector<std::string>& endpoints,
                                   rpc::ChannelPool* channels) {
  std::vector<v1::DescribeQuorumResponse> answers;
  // Directories that a running process uses.
  std::set<std::string> served;
  for (const std::string& endpoint : endpoints) {
    absl::StatusOr<v1::DescribeQuorumResponse> answer =
        Ask(endpoint, kAnswerMax, channels);
    if (!answer.ok()) continue;
    served.insert(answer->directory_id());
    answers.push_back(*std::move(answer));
  }
  // Outdated responses may contain several directories. Each is checked once.
  std::set<std::string> lost;
  for (const v1::DescribeQuorumResponse& quorum : answers) {
    const v1::QuorumReplica* const other = FindOther(self, quorum);
    if (other == nullptr || lost.contains(other->directory_id())) continue;
    const std::string address = JoinHostPort(other->host(), other->port());
    if (!served.contains(other->directory_id())) {
      const auto answer = Ask(address, kDuplicateAnswerMax, channels);
      if (answer.ok()) served.insert(answer->directory_id());
    }
    const std::string found = absl::StrCat(
        "controller ", self.id.value(),
        " is already a voter with data directory ", other->directory_id(),
        " at ", address, ", according to controller ", quorum.node_id(),
        "; this process has directory ", self.directory.ToString());
    if (served.contains(other->directory_id())) {
      return MakeError(ErrorCode::kWrongIdentity, found,
                       "the other controller is running, so set another "
                       "node.id for this one");
    }
    LOG(WARNING) << "This controller waits until it is added to the quorum: "
                 << found
                 << ". No process uses the other directory. If it is lost: "
                 << "barnabas quorum replace " << self.id.value();
    lost.insert(other->directory_id());
  }
  return absl::OkStatus();
}

}  // namespace barnabas::controller
