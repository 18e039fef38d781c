// LagReporter: the metrics of each group that this broker coordinates.
//
// It describes one group after the other, on the loop of the coordinator, and
// then publishes the results together. Groups that were deleted or moved to
// another broker thus disappear from the metrics. A topic has no lag while the
// leader of one of its partitions does not answer.
#ifndef BARNABAS_BROKER_ROUTING_LAG_REPORTER_H_
#define BARNABAS_BROKER_ROUTING_LAG_REPORTER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/routing/routing_context.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class LagReporter {
 public:
  // The pause between two passes. It is longer after a slow pass, so that the
  // metrics take at most a tenth of the time, but at most kPauseMax.
  static constexpr absl::Duration kPause = absl::Seconds(5);
  static constexpr absl::Duration kPauseMax = absl::Minutes(1);

  explicit LagReporter(const RoutingContext* context) : context_(context) {}

  // Both are thread-safe. The reporter runs until the loop stops.
  void Start();
  // Returns the results of the last pass in Prometheus' text format.
  std::string Render() const;

 private:
  void BeginPass();
  void Continue();
  void Add(const v1::DescribeGroupResponse& group);
  void AddFailure(const absl::Status& why);

  const RoutingContext* const context_;

  // The present pass, and the partitions and groups that it has still to ask.
  std::unique_ptr<env::Registry> results_;
  env::Gauge* failures_ = nullptr;
  absl::Duration begun_;
  std::vector<PartitionIndex> partitions_;
  std::vector<std::string> groups_;

  mutable absl::Mutex mutex_;
  std::string text_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_LAG_REPORTER_H_
