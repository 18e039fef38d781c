// RetentionTimer: applies retention to all partitions of a broker every few
// seconds.
//
// Leaders delete what their settings no longer keep. Followers delete what
// their leader has deleted. Nothing is deleted by age while the broker's clock
// is in doubt. A failure is logged, and the next pass tries again.
//
// The timer runs on the control loop, and the work for a partition on the loop
// of that partition. The object must outlive these loops' tasks.
#ifndef BARNABAS_BROKER_PARTITION_RETENTION_TIMER_H_
#define BARNABAS_BROKER_PARTITION_RETENTION_TIMER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "broker/partition/clock_watch.h"
#include "broker/partition/partition.h"
#include "proto/types/topic_partition.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class RetentionTimer {
 public:
  struct Deps {
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    // May be null. Records are then always deleted by age.
    ClockWatch* clock = nullptr;
    std::function<std::vector<std::shared_ptr<Partition>>()> partitions;
    // Called on the partition's loop if its log has failed.
    std::function<void(const TopicPartition&, const absl::Status&)> on_failed;
    // Called on the control loop when a pass has been posted.
    std::function<void()> on_pass;
  };

  explicit RetentionTimer(Deps deps) : deps_(std::move(deps)) {}

  // Schedules the first pass. Passes continue until the control loop stops.
  void Start();

 private:
  // `now_ms` is empty if nothing may be deleted by age.
  void Retain(Partition* partition, std::optional<int64_t> now_ms);

  const Deps deps_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_RETENTION_TIMER_H_
