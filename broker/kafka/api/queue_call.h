// What the handlers of share groups use to call QueueRouter.
#ifndef BARNABAS_BROKER_KAFKA_API_QUEUE_CALL_H_
#define BARNABAS_BROKER_KAFKA_API_QUEUE_CALL_H_

#include <cstddef>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/access.pb.h"
#include "broker/kafka/call.h"
#include "broker/kafka/errors.h"

namespace barnabas::broker {

// Checks the caller's right on a queue, the level of the metadata, and that a
// queue may have this name. Thread-safe.
absl::Status CheckQueue(const KafkaCall& call, v1::Operation operation,
                        const std::string& name);

// The monotonic time at which an admin request that begins now fails.
absl::Duration QueueDeadlineOf(const KafkaCall& call);

// The code for an admin request on the queue `name` that has failed.
kafka::Error QueueErrorOf(const KafkaCall& call, const std::string& name,
                          const absl::Status& status);

// Sends a response that has only an error.
template <typename Response>
void ReplyWithError(KafkaCall& call, kafka::Error error,
                    const absl::Status& status) {
  call.Reply(
      Response{.error_code = error, .error_message = KafkaMessageOf(status)});
}

// Runs `step` for the numbers below `count`, a few at a time, and then
// `finish`. Both run on the loop of the connection. Each step calls `done`
// once, on any thread.
using QueueStep = std::function<void(size_t, std::function<void()> done)>;
void RunQueueSteps(const KafkaCallPtr& call, size_t count, QueueStep step,
                   std::function<void()> finish);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_QUEUE_CALL_H_
