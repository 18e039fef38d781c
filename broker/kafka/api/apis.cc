#include "broker/kafka/api/apis.h"

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/group_apis.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/api/transaction_apis.h"

namespace barnabas::broker {

const std::vector<ServedApi>& KafkaApis() {
  static const auto& apis = *new std::vector<ServedApi>{
      RowOf<kafka::ProduceRequest, ServeProduce>(Overlap::kProduce),
      RowOf<kafka::FetchRequest, ServeFetch>(),
      RowOf<kafka::ListOffsetsRequest, ServeListOffsets>(),
      RowOf<kafka::MetadataRequest, ServeMetadata>(),
      RowOf<kafka::OffsetCommitRequest, ServeOffsetCommit>(Overlap::kMember),
      RowOf<kafka::OffsetFetchRequest, ServeOffsetFetch>(),
      RowOf<kafka::FindCoordinatorRequest, ServeFindCoordinator>(),
      RowOf<kafka::JoinGroupRequest, ServeJoinGroup>(),
      RowOf<kafka::HeartbeatRequest, ServeHeartbeat>(Overlap::kMember),
      RowOf<kafka::LeaveGroupRequest, ServeLeaveGroup>(),
      RowOf<kafka::SyncGroupRequest, ServeSyncGroup>(),
      RowOf<kafka::DescribeGroupsRequest, ServeDescribeGroups>(),
      RowOf<kafka::ListGroupsRequest, ServeListGroups>(),
      RowOf<kafka::SaslHandshakeRequest, ServeSaslHandshake>(),
      RowOf<kafka::ApiVersionsRequest, ServeApiVersions>(),
      RowOf<kafka::CreateTopicsRequest, ServeCreateTopics>(),
      RowOf<kafka::DeleteTopicsRequest, ServeDeleteTopics>(),
      RowOf<kafka::DeleteRecordsRequest, ServeDeleteRecords>(),
      RowOf<kafka::InitProducerIdRequest, ServeInitProducerId>(),
      RowOf<kafka::OffsetForLeaderEpochRequest, ServeOffsetForLeaderEpoch>(),
      RowOf<kafka::AddPartitionsToTxnRequest, ServeAddPartitionsToTxn>(),
      RowOf<kafka::AddOffsetsToTxnRequest, ServeAddOffsetsToTxn>(),
      RowOf<kafka::EndTxnRequest, ServeEndTxn>(),
      RowOf<kafka::WriteTxnMarkersRequest, ServeWriteTxnMarkers>(),
      RowOf<kafka::TxnOffsetCommitRequest, ServeTxnOffsetCommit>(),
      RowOf<kafka::DescribeAclsRequest, ServeDescribeAcls>(),
      RowOf<kafka::CreateAclsRequest, ServeCreateAcls>(),
      RowOf<kafka::DeleteAclsRequest, ServeDeleteAcls>(),
      RowOf<kafka::DescribeConfigsRequest, ServeDescribeConfigs>(),
      RowOf<kafka::AlterConfigsRequest, ServeAlterConfigs>(),
      RowOf<kafka::AlterReplicaLogDirsRequest, ServeAlterReplicaLogDirs>(),
      RowOf<kafka::DescribeLogDirsRequest, ServeDescribeLogDirs>(),
      RowOf<kafka::CreatePartitionsRequest, ServeCreatePartitions>(),
      RowOf<kafka::DeleteGroupsRequest, ServeDeleteGroups>(),
      RowOf<kafka::ElectLeadersRequest, ServeElectLeaders>(),
      RowOf<kafka::IncrementalAlterConfigsRequest,
            ServeIncrementalAlterConfigs>(),
      RowOf<kafka::AlterPartitionReassignmentsRequest,
            ServeAlterPartitionReassignments>(),
      RowOf<kafka::ListPartitionReassignmentsRequest,
            ServeListPartitionReassignments>(),
      RowOf<kafka::OffsetDeleteRequest, ServeOffsetDelete>(),
      RowOf<kafka::DescribeQuorumRequest, ServeDescribeQuorum>(),
      RowOf<kafka::DescribeClusterRequest, ServeDescribeCluster>(),
      RowOf<kafka::DescribeProducersRequest, ServeDescribeProducers>(),
      RowOf<kafka::DescribeTransactionsRequest, ServeDescribeTransactions>(),
      RowOf<kafka::ListTransactionsRequest, ServeListTransactions>(),
      RowOf<kafka::ConsumerGroupHeartbeatRequest,
            ServeConsumerGroupHeartbeat>(),
      RowOf<kafka::ConsumerGroupDescribeRequest, ServeConsumerGroupDescribe>(),
      RowOf<kafka::ListConfigResourcesRequest, ServeListConfigResources>(),
      RowOf<kafka::DescribeTopicPartitionsRequest,
            ServeDescribeTopicPartitions>(),
  };
  return apis;
}

}  // namespace barnabas::broker
