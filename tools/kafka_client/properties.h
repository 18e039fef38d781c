// The syntax of the files with which users configure Kafka's clients.
//
// The functions are pure. Their errors are INVALID_SETTING, and quote nothing
// from the text, because any part of a malformed file can be a password.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_PROPERTIES_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_PROPERTIES_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace barnabas::kafka_client {

using Properties = std::map<std::string, std::string>;

// Follows java.util.Properties.load. Like Kafka, it also trims the values.
absl::StatusOr<Properties> ParseJavaProperties(std::string_view text);
// Reads lines of the form key=value, in which a backslash has no meaning.
Properties ParseLibrdkafkaProperties(std::string_view text);

struct LoginModule {
  std::string class_name;
  Properties options;
};

// Parses the value of sasl.jaas.config.
absl::StatusOr<LoginModule> ParseJaas(std::string_view text);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_PROPERTIES_H_
