// LogDriver: runs the operations of a workload on one log and updates the
// model.
//
// A given random generator selects details, such as the number of records, the
// codec, and how much to truncate. Errors are those of the log; the model is
// then still valid. A log that failed must be opened again.
#ifndef BARNABAS_TESTS_STORAGE_CRASH_LOG_DRIVER_H_
#define BARNABAS_TESTS_STORAGE_CRASH_LOG_DRIVER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/types/ids.h"
#include "storage/log/partition_log.h"
#include "storage/record/batch_builder.h"
#include "tests/storage/crash/log_model.h"

namespace barnabas::crash {

class LogDriver {
 public:
  LogDriver(LogModel* model, std::mt19937_64* random)
      : model_(model), random_(random) {}

  // Continues with an opened log. Batches of producers that a crash or
  // truncation removed are sent again with a new epoch.
  void Attach(std::unique_ptr<log::PartitionLog> log);
  log::PartitionLog* log() const { return log_.get(); }
  void Drop();

  absl::Status Append();
  // Appends a batch of up to some kilobytes with any codec.
  absl::Status AppendLarge();
  // Appends a batch of a transaction, or a marker.
  absl::Status AppendInTransaction();
  absl::Status EndTransaction();
  void StartFlush();
  absl::Status RunFlush();
  void StartCheckpoint();
  absl::Status RunCheckpoint();
  absl::Status Truncate(int64_t records_max);
  absl::Status MoveStart();
  absl::Status BeginBeyondEnd();
  absl::Status Retain();
  absl::Status Close();
  void NextEpoch() { ++epoch_; }

 private:
  int64_t Draw(int64_t below);
  record::BatchProducer DrawProducer();
  ProducerId DrawTransactionalId();
  record::BatchProducer NextBatchOf(ProducerId id);
  absl::Status AppendFrom(const record::BatchProducer& producer);
  absl::Status Store(std::string sent, std::vector<int64_t> times_ms,
                     const record::BatchProducer& producer);
  // `job` may be null.
  absl::Status RunJob(std::unique_ptr<log::FlushJob> job);
  absl::Status MoveStartTo(Offset start);
  // Records the result in the model.
  absl::Status Told(const absl::Status& status);

  LogModel* const model_;
  std::mt19937_64* const random_;

  std::unique_ptr<log::PartitionLog> log_;
  std::unique_ptr<log::FlushJob> job_;
  std::unique_ptr<log::FlushJob> checkpoint_;
  int32_t epoch_ = 0;
  int32_t markers_ = 0;
  std::map<ProducerId, int32_t> sequences_;
  std::map<ProducerId, int16_t> producer_epochs_;
};

}  // namespace barnabas::crash

#endif  // BARNABAS_TESTS_STORAGE_CRASH_LOG_DRIVER_H_
