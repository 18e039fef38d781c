#include "broker/kafka/api/queue_call.h"

#include <memory>
#include <utility>

#include "broker/group/join_rules.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/rights.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

constexpr size_t kOpenQueueStepsMax = 32;

struct QueueSteps {
  KafkaCallPtr call;
  size_t count = 0;
  QueueStep step;
  std::function<void()> finish;
  size_t begun = 0;
  size_t ended = 0;
};

void ContinueQueueSteps(const std::shared_ptr<QueueSteps>& steps) {
  if (steps->ended == steps->count) return steps->finish();
  while (steps->begun < steps->count &&
         steps->begun - steps->ended < kOpenQueueStepsMax) {
    steps->step(steps->begun++, [steps] {
      steps->call->loop().PostAlways([steps] {
        ++steps->ended;
        ContinueQueueSteps(steps);
      });
    });
  }
}

}  // namespace

absl::Status CheckQueue(const KafkaCall& call, v1::Operation operation,
                        const std::string& name) {
  RETURN_IF_ERROR(Authorize(call, operation, access::Group(name)));
  RETURN_IF_ERROR(image::RequireLevel(call.context().table->image(),
                                      image::kQueuesLevel, "a share group"));
  absl::Status named = group::CheckQueueName(name);
  if (named.ok()) return named;
  // Clients do not expect the code of a limit.
  return MakeError(ErrorCode::kInvalidRequest, AsStd(named.message()),
                   HintOf(named));
}

absl::Duration QueueDeadlineOf(const KafkaCall& call) {
  return call.context().clock->Monotonic() + AdminTimeoutOf(0);
}

kafka::Error QueueErrorOf(const KafkaCall& call, const std::string& name,
                          const absl::Status& status) {
  return CodeOf(status) == ErrorCode::kInvalidRequest &&
                 !group::CheckQueueName(name).ok()
             ? call.Count(kafka::Error::kInvalidGroupId)
             : call.ErrorOf(status);
}

void RunQueueSteps(const KafkaCallPtr& call, size_t count, QueueStep step,
                   std::function<void()> finish) {
  call->loop().PostAlways(
      [steps = std::make_shared<QueueSteps>(
           QueueSteps{call, count, std::move(step), std::move(finish)})] {
        ContinueQueueSteps(steps);
      });
}

}  // namespace barnabas::broker
