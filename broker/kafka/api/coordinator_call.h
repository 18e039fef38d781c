// Passes the parts of a Kafka request to the coordinator on this broker.
//
// Call the functions on the loop of the connection. Their callbacks run one at
// a time, on the loop of the coordinator unless that is overloaded.
#ifndef BARNABAS_BROKER_KAFKA_API_COORDINATOR_CALL_H_
#define BARNABAS_BROKER_KAFKA_API_COORDINATOR_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "broker/group/kafka_request.h"
#include "broker/kafka/call.h"
#include "broker/kafka/errors.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::broker {

// READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS (KIP-430). There
// are no access rules.
inline constexpr int32_t kAllGroupOperations =
    1 << 3 | 1 << 6 | 1 << 8 | 1 << 10 | 1 << 11;

struct CoordinatorParts {
  struct Part {
    // The partition of __consumer_offsets.
    PartitionIndex index;
    group::KafkaRequest::Body body;
  };

  size_t parts = 0;
  // Both get the number of a part.
  absl::AnyInvocable<Part(size_t)> make = nullptr;
  absl::AnyInvocable<void(size_t, absl::StatusOr<group::KafkaResponse>)> take =
      nullptr;
  // Runs after the last `take`. May be null.
  absl::AnyInvocable<void()> finish = nullptr;
};

// A limited number of parts waits for the coordinator at a time.
void CallCoordinator(const KafkaCallPtr& call, CoordinatorParts parts);

template <typename Body>
CoordinatorParts::Part PartFor(Body body) {
  const PartitionIndex index = OffsetsPartitionOf(body.group_id);
  return {index, std::move(body)};
}

// Returns the response, or an empty one with the error in `error_code`.
template <typename Response>
Response ResponseOrError(const KafkaCall& call,
                         absl::StatusOr<group::KafkaResponse> result) {
  Response response;
  if (result.ok()) {
    response = std::get<Response>(*std::move(result));
    if (response.error_code != kafka::Error::kNone)
      call.Count(response.error_code);
    return response;
  }
  response.error_code = call.ErrorOf(result.status());
  if constexpr (requires { response.error_message; })
    response.error_message = KafkaMessageOf(result.status());
  return response;
}

// For a request with one part. `done` gets what ResponseOrError returns.
template <typename Response, typename Body, typename Done>
void CallCoordinator(const KafkaCallPtr& call, Body body, Done done) {
  CallCoordinator(
      call,
      {.parts = 1,
       .make = [body = std::move(body)](
                   size_t) mutable { return PartFor(std::move(body)); },
       .take =
           [call, done = std::move(done)](
               size_t, absl::StatusOr<group::KafkaResponse> result) mutable {
             done(ResponseOrError<Response>(*call, std::move(result)));
           }});
}

// For a request whose response needs no conversion.
template <typename Response, typename Body>
void ReplyFromCoordinator(const KafkaCallPtr& call, Body body) {
  CallCoordinator<Response>(
      call, std::move(body),
      [call](const Response& response) { call->Reply(response); });
}

// Keeps the first of equal names. A short request could otherwise ask for a
// large group many times.
std::vector<std::string> DistinctGroups(std::vector<std::string> names);

// For a request that names several groups. It sends a `Body` for each distinct
// one, and passes their results to `done`, in the order of the request.
template <typename Body, typename Result, typename Done>
void CallForEachGroup(const KafkaCallPtr& call, std::vector<std::string> names,
                      Done done) {
  const auto results = std::make_shared<std::vector<Result>>();
  for (std::string& name : DistinctGroups(std::move(names)))
    results->emplace_back().group_id = std::move(name);
  CallCoordinator(
      call,
      {.parts = results->size(),
       .make = [results](
                   size_t i) { return PartFor(Body{(*results)[i].group_id}); },
       .take =
           [call, results](size_t i,
                           absl::StatusOr<group::KafkaResponse> result) {
             std::string name = std::move((*results)[i].group_id);
             (*results)[i] = ResponseOrError<Result>(*call, std::move(result));
             (*results)[i].group_id = std::move(name);
           },
       .finish = [results,
                  done = std::move(done)] { done(std::move(*results)); }});
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_COORDINATOR_CALL_H_
