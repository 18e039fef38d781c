// Turns Kafka's error codes and texts into statuses. The functions are pure.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_ERRORS_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_ERRORS_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/kafka/error_code.h"

namespace barnabas::kafka_client {

// Returns OK for kNone. `subject` names what was requested, and `detail` is the
// broker's message. The codes are those that tools/mirror/source.h promises.
absl::Status StatusOf(kafka::Error error, std::string_view subject,
                      const std::optional<std::string>& detail = {});

// Returns PROTOCOL_ERROR. `what` continues "the source's response".
absl::Status WrongResponse(const std::string& what);

// Shortens a broker's text, and makes it UTF-8 without control characters.
std::string Printable(std::string_view text);
std::string WithoutSecret(const std::string& text, const std::string& secret);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_ERRORS_H_
