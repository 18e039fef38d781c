// AbortedOrphans: reports the transactions that this broker has aborted in a
// partition or a group, because their coordinator did not know them.
//
// That happens only after committed records were lost. Each one is counted and
// reported as a loss. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_ABORTED_ORPHANS_H_
#define BARNABAS_BROKER_PARTITION_ABORTED_ORPHANS_H_

#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/partition/loss_reports.h"
#include "proto/types/ids.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class AbortedOrphans {
 public:
  struct Orphan {
    // Such as "partition 3 of orders" or "group billing".
    std::string participant;
    ProducerId producer;
    // On the monotonic clock.
    absl::Duration aborted_at;
  };

  AbortedOrphans(env::Registry* registry, LossReports* losses);

  void Add(Orphan orphan);
  std::optional<Orphan> Last() const;

 private:
  env::Counter* const count_;
  LossReports* const losses_;

  // No other lock is taken while this one is held.
  mutable absl::Mutex mutex_;
  std::optional<Orphan> last_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_ABORTED_ORPHANS_H_
