// LastStop: how the broker has stopped before this run, and whether an election
// still needs to know it.
//
// OnImage runs on one loop. The other methods are thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_LAST_STOP_H_
#define BARNABAS_BROKER_PARTITION_LAST_STOP_H_

#include <atomic>
#include <vector>

#include "barnabas/internal/v1/controller.pb.h"
#include "metadata/image/cluster_image.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class LastStop {
 public:
  // `same_boot`: the machine has not started again since the last run.
  LastStop(BrokerId self, log::LogDirectory* directory,
           env::WorkerPool* workers, bool same_boot);

  internal::v1::LogReport::History history() const { return history_; }
  // Whether the next start must report the last power cut again.
  bool PowerCutCounts() const { return power_cut_counts_; }
  // The broker has applied `image`.
  void OnImage(const image::ClusterImage& image);

 private:
  // Once no election needs to know of it.
  void ClearJournalDamage(const image::ClusterImage& image);

  const BrokerId self_;
  log::LogDirectory* const directory_;
  env::WorkerPool* const workers_;
  const internal::v1::LogReport::History history_;
  bool journal_damaged_ = directory_->HasJournalDamage();
  // The logs that a power cut may have shortened, until they have a leader.
  std::vector<TopicPartition> unelected_;
  std::atomic<bool> power_cut_counts_{false};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LAST_STOP_H_
