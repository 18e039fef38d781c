// KafkaPlane: the Kafka listeners of a broker, with their network loops.
//
// BrokerProcess creates it only if the node file names such a listener.
// Handlers leave calls with the other parts of the broker, so it is destroyed
// after them.
#ifndef BARNABAS_BROKER_KAFKA_PLANE_H_
#define BARNABAS_BROKER_KAFKA_PLANE_H_

#include <atomic>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/kafka/buffer_budget.h"
#include "broker/kafka/listener.h"
#include "storage/env/histogram.h"
#include "storage/env/loop_watch.h"
#include "storage/env/net/poller.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::broker {

class KafkaPlane {
 public:
  // Starts `loops` threads. `lag` records how long their tasks waited.
  static absl::StatusOr<std::unique_ptr<KafkaPlane>> Start(
      const env::Clock* clock, size_t loops, env::Histogram* lag);

  // Adds a listener, and returns its port. It adds what this object owns to
  // `options`. Call it before all other methods.
  absl::StatusOr<int32_t> Bind(KafkaListener::Options options);
  void AddLoopsTo(env::LoopWatch* watch);

  // See KafkaListener. Stop closes the connections and stops the loops.
  absl::Status Open();
  void Drain();
  void Stop(absl::Duration patience);

 private:
  KafkaPlane();

  BufferBudget budget_;
  const std::shared_ptr<std::atomic<uint64_t>> connections_ =
      std::make_shared<std::atomic<uint64_t>>(0);
  std::vector<std::unique_ptr<env::Poller>> pollers_;
  std::vector<std::unique_ptr<env::ThreadEventLoop>> loops_;
  std::vector<std::unique_ptr<KafkaListener>> listeners_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_PLANE_H_
