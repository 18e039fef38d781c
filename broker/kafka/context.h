// KafkaContext: what the handlers of Kafka's requests use.
//
// KafkaPlane fills it once for each listener. Everything is set, and outlives
// the listener. The functions keep gRPC out of this folder.
#ifndef BARNABAS_BROKER_KAFKA_CONTEXT_H_
#define BARNABAS_BROKER_KAFKA_CONTEXT_H_

#include <google/protobuf/message.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/coordinator/coordinator.h"
#include "broker/kafka/awaited_batches.h"
#include "broker/requests/broker_context.h"
#include "metadata/access/caller.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class QueueDispatcher;
class QueueRouter;

struct KafkaContext : BrokerContext {
  // AdminForwarder::Read or Write.
  using Forward = std::function<void(
      const access::Caller&, const google::protobuf::Message& request,
      google::protobuf::Message* response, absl::Duration timeout,
      std::function<void(const absl::Status&)> done)>;

  std::string cluster_id = {};
  Forward read_at_controller = nullptr;
  Forward write_at_controller = nullptr;
  // ProducerIdBlock::Next.
  std::function<void(absl::AnyInvocable<void(absl::StatusOr<ProducerId>)>)>
      next_producer_id = nullptr;
  // Use the coordinator only on its loop.
  Coordinator* coordinator = nullptr;
  env::EventLoop* coordinator_loop = nullptr;
  QueueRouter* queues = nullptr;
  QueueDispatcher* dispatcher = nullptr;
  // The number of the newest connection. All listeners share it.
  std::shared_ptr<std::atomic<uint64_t>> connections =
      std::make_shared<std::atomic<uint64_t>>(0);
  std::shared_ptr<AwaitedBatches> awaited = std::make_shared<AwaitedBatches>();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_CONTEXT_H_
