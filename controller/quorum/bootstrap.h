// The bootstrap record, the first record of the metadata log (offset 0).
//
// It contains the cluster id and the initial voters. It is Raft's entry before
// the first one. `quorum begin` gives it to one initial voter, which replicates
// it. `storage format --voter` writes the same record on all of them.
//
// Errors: NOT_FORMATTED for an empty log; CORRUPT_LOG if offset 0 contains
// anything else; UNSUPPORTED_FORMAT for another version; WRONG_IDENTITY for
// another cluster.
#ifndef BARNABAS_CONTROLLER_QUORUM_BOOTSTRAP_H_
#define BARNABAS_CONTROLLER_QUORUM_BOOTSTRAP_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "controller/quorum/durable_log.h"
#include "metadata/image/features.h"
#include "metadata/raft/voter_set.h"
#include "proto/types/ids.h"
#include "proto/types/uuid.h"
#include "storage/log/identity.h"

namespace barnabas::quorum {

// Version of the records in the metadata log.
inline constexpr int32_t kMetadataFormatVersion = 1;
inline constexpr int32_t kVotersMax = 9;

// An initial voter and its address.
struct Voter {
  NodeId id;
  Uuid directory;
  std::string host;
  int32_t port = 0;

  bool operator==(const Voter&) const = default;
};

// Returns INVALID_REQUEST for no, too many or duplicate voters, or a missing
// host or port.
absl::Status CheckVoters(const std::vector<Voter>& voters);

// Returns OK if the controller `self` may begin a quorum of `voters`. It must
// be the one with the lowest id, so that concurrent attempts reach the same
// controller. The voters must be those in `configured`, its
// cluster.controllers, unless that is empty: otherwise a controller that has
// lost its disk could become a second cluster. WRONG_IDENTITY if `voters` has
// another directory for it, otherwise INVALID_REQUEST.
absl::Status CheckMayBegin(const raft::ReplicaKey& self,
                           const std::set<NodeId>& configured,
                           const std::vector<Voter>& voters);

// Returns the entry for offset 0. The same arguments give the same bytes.
// `metadata_level` is the level of the feature "metadata".
std::string BootstrapEntry(const Uuid& cluster_id,
                           const std::vector<Voter>& voters,
                           int32_t metadata_level = image::kReleasedLevel,
                           const Uuid& first_start_id = Uuid(),
                           const std::vector<std::string>& administrators = {});

// Reads and validates the record. `path` is for error messages.
absl::StatusOr<internal::v1::BootstrapRecord> ReadBootstrap(
    const DurableLog& log, const std::string& path);

// Returns OK if log and data directory belong to the same cluster.
absl::Status CheckClusterId(const internal::v1::BootstrapRecord& bootstrap,
                            const log::Identity& identity);

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_BOOTSTRAP_H_
