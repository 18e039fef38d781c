// Replaces segments with the compacted one made from them.
//
// File names during the replacement of the segments N to M:
//
//   N.log.cleaned                 being written, then synced
//   N.log.swap                    complete: a start now finishes the swap
//   N.log.deleted M.log.deleted   the old segments are renamed
//   N.log                         done
//
// The .index and .timeindex files are renamed in the same way, before the .log
// file. After a crash a .log file can therefore have the indexes of another
// segment; they are checked like all indexes (S5).
//
// Used by the log's writer or while opening the log. After a failed SwapIn the
// names are in an intermediate state, and FinishSwaps completes the replacement
// at the next start. Renames reach the disk in order, so the caller syncs the
// directory only once, afterwards.
#ifndef BARNABAS_STORAGE_LOG_SEGMENT_SWAP_H_
#define BARNABAS_STORAGE_LOG_SEGMENT_SWAP_H_

#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Renames the files of a segment to "....deleted". Indexes may be missing.
absl::Status SetSegmentAside(env::FileSystem* files,
                             const std::string& directory, Offset base);
// Removes the files renamed by SetSegmentAside, if they exist.
absl::Status RemoveSetAside(env::FileSystem* files,
                            const std::string& directory, Offset base);

// Removes a segment that was being written.
absl::Status RemoveCleaned(env::FileSystem* files, const std::string& directory,
                           Offset base);
// Gives the `.cleaned` files of a segment that replaces no other their names.
absl::Status AdoptCleaned(env::FileSystem* files, const std::string& directory,
                          Offset base);

// Replaces the segments `replaced` with the new one at the base of replaced[0].
absl::Status SwapIn(env::FileSystem* files, const std::string& directory,
                    absl::Span<const Offset> replaced);

// Completes interrupted replacements durably. The new segments are read
// completely first; CORRUPT_LOG if one is damaged, with nothing changed.
absl::Status FinishSwaps(env::FileSystem* files, const std::string& directory);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_SEGMENT_SWAP_H_
