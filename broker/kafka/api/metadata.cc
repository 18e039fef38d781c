// Metadata and DescribeCluster: describe brokers and topics from the applied
// image. Metadata also creates topics on their first use.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "barnabas/v1/topic_admin.pb.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/errors.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "metadata/config/effective.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::broker {
namespace {

// How long a response waits for new topics.
constexpr absl::Duration kCreationPatience = absl::Seconds(2);
// Everybody may do everything. The bits are Kafka's numbers of the operations
// that exist on the cluster (5, 7 to 12).
constexpr int32_t kAllClusterOperations = 0b1'1111'1010'0000;
constexpr int8_t kBrokerEndpoints = 1;
constexpr int8_t kControllerEndpoints = 2;

// The errors of the topics that could not be created, by name.
using CreationErrors = std::map<std::string, kafka::Error>;

// Clients send admin requests to the controller, and every broker forwards
// them.
int32_t ControllerIdOf(const KafkaCall& call,
                       const image::ClusterImage& image) {
  const BrokerId self = call.context().self;
  if (LiveEndpointOf(call, image.FindBroker(self)) != nullptr)
    return self.value();
  int32_t id = -1;
  image.ForEachBroker([&](const image::BrokerState& broker) {
    if (LiveEndpointOf(call, &broker) != nullptr) id = broker.id.value();
  });
  return id;
}

kafka::MetadataResponse::Topic MetadataOf(const KafkaCall& call,
                                          const std::set<BrokerId>& listed,
                                          const image::TopicState& topic) {
  kafka::MetadataResponse::Topic result{.name = topic.name,
                                        .topic_id = topic.id,
                                        .is_internal = topic.IsInternal()};
  result.partitions.reserve(topic.partitions.size());
  for (const image::PartitionState& state : topic.partitions) {
    const bool led = listed.contains(state.leader);
    kafka::MetadataResponse::Partition partition{
        .error_code = led ? kafka::Error::kNone
                          : call.Count(kafka::Error::kLeaderNotAvailable),
        .partition_index = static_cast<int32_t>(result.partitions.size()),
        .leader_id = led ? state.leader.value() : -1,
        .leader_epoch = state.leader_epoch.value()};
    for (const BrokerId replica : state.replicas) {
      partition.replica_nodes.push_back(replica.value());
      if (!listed.contains(replica))
        partition.offline_replicas.push_back(replica.value());
    }
    for (const BrokerId replica : state.isr)
      partition.isr_nodes.push_back(replica.value());
    result.partitions.push_back(std::move(partition));
  }
  return result;
}

kafka::Error WhyMissing(const std::string& name, const CreationErrors& errors) {
  if (!view::CheckTopicSyntax(name).ok())
    return kafka::Error::kInvalidTopicException;
  const auto found = errors.find(name);
  return found == errors.end() ? kafka::Error::kUnknownTopicOrPartition
                               : found->second;
}

void ReplyWithMetadata(KafkaCall& call, const kafka::MetadataRequest& request,
                       const CreationErrors& errors) {
  const image::ClusterImage image = call.context().table->image();
  kafka::MetadataResponse response{
      .cluster_id = call.context().cluster_id,
      .controller_id = ControllerIdOf(call, image)};
  std::set<BrokerId> listed;
  image.ForEachBroker([&](const image::BrokerState& broker) {
    const image::BrokerEndpoint* const address = LiveEndpointOf(call, &broker);
    if (address == nullptr) return;
    listed.insert(broker.id);
    response.brokers.push_back(
        {broker.id.value(), address->host, address->port, RackOf(broker)});
  });
  // All brokers are fenced while a cluster stops. After an empty list,
  // librdkafka forgets every address and may never connect again.
  if (listed.empty()) {
    image.ForEachBroker([&](const image::BrokerState& broker) {
      if (const auto* address = broker.FindEndpoint(call.context().listener))
        response.brokers.push_back(
            {broker.id.value(), address->host, address->port, RackOf(broker)});
    });
  }
  std::set<TopicId> described;
  const auto describe = [&](const image::TopicState& topic) {
    if (!described.insert(topic.id).second) return;
    response.topics.push_back(MetadataOf(call, listed, topic));
    if (request.include_topic_authorized_operations)
      response.topics.back().topic_authorized_operations =
          OperationsOn(call, access::Topic(topic.name), kAllTopicOperations);
  };
  if (!request.topics.has_value()) {
    image.ForEachTopic([&](const image::TopicState& topic) {
      if (MaySee(call, access::Topic(topic.name))) describe(topic);
    });
  } else {
    std::set<std::pair<std::string_view, TopicId>> missing;
    for (const auto& [id, name] : *request.topics) {
      const bool by_id = !id.IsNil() || !name.has_value();
      const image::TopicState* const topic =
          by_id ? image.FindTopic(id) : image.FindTopic(*name);
      const absl::Status allowed =
          by_id && topic == nullptr
              ? absl::OkStatus()
              : Authorize(call, v1::OPERATION_DESCRIBE,
                          access::Topic(by_id ? topic->name : *name));
      if (!allowed.ok()) {
        if (missing.emplace(by_id ? std::string_view() : *name, id).second)
          response.topics.push_back(
              {call.ErrorOf(allowed), by_id ? std::nullopt : name, id});
      } else if (topic != nullptr) {
        describe(*topic);
      } else if (by_id) {
        if (missing.emplace("", id).second)
          response.topics.push_back(
              {call.Count(kafka::Error::kUnknownTopicId), std::nullopt, id});
      } else if (missing.emplace(*name, id).second) {
        response.topics.push_back(
            {.error_code = call.Count(WhyMissing(*name, errors)),
             .name = name,
             .is_internal = IsInternalTopic(*name)});
      }
    }
  }
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations =
        OperationsOn(call, access::Cluster(), kAllClusterOperations);
  call.Reply(response);
}

// Returns the request that creates the missing topics. If there are too many,
// the client's next request creates further ones.
v1::CreateTopicsRequest PlanCreation(const KafkaCall& call,
                                     const image::ClusterImage& image,
                                     const kafka::MetadataRequest& request) {
  v1::CreateTopicsRequest creation;
  if (!request.allow_auto_topic_creation || !request.topics.has_value())
    return creation;
  std::set<std::string_view> names;
  for (const auto& [id, name] : *request.topics) {
    if (id.IsNil() && name.has_value() && image.FindTopic(*name) == nullptr &&
        !IsInternalTopic(*name) && names.size() < kItemsPerCallMax &&
        view::CheckTopicSyntax(*name).ok() &&
        MaySee(call, access::Topic(*name)))
      names.insert(*name);
  }
  if (names.empty() ||
      config::ClusterConfigOf(image).auto_create_topics_enable() != "true")
    return creation;
  for (const std::string_view name : names)
    creation.add_topics()->set_name(std::string(name));
  creation.set_kafka_rules(true);
  return creation;
}

kafka::Error ErrorOfCreation(const KafkaCall& call,
                             const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  // The topic exists or may exist soon, so the client asks again.
  if (status.ok() || code == ErrorCode::kTopicAlreadyExists ||
      IsRetriable(code))
    return kafka::Error::kLeaderNotAvailable;
  call.Log(status);
  return KafkaErrorOf(code, call.api(), call.version(), /*by_id=*/false);
}

}  // namespace

