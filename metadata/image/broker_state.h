// BrokerState: a registered broker in the metadata.
//
// `epoch` is the metadata offset of the registration, and `registered_ms` its
// wall-clock time.
#ifndef BARNABAS_METADATA_IMAGE_BROKER_STATE_H_
#define BARNABAS_METADATA_IMAGE_BROKER_STATE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "proto/types/ids.h"
#include "proto/types/uuid.h"

namespace barnabas::image {

inline constexpr char kKafkaListener[] = "kafka";
inline constexpr char kKafkaExternalListener[] = "kafka_external";

struct BrokerEndpoint {
  // The key in `listeners` of the node file, such as "client".
  std::string listener;
  std::string host;
  int32_t port = 0;

  bool operator==(const BrokerEndpoint&) const = default;
};

// The levels of a feature that a node supports.
struct FeatureRange {
  std::string name;
  int32_t min = 1;
  int32_t max = 1;

  bool operator==(const FeatureRange&) const = default;
};

struct BrokerState {
  BrokerId id;
  BrokerEpoch epoch;
  Uuid incarnation;
  Uuid directory;
  std::string rack;
  std::vector<BrokerEndpoint> endpoints;
  std::string version;
  int64_t registered_ms = 0;
  bool fenced = true;
  bool stopping = false;
  // The broker gets no new replicas, and leads only partitions that no other
  // replica may lead.
  bool draining = false;
  // Only level 1 for features that are not listed.
  std::vector<FeatureRange> features;
  // It drains, its replicas move away, and it is removed after it has stopped.
  bool leaving = false;

  bool operator==(const BrokerState&) const = default;

  // Whether the broker may lead partitions.
  bool IsEligible() const { return !fenced && !stopping; }
  // Whether the broker may get new replicas and is preferred as a leader.
  bool AcceptsNewReplicas() const { return IsEligible() && !draining; }
  // nullptr if the broker has no such listener.
  const BrokerEndpoint* FindEndpoint(std::string_view listener) const {
    for (const BrokerEndpoint& endpoint : endpoints) {
      if (endpoint.listener == listener) return &endpoint;
    }
    return nullptr;
  }
};

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_BROKER_STATE_H_
