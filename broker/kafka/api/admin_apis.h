// The handlers of Kafka's requests on topics, settings, the cluster and access.
//
// Changes become the requests of the gRPC API and go to the active controller
// (forwarded_items.h). Most descriptions come from the image of this broker.
// README.md names the file of each handler.
#ifndef BARNABAS_BROKER_KAFKA_API_ADMIN_APIS_H_
#define BARNABAS_BROKER_KAFKA_API_ADMIN_APIS_H_

#include "broker/kafka/call.h"
#include "proto/kafka/cluster_messages.h"
#include "proto/kafka/config_messages.h"
#include "proto/kafka/record_messages.h"
#include "proto/kafka/security_messages.h"
#include "proto/kafka/topic_messages.h"

namespace barnabas::broker {

void ServeCreateTopics(const KafkaCallPtr& call,
                       kafka::CreateTopicsRequest request);
void ServeDeleteTopics(const KafkaCallPtr& call,
                       kafka::DeleteTopicsRequest request);
void ServeCreatePartitions(const KafkaCallPtr& call,
                           kafka::CreatePartitionsRequest request);
void ServeDeleteRecords(const KafkaCallPtr& call,
                        const kafka::DeleteRecordsRequest& request);
void ServeDescribeConfigs(const KafkaCallPtr& call,
                          kafka::DescribeConfigsRequest request);
void ServeAlterConfigs(const KafkaCallPtr& call,
                       kafka::AlterConfigsRequest&& request);
void ServeIncrementalAlterConfigs(
    const KafkaCallPtr& call, kafka::IncrementalAlterConfigsRequest request);
void ServeDescribeLogDirs(const KafkaCallPtr& call,
                          kafka::DescribeLogDirsRequest request);
void ServeElectLeaders(const KafkaCallPtr& call,
                       kafka::ElectLeadersRequest request);
void ServeAlterPartitionReassignments(
    const KafkaCallPtr& call,
    kafka::AlterPartitionReassignmentsRequest request);
void ServeListPartitionReassignments(
    const KafkaCallPtr& call, kafka::ListPartitionReassignmentsRequest request);
void ServeAlterReplicaLogDirs(const KafkaCallPtr& call,
                              const kafka::AlterReplicaLogDirsRequest& request);
void ServeDescribeQuorum(const KafkaCallPtr& call,
                         const kafka::DescribeQuorumRequest& request);
void ServeListConfigResources(const KafkaCallPtr& call,
                              kafka::ListConfigResourcesRequest request);
void ServeDescribeTopicPartitions(
    const KafkaCallPtr& call,
    const kafka::DescribeTopicPartitionsRequest& request);
void ServeSaslHandshake(const KafkaCallPtr& call,
                        const kafka::SaslHandshakeRequest& request);
void ServeSaslAuthenticate(const KafkaCallPtr& call,
                           const kafka::SaslAuthenticateRequest& request);
void ServeDescribeAcls(const KafkaCallPtr& call,
                       const kafka::DescribeAclsRequest& request);
void ServeCreateAcls(const KafkaCallPtr& call,
                     kafka::CreateAclsRequest request);
void ServeDeleteAcls(const KafkaCallPtr& call,
                     kafka::DeleteAclsRequest request);
void ServeDescribeClientQuotas(const KafkaCallPtr& call,
                               kafka::DescribeClientQuotasRequest request);
void ServeAlterClientQuotas(const KafkaCallPtr& call,
                            kafka::AlterClientQuotasRequest request);
void ServeDescribeUserScramCredentials(
    const KafkaCallPtr& call,
    kafka::DescribeUserScramCredentialsRequest request);
void ServeAlterUserScramCredentials(
    const KafkaCallPtr& call, kafka::AlterUserScramCredentialsRequest request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_API_ADMIN_APIS_H_
