// AbortedOrphans: reports the transactions that this broker has aborted in a
// partition or a group, because their coordinator did not know them.
//
// That happens only after committed records were lost. Each one is logged and
// counted, and `cluster health` names the last one for a day. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_ABORTED_ORPHANS_H_
#define BARNABAS_BROKER_PARTITION_ABORTED_ORPHANS_H_

#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "proto/types/ids.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class AbortedOrphans {
 public:
  static constexpr absl::Duration kReportTime = absl::Hours(24);

  struct Orphan {
    // Such as "partition 3 of orders" or "group billing".
    std::string participant;
    ProducerId producer;
    // On the monotonic clock.
    absl::Duration aborted_at;
  };

  explicit AbortedOrphans(env::Registry* registry);

  void Add(Orphan orphan);
  std::optional<Orphan> Last() const;
  void AddFinding(absl::Duration now, internal::v1::BrokerFaults& faults) const;

 private:
  env::Counter* const count_;

  // No other lock is taken while this one is held.
  mutable absl::Mutex mutex_;
  std::optional<Orphan> last_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_ABORTED_ORPHANS_H_
