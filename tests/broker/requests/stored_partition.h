// StoredPartition: a partition that this broker leads, on simulated files and
// loops, for tests of its readers.
#ifndef BARNABAS_TESTS_BROKER_REQUESTS_STORED_PARTITION_H_
#define BARNABAS_TESTS_BROKER_REQUESTS_STORED_PARTITION_H_

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "broker/partition/partition.h"
#include "proto/types/units.h"
#include "storage/env/metrics.h"
#include "storage/log/partition_log.h"
#include "tests/support/batches.h"
#include "tests/support/fault_files.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {

class StoredPartition {
 public:
  StoredPartition()
      : scheduler_(7),
        loop_(&scheduler_),
        workers_(&scheduler_),
        metrics_(&registry_) {
    EXPECT_OK(files_.CreateDirectory("/log"));
    PartitionSettings settings;
    settings.log.message_bytes_max = 32 * kMiB;
    partition_ = std::make_shared<Partition>(
        Partition::Deps{.loop = &loop_,
                        .workers = &workers_,
                        .metrics = &metrics_,
                        .cache = &cache_},
        TopicPartition{Uuid::FromRandom(1, 2), PartitionIndex(0)}, "t",
        settings);
    Leadership leadership;
    leadership.leading = true;
    leadership.epoch = LeaderEpoch(3);
    leadership.in_sync = 1;
    partition_->Lead(leadership);
    partition_->Open(log::PartitionLog::Open({.files = &files_,
                                              .clock = scheduler_.clock(),
                                              .directory = "/log",
                                              .config = settings.log}));
    scheduler_.RunReady();
  }

  const std::shared_ptr<Partition>& partition() const { return partition_; }
  env::EventLoop* loop() { return &loop_; }
  const BatchCache& cache() const { return cache_; }

  // Appends one batch and waits until it can be read.
  void Store(std::string bytes) {
    auto kept = std::make_shared<std::string>(std::move(bytes));
    ProducedBatch batch;
    batch.sink = std::make_shared<StoredAnswers>();
    batch.header = support::HeaderOf(*kept);
    batch.slices = {*kept};
    batch.keeper = kept;
    batch.keeper_bytes = std::ssize(*kept);
    partition_->Produce(std::move(batch));
    scheduler_.RunReady();
  }

 private:
  class StoredAnswers : public ProduceSink {
   public:
    void Answer(uint64_t,
                const absl::StatusOr<ProduceReceipt>& receipt) override {
      EXPECT_OK(receipt);
    }
    void OnResponsesEnd() override {}
  };

  support::FaultFiles files_;
  support::SimScheduler scheduler_;
  support::SimEventLoop loop_;
  support::SimWorkerPool workers_;
  env::Registry registry_;
  ReplicationMetrics metrics_;
  BatchCache cache_{{.batch_bytes_min = 0}};
  std::shared_ptr<Partition> partition_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_TESTS_BROKER_REQUESTS_STORED_PARTITION_H_
