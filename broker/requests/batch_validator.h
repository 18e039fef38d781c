// BatchValidator: checks the records of the batches of a produce request, and
// encodes them again where that is necessary (storage/log/append_rules.h and
// batch_encoding.h).
//
// The thread that has read a request calls TryValidate, which does only little
// work. If that is not enough, it calls ValidateOnWorker, and begins no further
// request of the same stream or connection meanwhile. The batches of a client
// therefore keep their order. Requests take turns on the workers.
//
// Each batch ends with `checked` set, and perhaps with a `refusal`: an error of
// the two files above or of schema_rule.h, or OVERLOADED at a limit below. An
// unknown schema is refused only after the broker has caught up with the
// controller. If that fails, the error is OVERLOADED too, so that the client
// sends the batch again. Thread-safe.
#ifndef BARNABAS_BROKER_REQUESTS_BATCH_VALIDATOR_H_
#define BARNABAS_BROKER_REQUESTS_BATCH_VALIDATOR_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/requests/produce_intake.h"
#include "proto/types/units.h"
#include "storage/env/clock.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class BatchValidator {
 public:
  // What TryValidate decompresses for one request.
  static constexpr int64_t kAtOnceBytesMax = 2 * kMiB;
  // The size of all requests that wait for a worker.
  static constexpr int64_t kWaitingBytesMax = 256 * kMiB;
  // What encoding has added to all batches that are not yet written. Beyond it,
  // a batch keeps its codec if it would grow.
  static constexpr int64_t kGrowthBytesMax = 128 * kMiB;
  // The time on a worker after which a request begins no further batch: in one
  // turn, and in all turns together.
  static constexpr absl::Duration kTurn = absl::Milliseconds(10);
  static constexpr absl::Duration kWorkMax = absl::Seconds(10);

  using Done = absl::AnyInvocable<void(std::vector<RoutedBatch>)>;

  // Stop `workers` before this object is destroyed.
  BatchValidator(env::WorkerPool* workers, const env::Clock* clock)
      : workers_(workers), clock_(clock) {}

  struct SchemaSource {
    std::function<image::ClusterImage()> image;
    // See MetadataCatchUp::Run.
    std::function<void(std::function<void(const absl::Status&)>)> catch_up;
  };
  // Call it before the first batch for a topic with schema.validation.
  void UseSchemas(SchemaSource schemas) { schemas_ = std::move(schemas); }

  // Returns false if some batches are left for a worker.
  [[nodiscard]] bool TryValidate(std::vector<RoutedBatch>* batches) const;
  // `done` runs once, on any thread, unless the workers stop.
  void ValidateOnWorker(std::vector<RoutedBatch> batches, Done done);

 private:
  struct Job;

  void Enqueue(const std::shared_ptr<Job>& job);
  void RunTurn(const std::shared_ptr<Job>& job);
  // Refuses the batches that are still unchecked, and calls `done`.
  void Finish(Job& job);
  absl::Status Validate(log::LogConfig config, RoutedBatch* routed) const;
  // Returns false if the job continues after the broker has caught up.
  bool TryCheckSchemas(const std::shared_ptr<Job>& job,
                       const SchemaSubjects& subjects, RoutedBatch* routed);

  env::WorkerPool* const workers_;
  const env::Clock* const clock_;
  SchemaSource schemas_;

  std::atomic<int64_t> waiting_bytes_ = 0;
  // Shared with the batches, which may outlive this object.
  const std::shared_ptr<std::atomic<int64_t>> growth_bytes_ =
      std::make_shared<std::atomic<int64_t>>(0);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_BATCH_VALIDATOR_H_
