// The hello with which both sides of a stream between controllers begin.
//
// Both sides must use the same protocol version, belong to the same cluster,
// and have the node id and directory id that the other side expects (R15, R21).
//
// Errors: UNSUPPORTED_FEATURE (another protocol version),
// INCONSISTENT_CLUSTER_ID, WRONG_IDENTITY, PROTOCOL_ERROR (ids missing).
#ifndef BARNABAS_CONTROLLER_SERVICE_PEER_HELLO_H_
#define BARNABAS_CONTROLLER_SERVICE_PEER_HELLO_H_

#include <optional>

#include "absl/status/statusor.h"
#include "barnabas/internal/v1/raft.pb.h"
#include "metadata/raft/voter_set.h"
#include "proto/types/uuid.h"

namespace barnabas::controller {

// The identity of this node.
struct PeerIdentity {
  Uuid cluster_id;
  raft::ReplicaKey key;
};

internal::v1::PeerFrame HelloTo(const PeerIdentity& self,
                                const raft::ReplicaKey& peer);

// Returns the sender if the hello is valid for this node.
absl::StatusOr<raft::ReplicaKey> CheckHello(
    const PeerIdentity& self, const internal::v1::PeerHello& hello);

// Returns the directory that the sender expects, if the hello is for this
// cluster and node id, but for another directory.
std::optional<Uuid> OtherDirectoryIn(const PeerIdentity& self,
                                     const internal::v1::PeerHello& hello);

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_PEER_HELLO_H_
