// Converts our errors to those of Kafka's protocol.
//
// Kafka's clients accept only some codes in each response, so the code depends
// on the API and its version. Handlers call KafkaCall::ErrorOf.
#ifndef BARNABAS_BROKER_KAFKA_ERRORS_H_
#define BARNABAS_BROKER_KAFKA_ERRORS_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "proto/types/error_code.h"

namespace barnabas::broker {

// `by_id` says that the request has named the topic by its id.
kafka::Error KafkaErrorOf(ErrorCode code, const kafka::Api& api,
                          kafka::Version version, bool by_id);
// The same, but a refusal gets the code of its type of resource.
kafka::Error KafkaErrorOf(const absl::Status& status, const kafka::Api& api,
                          kafka::Version version, bool by_id);

// Returns message and hint as one text that fits every version, or null for OK.
std::optional<std::string> KafkaMessageOf(const absl::Status& status);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_ERRORS_H_
