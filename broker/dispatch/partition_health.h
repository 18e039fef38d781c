// PartitionHealth: tells `cluster health` when a LedPartition has stopped, or
// has lost unfinished records.
//
// The progress remembers a removal until the active controller has stored its
// report, so a later leader repeats a report that was lost (Q10).
//
// It runs on the loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_PARTITION_HEALTH_H_
#define BARNABAS_BROKER_DISPATCH_PARTITION_HEALTH_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/types/offsets.h"

namespace barnabas::broker {

class LedPartition;

class PartitionHealth {
 public:
  // A partition counts as stopped after this time at its limit.
  static constexpr absl::Duration kStopTime = absl::Seconds(10);

  explicit PartitionHealth(LedPartition* owner) : owner_(owner) {}

  // Call it about once a second, after Refresh.
  void Tick();
  // Call it when the progress has changed because the log has lost records.
  void ReportRemoval();
  // The coordinator has a progress that shows work, or none. It reports the
  // deletion of the topic only in the first case.
  void OnStored(bool shows_work) { is_work_stored_ = shows_work; }
  void OnEnded(const absl::Status& why);

  bool stopped() const { return stopped_; }

 private:
  void CheckStop();
  void SetStopped(const absl::Status& why);

  LedPartition* const owner_;

  // Since when the partition is at its limit, and its end at that time.
  std::optional<absl::Duration> limited_since_;
  Offset limited_end_{0};
  bool stopped_ = false;
  // The total of removed records that this leader has last reported.
  std::optional<int64_t> reported_;
  bool is_work_stored_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_PARTITION_HEALTH_H_
