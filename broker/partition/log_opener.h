// LogOpener: opens the logs of partitions on workers.
//
// If a log cannot be opened because of missing disk space or file descriptors
// or an I/O error, it tries again until it succeeds or the partition is closed.
// It reports a damaged log instead. Thread-safe; the callbacks run on any
// thread.
#ifndef BARNABAS_BROKER_PARTITION_LOG_OPENER_H_
#define BARNABAS_BROKER_PARTITION_LOG_OPENER_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/partition/partition.h"
#include "broker/partition/replica_repair.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class LogOpener {
 public:
  // The first and the longest delay before a log is opened again. The delay
  // doubles each time.
  static constexpr absl::Duration kDelayMin = absl::Milliseconds(500);
  static constexpr absl::Duration kDelayMax = absl::Seconds(8);

  struct Deps {
    log::LogDirectory* directory = nullptr;
    env::EventLoop* control = nullptr;
    env::WorkerPool* workers = nullptr;
    std::function<void(const TopicPartition&, const absl::Status&)> on_offline;
    // A later attempt has succeeded.
    std::function<void(const TopicPartition&)> on_online;
    std::function<void(const UnusableLog&)> on_unusable;
  };

  explicit LogOpener(Deps deps) : deps_(std::move(deps)) {}

  // `high_watermark` is the one from before the last stop, `failures` the
  // number of earlier attempts. `round` is kept until the partition has the
  // result. `workers` make this attempt; null means the usual ones.
  void Open(const std::shared_ptr<Partition>& partition, Offset high_watermark,
            const std::shared_ptr<void>& round, int failures,
            env::WorkerPool* workers = nullptr);
  void OnFailed(const std::shared_ptr<Partition>& partition,
                Offset high_watermark, const absl::Status& why, int failures);

 private:
  const Deps deps_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LOG_OPENER_H_
