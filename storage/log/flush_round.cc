#include "storage/log/flush_round.h"

#include "proto/types/status_macros.h"
#include "proto/types/units.h"

namespace barnabas::log {
namespace {

// Syncing so much at once delays appends: the file system must read its block
// bitmaps for them, and these reads wait behind the writes of the sync.
constexpr int64_t kLargeRoundBytes = 4 * kMiB;

}  // namespace

absl::Status FlushRound::Run() {
  if (work_.before.has_value() || work_.epochs.has_value()) {
    ASSIGN_OR_RETURN(
        epochs_recorded_,
        work_.marks->Record(work_.era, work_.before, work_.epochs));
  }
  for (const std::shared_ptr<env::File>& file : work_.dirty) {
    if (work_.background && work_.bytes >= kLargeRoundBytes) {
      RETURN_IF_ERROR(file->WriteBack());
    }
    RETURN_IF_ERROR(file->Sync());
  }
  if (work_.names_changed) {
    RETURN_IF_ERROR(work_.files->SyncDirectory(work_.directory));
  }
  if (work_.before.has_value()) return absl::OkStatus();
  return work_.marks->Record(work_.era, work_.point, std::nullopt).status();
}

}  // namespace barnabas::log
