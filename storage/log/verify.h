// Checks all files in a partition's directory, for `storage verify`.
//
// It reads the complete log and checks checksums, offsets, epochs, index
// entries and the small files. It takes no lock and changes nothing. An error
// means that the directory cannot be read; all other problems are findings, up
// to kFindingsMax, and further ones are counted.
#ifndef BARNABAS_STORAGE_LOG_VERIFY_H_
#define BARNABAS_STORAGE_LOG_VERIFY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/offsets.h"
#include "storage/env/file.h"

namespace barnabas::log {

inline constexpr int kFindingsMax = 1000;

enum class FindingKind {
  // At or below the durable point. The log cannot be opened, or readers get an
  // error.
  kDamage,
  // Above the durable point. The next start removes it. If a node is running,
  // this may be a write in progress.
  kTail,
  // An index or small file that the next start rebuilds.
  kRebuildable,
  // Batches that only the journal has. The next start writes them to the log.
  kUnreplayed,
};

struct Finding {
  FindingKind kind = FindingKind::kDamage;
  std::string file;
  int64_t position = 0;
  std::string what;
};

struct Verification {
  std::vector<Finding> findings;
  // Findings beyond kFindingsMax.
  int64_t findings_left_out = 0;
  int64_t segments = 0;
  int64_t batches = 0;
  int64_t bytes = 0;
  int64_t index_entries = 0;
  Offset log_start;
  Offset log_end;

  // Whether the log can be opened.
  bool IsUndamaged() const;
};

absl::StatusOr<Verification> VerifyLog(env::FileSystem* files,
                                       const std::string& directory);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_VERIFY_H_
