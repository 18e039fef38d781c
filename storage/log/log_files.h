// LogFiles: the files in a partition's directory, by kind.
//
// Files with unknown names are ignored. Offsets are ascending.
#ifndef BARNABAS_STORAGE_LOG_LOG_FILES_H_
#define BARNABAS_STORAGE_LOG_LOG_FILES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"
#include "storage/log/epoch_history.h"

namespace barnabas::log {

struct LogFiles {
  // Base offsets of .log files.
  std::vector<Offset> segments;
  // Offsets of .snapshot files.
  std::vector<Offset> snapshots;
  // Names of index files without a .log file.
  std::vector<std::string> orphans;
  // Base offsets of compacted segments that are about to replace others.
  std::vector<Offset> swaps;
  // Files of interrupted operations: .cleaned, .deleted and .tmp files, and
  // indexes of incomplete replacements.
  std::vector<std::string> leftovers;
  // Names of .cut files.
  std::vector<std::string> cuts;
};

absl::StatusOr<LogFiles> ListLogFiles(env::FileSystem* files,
                                      const std::string& directory);

// Returns an empty history if the file is missing or damaged. Recovery then
// rebuilds it from the batches.
absl::StatusOr<EpochHistory> ReadStoredEpochs(env::FileSystem* files,
                                              const std::string& directory);

// Removes the files of a segment, if they exist. Does not sync the directory.
absl::Status RemoveSegmentFiles(env::FileSystem* files,
                                const std::string& directory, Offset base);

// Returns OK if there is no such file.
absl::Status RemoveIfPresent(env::FileSystem* files, const std::string& path);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_LOG_FILES_H_
