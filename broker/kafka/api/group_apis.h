// The handlers of Kafka's requests about groups and their offsets.
//
// They convert a request, and pass it to the coordinator on this broker. They
// never forward it: a client finds the coordinator with FindCoordinator.
#ifndef BARNABAS_BROKER_KAFKA_API_GROUP_APIS_H_
#define BARNABAS_BROKER_KAFKA_API_GROUP_APIS_H_

#include "broker/kafka/call.h"
#include "proto/kafka/classic_group_messages.h"
#include "proto/kafka/consumer_group_messages.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/kafka/offset_messages.h"

namespace barnabas::broker {

void ServeFindCoordinator(const KafkaCallPtr& call,
                          kafka::FindCoordinatorRequest request);
void ServeOffsetCommit(const KafkaCallPtr& call,
                       kafka::OffsetCommitRequest request);
void ServeOffsetFetch(const KafkaCallPtr& call,
                      kafka::OffsetFetchRequest request);
void ServeOffsetDelete(const KafkaCallPtr& call,
                       kafka::OffsetDeleteRequest request);
void ServeJoinGroup(const KafkaCallPtr& call, kafka::JoinGroupRequest request);
void ServeSyncGroup(const KafkaCallPtr& call, kafka::SyncGroupRequest request);
void ServeHeartbeat(const KafkaCallPtr& call, kafka::HeartbeatRequest request);
void ServeLeaveGroup(const KafkaCallPtr& call,
                     kafka::LeaveGroupRequest request);
void ServeDescribeGroups(const KafkaCallPtr& call,
                         kafka::DescribeGroupsRequest request);
void ServeConsumerGroupHeartbeat(const KafkaCallPtr& call,
                                 kafka::ConsumerGroupHeartbeatRequest request);
void ServeConsumerGroupDescribe(const KafkaCallPtr& call,
                                kafka::ConsumerGroupDescribeRequest request);
void ServeListGroups(const KafkaCallPtr& call,
                     const kafka::ListGroupsRequest& request);
void ServeDeleteGroups(const KafkaCallPtr& call,
                       kafka::DeleteGroupsRequest request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_GROUP_APIS_H_
