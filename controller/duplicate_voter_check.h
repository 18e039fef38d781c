// CheckNoDuplicateVoter: checks that no other process runs as this controller.
//
// A starting controller that is not a voter requests the list of voters from
// the controllers in its node file. If the list contains its node id with
// another directory, one of two things has happened:
// * A second controller was started with a node id that is in use. The first
//   one still answers, and the second one must not start.
// * The directory was lost and formatted again. No process uses the old
//   directory any more, so this controller starts, logs what to do, and waits
//   for `quorum replace`.
// The lists of voters may be outdated. The start is refused only if a running
// process uses the other directory, so an outdated list does no harm.
//
// ControllerProcess calls this once, after its own listener has started. The
// call blocks; a controller that does not answer in time is skipped.
#ifndef BARNABAS_CONTROLLER_DUPLICATE_VOTER_CHECK_H_
#define BARNABAS_CONTROLLER_DUPLICATE_VOTER_CHECK_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/rpc/channel_pool.h"
#include "metadata/raft/voter_set.h"

namespace barnabas::controller {

// `endpoints` are those of all controllers; this one's may be among them.
// Returns WRONG_IDENTITY if a running process uses the other directory.
absl::Status CheckNoDuplicateVoter(const raft::ReplicaKey& self,
                                   const std::vector<std::string>& endpoints,
                                   rpc::ChannelPool* channels);

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_DUPLICATE_VOTER_CHECK_H_
