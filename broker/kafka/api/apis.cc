#include "broker/kafka/api/apis.h"

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/api/share_apis.h"
#include "broker/kafka/api/transaction_apis.h"

namespace barnabas::broker {
namespace {

constexpr ApiRight kNoCredential{.needs_credential = false};
constexpr ApiRight kAnyAcceptedCaller;

ApiRight OnTopic(v1::Operation operation) {
  return {.operation = operation, .resource = v1::RESOURCE_TYPE_TOPIC};
}
ApiRight OnGroup(v1::Operation operation) {
  return {.operation = operation, .resource = v1::RESOURCE_TYPE_GROUP};
}
ApiRight OnTransaction(v1::Operation operation) {
  return {.operation = operation,
          .resource = v1::RESOURCE_TYPE_TRANSACTIONAL_ID};
}
ApiRight OnCluster(v1::Operation operation) {
  return {.operation = operation, .resource = v1::RESOURCE_TYPE_CLUSTER};
}

constexpr ApiTraits kProducing{Overlap::kProduce, QuotaUse::kProducedBytes};
constexpr ApiTraits kFetching{.quota_use = QuotaUse::kFetchedBytes};
constexpr ApiTraits kAudited{.audited = true};
// A quota must not cause a rebalance, delay a commit or a login, or prevent its
// own removal.
constexpr ApiTraits kUncounted{.quota_use = QuotaUse::kNone};
constexpr ApiTraits kOfMember{Overlap::kMember, QuotaUse::kNone};

}  // namespace

const std::vector<ServedApi>& KafkaApis() {
  static const auto& apis = *new std::vector<ServedApi>{
      RowOf<kafka::ProduceRequest, ServeProduce>(OnTopic(v1::OPERATION_WRITE),
                                                 kProducing),
      RowOf<kafka::FetchRequest, ServeFetch>(OnTopic(v1::OPERATION_READ),
                                             kFetching),
      RowOf<kafka::ListOffsetsRequest, ServeListOffsets>(
          OnTopic(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::MetadataRequest, ServeMetadata>(
          OnTopic(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::OffsetCommitRequest, ServeOffsetCommit>(
          OnGroup(v1::OPERATION_READ), kOfMember),
      RowOf<kafka::OffsetFetchRequest, ServeOffsetFetch>(
          OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::FindCoordinatorRequest, ServeFindCoordinator>(
          OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::JoinGroupRequest, ServeJoinGroup>(
          OnGroup(v1::OPERATION_READ), kUncounted),
      RowOf<kafka::HeartbeatRequest, ServeHeartbeat>(
          OnGroup(v1::OPERATION_READ), kOfMember),
      RowOf<kafka::LeaveGroupRequest, ServeLeaveGroup>(
          OnGroup(v1::OPERATION_READ), kUncounted),
      RowOf<kafka::SyncGroupRequest, ServeSyncGroup>(
          OnGroup(v1::OPERATION_READ), kUncounted),
      RowOf<kafka::DescribeGroupsRequest, ServeDescribeGroups>(
          OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::ListGroupsRequest, ServeListGroups>(
          OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::SaslHandshakeRequest, ServeSaslHandshake>(kNoCredential,
                                                             kUncounted),
      RowOf<kafka::ApiVersionsRequest, ServeApiVersions>(kNoCredential,
                                                         kUncounted),
      RowOf<kafka::CreateTopicsRequest, ServeCreateTopics>(
          OnTopic(v1::OPERATION_CREATE)),
      RowOf<kafka::DeleteTopicsRequest, ServeDeleteTopics>(
          OnTopic(v1::OPERATION_DELETE)),
      RowOf<kafka::DeleteRecordsRequest, ServeDeleteRecords>(
          OnTopic(v1::OPERATION_DELETE), kAudited),
      RowOf<kafka::InitProducerIdRequest, ServeInitProducerId>(
          OnTransaction(v1::OPERATION_WRITE)),
      RowOf<kafka::OffsetForLeaderEpochRequest, ServeOffsetForLeaderEpoch>(
          OnTopic(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::AddPartitionsToTxnRequest, ServeAddPartitionsToTxn>(
          OnTransaction(v1::OPERATION_WRITE)),
      RowOf<kafka::AddOffsetsToTxnRequest, ServeAddOffsetsToTxn>(
          OnTransaction(v1::OPERATION_WRITE), kUncounted),
      RowOf<kafka::EndTxnRequest, ServeEndTxn>(
          OnTransaction(v1::OPERATION_WRITE), kUncounted),
      RowOf<kafka::WriteTxnMarkersRequest, ServeWriteTxnMarkers>(
          OnCluster(v1::OPERATION_ALTER), kAudited),
      RowOf<kafka::TxnOffsetCommitRequest, ServeTxnOffsetCommit>(
          OnTransaction(v1::OPERATION_WRITE), kUncounted),
      RowOf<kafka::DescribeAclsRequest, ServeDescribeAcls>(
          OnCluster(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::CreateAclsRequest, ServeCreateAcls>(
          OnCluster(v1::OPERATION_ALTER)),
      RowOf<kafka::DeleteAclsRequest, ServeDeleteAcls>(
          OnCluster(v1::OPERATION_ALTER)),
      RowOf<kafka::DescribeConfigsRequest, ServeDescribeConfigs>(
          OnTopic(v1::OPERATION_DESCRIBE_CONFIGS)),
      RowOf<kafka::AlterConfigsRequest, ServeAlterConfigs>(
          OnTopic(v1::OPERATION_ALTER_CONFIGS)),
      RowOf<kafka::AlterReplicaLogDirsRequest, ServeAlterReplicaLogDirs>(
          OnCluster(v1::OPERATION_ALTER)),
      RowOf<kafka::DescribeLogDirsRequest, ServeDescribeLogDirs>(
          OnCluster(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::SaslAuthenticateRequest, ServeSaslAuthenticate>(
          kNoCredential, kUncounted),
      RowOf<kafka::CreatePartitionsRequest, ServeCreatePartitions>(
          OnTopic(v1::OPERATION_ALTER)),
      RowOf<kafka::DeleteGroupsRequest, ServeDeleteGroups>(
          OnGroup(v1::OPERATION_DELETE), kAudited),
      RowOf<kafka::ElectLeadersRequest, ServeElectLeaders>(
          OnCluster(v1::OPERATION_ALTER)),
      RowOf<kafka::IncrementalAlterConfigsRequest,
            ServeIncrementalAlterConfigs>(OnTopic(v1::OPERATION_ALTER_CONFIGS)),
      RowOf<kafka::AlterPartitionReassignmentsRequest,
            ServeAlterPartitionReassignments>(OnCluster(v1::OPERATION_ALTER)),
      RowOf<kafka::ListPartitionReassignmentsRequest,
            ServeListPartitionReassignments>(OnCluster(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::OffsetDeleteRequest, ServeOffsetDelete>(
          OnGroup(v1::OPERATION_DELETE), kAudited),
      RowOf<kafka::DescribeClientQuotasRequest, ServeDescribeClientQuotas>(
          OnCluster(v1::OPERATION_DESCRIBE_CONFIGS)),
      RowOf<kafka::AlterClientQuotasRequest, ServeAlterClientQuotas>(
          OnCluster(v1::OPERATION_ALTER_CONFIGS), kUncounted),
      RowOf<kafka::DescribeUserScramCredentialsRequest,
            ServeDescribeUserScramCredentials>(
          OnCluster(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::AlterUserScramCredentialsRequest,
            ServeAlterUserScramCredentials>(OnCluster(v1::OPERATION_ALTER)),
      RowOf<kafka::DescribeQuorumRequest, ServeDescribeQuorum>(
          OnCluster(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::DescribeClusterRequest, ServeDescribeCluster>(
          kAnyAcceptedCaller),
      RowOf<kafka::DescribeProducersRequest, ServeDescribeProducers>(
          OnTopic(v1::OPERATION_READ)),
      RowOf<kafka::DescribeTransactionsRequest, ServeDescribeTransactions>(
          OnTransaction(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::ListTransactionsRequest, ServeListTransactions>(
          OnTransaction(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::ConsumerGroupHeartbeatRequest, ServeConsumerGroupHeartbeat>(
          OnGroup(v1::OPERATION_READ), kUncounted),
      RowOf<kafka::ConsumerGroupDescribeRequest, ServeConsumerGroupDescribe>(
          OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::ListConfigResourcesRequest, ServeListConfigResources>(
          OnCluster(v1::OPERATION_DESCRIBE_CONFIGS)),
      RowOf<kafka::DescribeTopicPartitionsRequest,
            ServeDescribeTopicPartitions>(OnTopic(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::ShareGroupHeartbeatRequest, ServeShareGroupHeartbeat>(
          OnGroup(v1::OPERATION_READ), kUncounted),
      RowOf<kafka::ShareGroupDescribeRequest, ServeShareGroupDescribe>(
          OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::ShareFetchRequest, ServeShareFetch>(
          OnGroup(v1::OPERATION_READ), kFetching),
      RowOf<kafka::ShareAcknowledgeRequest, ServeShareAcknowledge>(
          OnGroup(v1::OPERATION_READ), kUncounted),
      RowOf<kafka::DescribeShareGroupOffsetsRequest,
            ServeDescribeShareGroupOffsets>(OnGroup(v1::OPERATION_DESCRIBE)),
      RowOf<kafka::AlterShareGroupOffsetsRequest, ServeAlterShareGroupOffsets>(
          OnGroup(v1::OPERATION_READ), kAudited),
      RowOf<kafka::DeleteShareGroupOffsetsRequest,
            ServeDeleteShareGroupOffsets>(OnGroup(v1::OPERATION_DELETE),
                                          kAudited),
  };
  return apis;
}

}  // namespace barnabas::broker
