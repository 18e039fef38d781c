// FindCoordinator: the broker that coordinates each of some groups or
// transactional ids.
//
// The first such call in a cluster creates the internal topic, and waits for
// it.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/errors.h"
#include "broker/kafka/rights.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::broker {
namespace {

using FoundCoordinator = kafka::FindCoordinatorResponse::Coordinator;

constexpr int8_t kGroupKeyType = 0;
constexpr int8_t kTransactionKeyType = 1;
constexpr kafka::Version kSeveralKeysSince = 4;
constexpr absl::Duration kOffsetsTopicPatience = absl::Seconds(2);
constexpr absl::Duration kOffsetsTopicPause = absl::Milliseconds(10);

FoundCoordinator NoCoordinator(kafka::Error error,
                               std::optional<std::string> message) {
  return {.node_id = -1,
          .port = -1,
          .error_code = error,
          .error_message = std::move(message)};
}

std::optional<FoundCoordinator> RefusalOfKey(const KafkaCall& call,
                                             const InternalTopic& internal,
                                             const std::string& key) {
  const absl::Status allowed =
      Authorize(call, v1::OPERATION_DESCRIBE,
                &internal == &kGroupState ? access::Group(key)
                                          : access::TransactionalId(key));
  if (allowed.ok()) return std::nullopt;
  return NoCoordinator(
      KafkaErrorOf(allowed, call.api(), call.version(), /*by_id=*/false),
      KafkaMessageOf(allowed));
}

FoundCoordinator CoordinatorOf(const KafkaContext& context,
                               const image::ClusterImage& image,
                               const image::TopicState& topic,
                               const std::string& name) {
  const int32_t index = OffsetsPartitionOf(name).value();
  const image::BrokerState* broker =
      image.FindBroker(topic.partitions[index].leader);
  const image::BrokerEndpoint* endpoint =
      broker == nullptr ? nullptr : broker->FindEndpoint(context.listener);
  if (endpoint == nullptr) {
    return NoCoordinator(
        kafka::Error::kCoordinatorNotAvailable,
        absl::StrCat("partition ", index, " of ", topic.name,
                     " has no leader with the listener ", context.listener));
  }
  return {.node_id = broker->id.value(),
          .host = endpoint->host,
          .port = endpoint->port};
}

// `find` returns the answer for one key.
template <typename Find>
void ReplyWithCoordinators(KafkaCall& call,
                           const std::vector<std::string>& keys, Find find) {
  kafka::FindCoordinatorResponse response;
  for (const std::string& key : keys) {
    FoundCoordinator& found = response.coordinators.emplace_back(find(key));
    found.key = key;
    if (found.error_code != kafka::Error::kNone) call.Count(found.error_code);
  }
  if (call.version() < kSeveralKeysSince) {
    const FoundCoordinator& found = response.coordinators.front();
    response.error_code = found.error_code;
    response.error_message = found.error_message;
    response.node_id = found.node_id;
    response.host = found.host;
    response.port = found.port;
  }
  call.Reply(response);
}

void RefuseAllKeys(KafkaCall& call, const std::vector<std::string>& keys,
                   kafka::Error error,
                   const std::optional<std::string>& message) {
  ReplyWithCoordinators(call, keys, [&](const std::string&) {
    return NoCoordinator(error, message);
  });
}

// Returns false if the topic does not exist.
bool TryFindCoordinators(KafkaCall& call, const InternalTopic& internal,
                         const std::vector<std::string>& keys) {
  const image::ClusterImage image = call.context().table->image();
  const image::TopicState* topic = image.FindTopic(internal.name);
  std::vector<std::optional<FoundCoordinator>> refusals;
  for (const std::string& key : keys) {
    refusals.push_back(RefusalOfKey(call, internal, key));
    // Only a permitted key causes the creation of the topic.
    if (topic == nullptr && !refusals.back().has_value()) return false;
  }
  size_t next = 0;
  ReplyWithCoordinators(call, keys, [&](const std::string& name) {
    const auto& refusal = refusals[next++];
    return refusal.has_value()
               ? *refusal
               : CoordinatorOf(call.context(), image, *topic, name);
  });
  return true;
}

// Runs on the loop of the coordinator.
void AwaitInternalTopic(const KafkaCallPtr& call, const InternalTopic& internal,
                        std::vector<std::string> keys,
                        absl::Duration deadline) {
  const KafkaContext& context = call->context();
  const absl::Status created = context.coordinator->EnsureTopic(internal);
  if (TryFindCoordinators(*call, internal, keys)) return;
  // A stopping broker returns NOT_COORDINATOR.
  if (context.clock->Monotonic() >= deadline ||
      CodeOf(created) != ErrorCode::kCoordinatorNotAvailable) {
    return RefuseAllKeys(*call, keys, kafka::Error::kCoordinatorNotAvailable,
                         KafkaMessageOf(created));
  }
  context.coordinator_loop->After(
      kOffsetsTopicPause,
      [call, &internal, keys = std::move(keys), deadline]() mutable {
        AwaitInternalTopic(call, internal, std::move(keys), deadline);
      });
}

}  // namespace

void ServeFindCoordinator(const KafkaCallPtr& call,
                          kafka::FindCoordinatorRequest request) {
  std::vector<std::string> keys = std::move(request.coordinator_keys);
  if (call->version() < kSeveralKeysSince) keys = {std::move(request.key)};
  const bool transactions = request.key_type == kTransactionKeyType;
  const InternalTopic& internal =
      transactions ? kTransactionState : kGroupState;
  const absl::Status supported =
      CheckSupported(call->context().table->image(), internal);
  if (transactions && CodeOf(supported) == ErrorCode::kUnsupportedFeature) {
    // librdkafka would repeat the lookup after UNSUPPORTED_VERSION.
    return RefuseAllKeys(*call, keys,
                         kafka::Error::kTransactionalIdAuthorizationFailed,
                         KafkaMessageOf(supported));
  }
  if (request.key_type != kGroupKeyType && !transactions) {
    return RefuseAllKeys(*call, keys, kafka::Error::kInvalidRequest,
                         "the key is neither a group nor a transactional id");
  }
  if (TryFindCoordinators(*call, internal, keys)) return;
  const absl::Duration deadline =
      call->context().clock->Monotonic() + kOffsetsTopicPatience;
  // Each connection has at most one such call.
  call->context().coordinator_loop->PostAlways(
      [call, &internal, keys = std::move(keys), deadline]() mutable {
        AwaitInternalTopic(call, internal, std::move(keys), deadline);
      });
}

}  // namespace barnabas::broker
