// Extension: the next manifest of a partition, and its new objects.
//
// Extend adds at most one chunk, and drops what lies below the start. Its
// result depends only on the earlier manifest, the plan and the batches, so a
// second replica can repeat it. It reads the log and blocks. It does not use
// the store.
//
// Errors: those of PartitionLog::Read, CORRUPT_RECORD, and LIMIT_EXCEEDED.
#ifndef BARNABAS_STORAGE_REMOTE_EXTENSION_H_
#define BARNABAS_STORAGE_REMOTE_EXTENSION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/log/partition_log.h"
#include "storage/remote/chunk.h"
#include "storage/remote/manifest.h"

namespace barnabas::remote {

struct ExtensionPlan {
  UploadId upload;
  // The start that clients see, and the limit of the new chunk. All
  // transactions that begin below `end` must have ended.
  Offset start;
  Offset end;
  int64_t time_ms = 0;
  // Producers without a batch for so long are dropped.
  int64_t producer_expiration_ms = kDayMs;
};

struct NewObject {
  ObjectRef ref;
  std::string bytes;
};

struct Extension {
  Manifest manifest;
  // The manifest is the last one.
  std::vector<NewObject> objects = {};
};

absl::StatusOr<Extension> Extend(const Manifest& previous,
                                 const log::PartitionLog& log,
                                 const ExtensionPlan& plan,
                                 const ChunkSizes& sizes);

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_EXTENSION_H_
