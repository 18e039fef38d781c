// ListConfigResources: all topics and brokers, and the groups with settings of
// their own. Version 0 asks only for the subscriptions to client metrics.
#include <set>
#include <string>

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/setting_names.h"
#include "broker/kafka/rights.h"

namespace barnabas::broker {

void ServeListConfigResources(const KafkaCallPtr& call,
                              kafka::ListConfigResourcesRequest request) {
  if (RefusesCluster<kafka::ListConfigResourcesResponse>(
          *call, v1::OPERATION_DESCRIBE_CONFIGS))
    return;
  std::set<int8_t> types(request.resource_types.begin(),
                         request.resource_types.end());
  if (types.empty() && call->version() > 0) {
    types = {static_cast<int8_t>(ConfigResource::kTopic),
             static_cast<int8_t>(ConfigResource::kBroker),
             static_cast<int8_t>(ConfigResource::kGroup)};
  }
  const image::ClusterImage image = call->context().table->image();
  kafka::ListConfigResourcesResponse response;
  for (const int8_t type : types) {
    switch (static_cast<ConfigResource>(type)) {
      case ConfigResource::kTopic:
        image.ForEachTopic([&](const image::TopicState& topic) {
          if (MaySee(*call, access::Topic(topic.name)))
            response.config_resources.push_back({topic.name, type});
        });
        continue;
      case ConfigResource::kBroker:
        image.ForEachBroker([&](const image::BrokerState& broker) {
          response.config_resources.push_back({broker.id.ToString(), type});
        });
        continue;
      case ConfigResource::kGroup:
        image.ForEachConfiguredGroup([&](const std::string& name) {
          if (MaySee(*call, access::Group(name)))
            response.config_resources.push_back({name, type});
        });
        continue;
      case ConfigResource::kBrokerLogger:
      case ConfigResource::kClientMetrics:
        continue;
    }
    // Kafka gives this error for an unknown type.
    return call->Reply(kafka::ListConfigResourcesResponse{
        .error_code = call->Count(kafka::Error::kUnsupportedVersion)});
  }
  call->Reply(response);
}

}  // namespace barnabas::broker
