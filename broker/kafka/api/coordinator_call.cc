#include "broker/kafka/api/coordinator_call.h"

#include <algorithm>
#include <set>
#include <type_traits>
#include <variant>

#include "broker/kafka/rights.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr size_t kOpenPartsMax = 500;

template <typename Body>
absl::Status AuthorizePart(const KafkaCall& call, const Body& body) {
  constexpr bool kDescribes = std::is_same_v<Body, group::KafkaOffsetLookup> ||
                              std::is_same_v<Body, group::ClassicGroupLookup> ||
                              std::is_same_v<Body, group::ConsumerGroupLookup>;
  constexpr bool kDeletes = std::is_same_v<Body, group::KafkaGroupDeletion> ||
                            std::is_same_v<Body, kafka::OffsetDeleteRequest>;
  RETURN_IF_ERROR(Authorize(call,
                            kDescribes ? v1::OPERATION_DESCRIBE
                            : kDeletes ? v1::OPERATION_DELETE
                                       : v1::OPERATION_READ,
                            access::Group(body.group_id)));
  if constexpr (std::is_same_v<Body, kafka::ConsumerGroupHeartbeatRequest>) {
    if (!body.subscribed_topic_names.has_value()) return absl::OkStatus();
    for (const std::string& topic : *body.subscribed_topic_names)
      RETURN_IF_ERROR(
          Authorize(call, v1::OPERATION_DESCRIBE, access::Topic(topic)));
  }
  return absl::OkStatus();
}

// Its handler filters the list.
absl::Status AuthorizePart(const KafkaCall&, const group::KafkaListing&) {
  return absl::OkStatus();
}

struct OpenCoordinatorCall {
  KafkaCallPtr call;
  CoordinatorParts parts;
  size_t sent = 0;
  size_t answered = 0;
};

// Runs on the loop of the coordinator.
void SendNextParts(const std::shared_ptr<OpenCoordinatorCall>& open) {
  const KafkaCall& call = *open->call;
  const size_t begin = open->sent;
  const size_t end = std::min(open->parts.parts, begin + kOpenPartsMax);
  open->sent = end;
  for (size_t i = begin; i < end; ++i) {
    CoordinatorParts::Part part = open->parts.make(i);
    const auto take = [open, i](absl::StatusOr<group::KafkaResponse> result) {
      open->parts.take(i, std::move(result));
      if (++open->answered < open->sent) return;
      if (open->sent < open->parts.parts) {
        open->call->context().coordinator_loop->PostAlways(
            [open] { SendNextParts(open); });
      } else if (open->parts.finish != nullptr) {
        open->parts.finish();
      }
    };
    const absl::Status allowed = std::visit(
        [&](const auto& body) { return AuthorizePart(call, body); }, part.body);
    if (!allowed.ok()) {
      take(allowed);
      continue;
    }
    call.context().coordinator->Call(
        part.index,
        std::make_shared<const group::KafkaRequest>(group::KafkaRequest{
            call.version(), call.client_id(), call.caller().host,
            std::move(part.body), call.caller()}),
        take);
  }
}

}  // namespace

void CallCoordinator(const KafkaCallPtr& call, CoordinatorParts parts) {
  const auto open = std::make_shared<OpenCoordinatorCall>(
      OpenCoordinatorCall{call, std::move(parts)});
  if (open->parts.parts > 0 &&
      call->context().coordinator_loop->Post([open] { SendNextParts(open); }))
    return;
  const absl::Status refused =
      MakeError(ErrorCode::kOverloaded,
                "the coordinator is overloaded or stopping", "try again later");
  for (size_t i = 0; i < open->parts.parts; ++i) open->parts.take(i, refused);
  if (open->parts.finish != nullptr) open->parts.finish();
}

std::vector<std::string> DistinctGroups(std::vector<std::string> names) {
  std::set<std::string> seen;
  std::erase_if(names, [&](const std::string& name) {
    return !seen.insert(name).second;
  });
  return names;
}

}  // namespace barnabas::broker
