// The handlers of the requests with which Kafka's clients find brokers and
// leaders, write records and read them. Each is in the file with the name of
// its API. call.h says how a handler is called.
#ifndef BARNABAS_BROKER_KAFKA_API_RECORD_APIS_H_
#define BARNABAS_BROKER_KAFKA_API_RECORD_APIS_H_

#include "broker/kafka/call.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/kafka/record_messages.h"

namespace barnabas::broker {

void ServeApiVersions(const KafkaCallPtr& call,
                      const kafka::ApiVersionsRequest& request);
void ServeMetadata(const KafkaCallPtr& call, kafka::MetadataRequest request);
void ServeDescribeCluster(const KafkaCallPtr& call,
                          kafka::DescribeClusterRequest request);
void ServeProduce(const KafkaCallPtr& call, kafka::ProduceRequest request);
void ServeFetch(const KafkaCallPtr& call, const kafka::FetchRequest& request);
void ServeListOffsets(const KafkaCallPtr& call,
                      kafka::ListOffsetsRequest request);
void ServeOffsetForLeaderEpoch(const KafkaCallPtr& call,
                               kafka::OffsetForLeaderEpochRequest request);
void ServeInitProducerId(const KafkaCallPtr& call,
                         const kafka::InitProducerIdRequest& request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_RECORD_APIS_H_
