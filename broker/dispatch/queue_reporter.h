// QueueReporter: the metrics of each queue that this broker coordinates.
//
// It describes one queue after the other, and then publishes the results
// together. A topic has no series while one of its partitions does not answer.
//
// The descriptions also make leaders load their partitions. Leases therefore
// expire and dead letters are written while a queue has no workers.
#ifndef BARNABAS_BROKER_DISPATCH_QUEUE_REPORTER_H_
#define BARNABAS_BROKER_DISPATCH_QUEUE_REPORTER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "broker/dispatch/queue_router.h"
#include "storage/env/metrics.h"

namespace barnabas::broker {

class QueueReporter {
 public:
  // The pause between two passes grows after a slow pass, up to kPauseMax.
  static constexpr absl::Duration kPause = absl::Seconds(5);
  static constexpr absl::Duration kPauseMax = absl::Minutes(1);

  // Both must outlive the reporter.
  QueueReporter(QueueRouter* router, const DispatchContext* context)
      : router_(router), context_(context) {}

  // Both are thread-safe. The reporter runs until the loops stop.
  void Start();
  // Returns the results of the last pass in Prometheus' text format.
  std::string Render() const;

 private:
  env::EventLoop* loop() const { return context_->broker().reading->At(0); }
  void BeginPass();
  void Continue();
  void Add(const v1::DescribeQueueResponse& described);
  void AddFailure(const absl::Status& why);

  QueueRouter* const router_;
  const DispatchContext* const context_;

  // The present pass, and the partitions and queues that it has still to ask.
  std::unique_ptr<env::Registry> results_;
  env::Gauge* failures_ = nullptr;
  absl::Duration begun_;
  std::vector<TopicPartition> coordinators_;
  std::vector<std::string> queues_;

  mutable absl::Mutex mutex_;
  std::string text_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_QUEUE_REPORTER_H_
