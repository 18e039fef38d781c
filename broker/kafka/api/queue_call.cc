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
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr size_t kOpenQueueStepsMax = 32;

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
  call->loop().PostAlways([call, count, step = std::move(step),
                           finish = std::move(finish)] {
    const auto begin = [call, step](size_t index, const env::StepDone& done) {
      step(index, [call, done] {
        call->loop().PostAlways([done] { done(absl::OkStatus()); });
      });
    };
    // Each step stores its own error, so the status is always OK.
    env::RunSteps(count, kOpenQueueStepsMax, begin,
                  [finish](const absl::Status&) { finish(); });
  });
}

}  // namespace barnabas::broker
