// Formats data directories, for `storage format` and `dev`.
//
// FormatController writes the identity and the bootstrap record, FormatBroker
// only the identity. Servers never format a directory. It is created if it does
// not exist; its parent must exist. Calling the function again completes an
// interrupted format. A formatted directory is never changed.
//
// Errors: WRONG_IDENTITY (formatted for another node), NOTHING_TO_CHANGE
// (already formatted for this node), DIRECTORY_UNUSABLE (contains other files),
// DIRECTORY_LOCKED (in use), INVALID_REQUEST (voters).
#ifndef BARNABAS_CONTROLLER_QUORUM_FORMAT_H_
#define BARNABAS_CONTROLLER_QUORUM_FORMAT_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "controller/quorum/bootstrap.h"
#include "metadata/image/features.h"
#include "proto/types/ids.h"
#include "proto/types/uuid.h"
#include "storage/env/clock.h"
#include "storage/env/file.h"
#include "storage/log/identity.h"

namespace barnabas::quorum {

// The highest level of the feature "metadata" that can be formatted.
inline constexpr int32_t kMetadataLevelMax = image::kReleasedLevel;

struct FormatOptions {
  env::FileSystem* files = nullptr;
  const env::Clock* clock = nullptr;
  std::string directory;
  Uuid cluster_id;
  NodeId node_id;
  // If absent, the directory id of this node among the voters, or else a random
  // one made from `seed_high` and `seed_low`.
  std::optional<Uuid> directory_id;
  uint64_t seed_high = 0;
  uint64_t seed_low = 0;
  // Level of the feature "metadata" in a new cluster.
  int32_t metadata_level = image::kReleasedLevel;
};

// `voters` contains all initial voters including this node. A voter without a
// directory id is this node. Empty for a controller that waits for `quorum
// begin`, `quorum add` or `quorum replace`.
absl::StatusOr<log::Identity> FormatController(const FormatOptions& options,
                                               std::vector<Voter> voters);

absl::StatusOr<log::Identity> FormatBroker(const FormatOptions& options);

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_FORMAT_H_
