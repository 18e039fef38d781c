// The handlers of Kafka's requests about share groups, which are queues here.
//
// ShareFetch and ShareAcknowledge need the leader of their partitions. Every
// broker answers the other requests, through QueueRouter.
#ifndef BARNABAS_BROKER_KAFKA_API_SHARE_APIS_H_
#define BARNABAS_BROKER_KAFKA_API_SHARE_APIS_H_

#include "broker/kafka/call.h"
#include "proto/kafka/share_messages.h"

namespace barnabas::broker {

void ServeShareGroupHeartbeat(const KafkaCallPtr& call,
                              const kafka::ShareGroupHeartbeatRequest& request);
void ServeShareGroupDescribe(const KafkaCallPtr& call,
                             kafka::ShareGroupDescribeRequest request);
void ServeShareFetch(const KafkaCallPtr& call,
                     const kafka::ShareFetchRequest& request);
void ServeShareAcknowledge(const KafkaCallPtr& call,
                           const kafka::ShareAcknowledgeRequest& request);
void ServeDescribeShareGroupOffsets(
    const KafkaCallPtr& call, kafka::DescribeShareGroupOffsetsRequest request);
void ServeAlterShareGroupOffsets(const KafkaCallPtr& call,
                                 kafka::AlterShareGroupOffsetsRequest request);
void ServeDeleteShareGroupOffsets(
    const KafkaCallPtr& call, kafka::DeleteShareGroupOffsetsRequest request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_SHARE_APIS_H_
