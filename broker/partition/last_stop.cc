#include "broker/partition/last_stop.h"

#include <glog/logging.h>

#include <algorithm>

namespace barnabas::broker {
namespace {

internal::v1::LogReport::History HistoryOf(const log::LogDirectory& directory,
                                           bool same_boot) {
  using internal::v1::LogReport;
  // Also in the same boot, because the directory may be a snapshot of a volume.
  if (directory.HasJournalDamage()) return LogReport::HISTORY_INCOMPLETE;
  if (directory.clean_stop_epoch().has_value())
    return LogReport::HISTORY_CLEAN_STOP;
  return same_boot ? LogReport::HISTORY_CRASH : LogReport::HISTORY_POWER_CUT;
}

}  // namespace

LastStop::LastStop(BrokerId self, log::LogDirectory* directory,
                   env::WorkerPool* workers, bool same_boot)
    : self_(self),
      directory_(directory),
      workers_(workers),
      history_(HistoryOf(*directory, same_boot)) {
  if (history_ == internal::v1::LogReport::HISTORY_POWER_CUT ||
      history_ == internal::v1::LogReport::HISTORY_INCOMPLETE)
    unelected_ = directory->Present();
  power_cut_counts_ = !unelected_.empty();
}

void LastStop::OnImage(const image::ClusterImage& image) {
  std::erase_if(unelected_, [&](const TopicPartition& key) {
    const image::PartitionState* state = image.FindPartition(key);
    return state == nullptr || state->HasLeader() || state->synced ||
           std::count(state->replicas.begin(), state->replicas.end(), self_) ==
               0;
  });
  power_cut_counts_ = !unelected_.empty();
  if (journal_damaged_) ClearJournalDamage(image);
}

void LastStop::ClearJournalDamage(const image::ClusterImage& image) {
  for (const TopicPartition& key : image.PartitionsOn(self_)) {
    const image::PartitionState& state = *image.FindPartition(key);
    // An election would trust an eligible replica.
    if (!state.HasLeader() ||
        std::count(state.elr.begin(), state.elr.end(), self_) > 0) {
      return;
    }
  }
  // If the workers are busy, the next round tries again.
  journal_damaged_ = !workers_->Run([directory = directory_] {
    const absl::Status cleared = directory->ClearJournalDamage();
    LOG_IF(WARNING, !cleared.ok())
        << "The next start will assume a damaged journal again: "
        << cleared.message();
  });
}

}  // namespace barnabas::broker
