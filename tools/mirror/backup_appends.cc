#include "tools/mirror/backup_appends.h"

#include <utility>

#include "proto/types/status_macros.h"
#include "tools/mirror/batch_conversion.h"

namespace barnabas::mirror {

bool IsRestored(const v1::BackupPartition& backup, const v1::MirrorEnd& log) {
  return log.end() >= backup.end() && log.log_start() >= backup.start();
}

absl::StatusOr<int64_t> FillAppend(const v1::BackupPartition& backup,
                                   const v1::MirrorEnd& log,
                                   const v1::ReadBackupResponse& read,
                                   v1::MirrorBatches* entry) {
  Converted converted = ConvertBatches({.log_start = read.next_offset(),
                                        .stable_end = read.next_offset(),
                                        .high_watermark = read.next_offset(),
                                        .batches = read.batches()},
                                       {.end = log.end()}, INT32_MAX);
  RETURN_IF_ERROR(converted.fault);
  const int64_t end = converted.position.end;
  entry->set_expected_end(log.end());
  entry->set_batches(std::move(converted.batches));
  if (log.log_start() < backup.start() && end >= backup.start())
    entry->set_log_start(backup.start());
  return end;
}

}  // namespace barnabas::mirror
