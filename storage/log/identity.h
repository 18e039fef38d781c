// Identity: the owner of a data directory, written by `storage format`.
//
// The file "identity" contains format version, cluster id, node id, role and
// directory id as "key=value" lines with a checksum. It is written
// atomically (S9). A broker raises the format before it first uses its journal,
// so that no program opens the directory without replaying that.
//
// The file "first-start" of a broker has the same form, with the one key
// first_start_id. The broker writes it once, when it joins its cluster.
//
// Errors: NOT_FORMATTED if there is no file; UNSUPPORTED_FORMAT for another
// version; WRONG_IDENTITY for another node or cluster; CORRUPT_LOG for a
// damaged file. Nothing on disk changes after an error (S11).
#ifndef BARNABAS_STORAGE_LOG_IDENTITY_H_
#define BARNABAS_STORAGE_LOG_IDENTITY_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/ids.h"
#include "proto/types/uuid.h"
#include "storage/env/file.h"

namespace barnabas::log {

inline constexpr int kDirectoryFormatVersion = 1;
// The format of a directory with a journal.
inline constexpr int kJournalFormatVersion = 2;
inline constexpr std::string_view kFirstStartFileName = "first-start";

struct Identity {
  int format_version = kDirectoryFormatVersion;
  Uuid cluster_id;
  NodeId node_id;
  // "broker" or "controller".
  std::string role;
  Uuid directory_id;

  bool operator==(const Identity&) const = default;
};

absl::StatusOr<Identity> ReadIdentity(env::FileSystem* files,
                                      const std::string& directory);

// Fails if the directory has another identity (WRONG_IDENTITY) or contains
// anything other than an interrupted format.
absl::Status WriteIdentity(env::FileSystem* files, const std::string& directory,
                           const Identity& identity);

// Gives the directory with `identity` the format kJournalFormatVersion.
absl::Status WriteJournalFormat(env::FileSystem* files,
                                const std::string& directory,
                                Identity identity);

// Returns WRONG_IDENTITY unless the directory belongs to this node, and to this
// cluster if given.
absl::Status RequireIdentity(const Identity& found, NodeId node_id,
                             const std::string& role,
                             std::optional<Uuid> cluster_id);

// Returns the nil id if the directory has none.
absl::StatusOr<Uuid> ReadFirstStartId(env::FileSystem* files,
                                      const std::string& directory);
absl::Status WriteFirstStartId(env::FileSystem* files,
                               const std::string& directory, const Uuid& id);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_IDENTITY_H_
