// The file "guessed-end" says that damage below its offset may have hidden the
// outcomes of transactions from recovery.
//
// The snapshots and indexes that are written afterwards do not show that. The
// file exists until the damage is gone. A value that is too high only makes the
// repair more cautious. Errors are those of the disk.
#ifndef BARNABAS_STORAGE_LOG_GUESSED_END_H_
#define BARNABAS_STORAGE_LOG_GUESSED_END_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Returns 0 without a file, and the highest offset for a damaged one.
absl::StatusOr<Offset> ReadGuessedEnd(env::FileSystem* files,
                                      const std::string& directory);

// The file is durable on return.
absl::Status RaiseGuessedEnd(env::FileSystem* files,
                             const std::string& directory, Offset end);

// Call it when it is durable that the log has no such damage from `end` on. It
// only logs a failure.
void LowerGuessedEnd(env::FileSystem* files, const std::string& directory,
                     Offset end);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_GUESSED_END_H_
