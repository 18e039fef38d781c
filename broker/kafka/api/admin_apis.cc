#include "broker/kafka/api/admin_apis.h"

namespace barnabas::broker {

std::vector<ServedApi> AdminApis() {
  return {
      RowOf<kafka::CreateTopicsRequest, ServeCreateTopics>(),
      RowOf<kafka::DeleteTopicsRequest, ServeDeleteTopics>(),
      RowOf<kafka::CreatePartitionsRequest, ServeCreatePartitions>(),
      RowOf<kafka::DeleteRecordsRequest, ServeDeleteRecords>(),
      RowOf<kafka::DescribeConfigsRequest, ServeDescribeConfigs>(),
      RowOf<kafka::AlterConfigsRequest, ServeAlterConfigs>(),
      RowOf<kafka::IncrementalAlterConfigsRequest,
            ServeIncrementalAlterConfigs>(),
      RowOf<kafka::DescribeLogDirsRequest, ServeDescribeLogDirs>(),
      RowOf<kafka::ElectLeadersRequest, ServeElectLeaders>(),
      RowOf<kafka::AlterPartitionReassignmentsRequest,
            ServeAlterPartitionReassignments>(),
      RowOf<kafka::ListPartitionReassignmentsRequest,
            ServeListPartitionReassignments>(),
      RowOf<kafka::SaslHandshakeRequest, ServeSaslHandshake>(),
      RowOf<kafka::DescribeAclsRequest, ServeDescribeAcls>(),
      RowOf<kafka::CreateAclsRequest, ServeCreateAcls>(),
      RowOf<kafka::DeleteAclsRequest, ServeDeleteAcls>(),
  };
}

}  // namespace barnabas::broker
