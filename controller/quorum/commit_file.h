// The file "quorum-commit", which names a recently committed entry.
//
// Raft does not need it. With it, a controller knows after a restart which
// entries no leader may replace (metadata/raft/contradiction.h). It is a text
// file with a checksum, and is replaced atomically:
//
//   version=1 / index=41 / entry_term=6 / term=7 / checksum=...
//
// A missing, damaged or older file is harmless. Both functions block.
#ifndef BARNABAS_CONTROLLER_QUORUM_COMMIT_FILE_H_
#define BARNABAS_CONTROLLER_QUORUM_COMMIT_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "metadata/raft/types.h"
#include "storage/env/file.h"

namespace barnabas::quorum {

// Name of the file in the data directory.
inline constexpr char kCommitFileName[] = "quorum-commit";

struct KnownCommit {
  raft::EntryId entry;
  // The term of the controller when it knew this.
  Term term;

  bool operator==(const KnownCommit&) const = default;
};

// Logs the reason if the file exists and cannot be used.
std::optional<KnownCommit> ReadKnownCommit(env::FileSystem* files,
                                           const std::string& directory);

absl::Status WriteKnownCommit(env::FileSystem* files,
                              const std::string& directory,
                              const KnownCommit& commit);

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_COMMIT_FILE_H_
