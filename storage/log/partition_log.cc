#include "storage/log/partition_log.h"

#include <optional>
#include <utility>

#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/journal.h"
#include "storage/log/recovery.h"
#include "storage/log/segmented_log.h"

namespace barnabas::log {
namespace {

// Syncs the parent directory, because the contents depend on the directory's
// name being durable.
absl::Status MakeDirectory(env::FileSystem* files, const std::string& path) {
  if (files->IsDirectory(path)) return absl::OkStatus();
  RETURN_IF_ERROR(files->CreateDirectory(path));
  const size_t slash = path.rfind('/');
  if (slash == std::string::npos) return files->SyncDirectory(".");
  return files->SyncDirectory(slash == 0 ? "/" : path.substr(0, slash));
}

}  // namespace

absl::StatusOr<std::unique_ptr<PartitionLog>> PartitionLog::Open(
    const Options& options) {
  RETURN_IF_ERROR(MakeDirectory(options.files, options.directory));
  Journal* const journal = options.journal;
  ASSIGN_OR_RETURN(
      RecoveredLog recovered,
      Recover(RecoveryOptions{
          options.files, options.clock, options.directory,
          options.config.index_interval_bytes, options.clean,
          options.config.offset_gaps, options.config.compaction.enabled,
          journal == nullptr ? 0 : journal->NewEra() << kRoundBits,
          options.config.opens_damaged, options.config.lost_start_max,
          options.config.has_followers}));
  Options opened = options;
  const bool point_synced =
      recovered.is_new ||
      (recovered.report.scanned_bytes > 0 &&
       recovered.marks->stored_round() > recovered.point.round);
  if (journal != nullptr && journal->has_old_entries()) {
    // Recovery may have dropped batches that the journal still has.
    RETURN_IF_ERROR(recovered.marks->RewritePoint(journal->NewEra()));
  } else if (journal != nullptr && !options.clean && !point_synced) {
    // Entries name the round of the point, which may be in the page cache only.
    const absl::Status stored = recovered.marks->RewritePoint(std::nullopt);
    if (!IsTemporary(stored)) RETURN_IF_ERROR(stored);
    if (!stored.ok()) opened.journal = nullptr;
  }
  return std::make_unique<SegmentedLog>(opened, std::move(recovered));
}

}  // namespace barnabas::log