void ServeMetadata(const KafkaCallPtr& call, kafka::MetadataRequest request) {
  // Version 0 has no null.
  if (call->version() == 0 && request.topics->empty()) request.topics.reset();
  if (call->version() < 12 && request.topics.has_value() &&
      std::any_of(request.topics->begin(), request.topics->end(),
                  [](const auto& topic) {
                    return !topic.name.has_value() || !topic.topic_id.IsNil();
                  })) {
    kafka::MetadataResponse response;
    for (const auto& [id, name] : *request.topics)
      response.topics.push_back(
          {call->Count(kafka::Error::kInvalidRequest), name.value_or(""), id});
    return call->Reply(response);
  }
  v1::CreateTopicsRequest planned =
      PlanCreation(*call, call->context().table->image(), request);
  if (planned.topics().empty()) return ReplyWithMetadata(*call, request, {});
  struct Creation {
    kafka::MetadataRequest metadata;
    v1::CreateTopicsRequest request;
    v1::CreateTopicsResponse response = {};
  };
  const auto creation = std::make_shared<Creation>(
      Creation{std::move(request), std::move(planned)});
  const auto reply = [call, creation](const absl::Status& status) {
    CreationErrors errors;
    const kafka::Error of_all = ErrorOfCreation(*call, status);
    for (const v1::CreateTopic& topic : creation->request.topics())
      errors[topic.name()] = of_all;
    for (const v1::TopicResult& result : creation->response.results()) {
      if (result.has_error())
        errors[result.name()] =
            ErrorOfCreation(*call, FromProto(result.error()));
    }
    ReplyWithMetadata(*call, creation->metadata, errors);
  };
  call->context().write_at_controller(
      call->caller(), creation->request, &creation->response, kCreationPatience,
      [call, reply](const absl::Status& status) {
        call->loop().PostAlways([reply, status] { reply(status); });
      });
}

void ServeDescribeCluster(const KafkaCallPtr& call,
                          kafka::DescribeClusterRequest request) {
  kafka::DescribeClusterResponse response;
  if (request.endpoint_type != kBrokerEndpoints) {
    response.error_code =
        call->Count(request.endpoint_type == kControllerEndpoints
                        ? kafka::Error::kMismatchedEndpointType
                        : kafka::Error::kUnsupportedEndpointType);
    response.error_message =
        "only brokers serve Kafka's protocol; use the address of a broker as "
        "the bootstrap server, not as that of a controller";
    return call->Reply(response);
  }
  const image::ClusterImage image = call->context().table->image();
  response.cluster_id = call->context().cluster_id;
  response.controller_id = ControllerIdOf(*call, image);
  image.ForEachBroker([&](const image::BrokerState& broker) {
    const image::BrokerEndpoint* const address =
        broker.FindEndpoint(call->context().listener);
    if (address == nullptr ||
        (broker.fenced && !request.include_fenced_brokers))
      return;
    response.brokers.push_back({broker.id.value(), address->host, address->port,
                                RackOf(broker), broker.fenced});
  });
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations =
        OperationsOn(*call, access::Cluster(), kAllClusterOperations);
  call->Reply(response);
}

}  // namespace barnabas::broker
