// The table of Kafka's APIs that a broker serves. ApiVersions is computed from
// it.
#ifndef BARNABAS_BROKER_KAFKA_API_APIS_H_
#define BARNABAS_BROKER_KAFKA_API_APIS_H_

#include <vector>

#include "broker/kafka/served_api.h"

namespace barnabas::broker {

// Ordered by key.
const std::vector<ServedApi>& KafkaApis();

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_APIS_H_
