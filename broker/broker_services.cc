#include "broker/broker_services.h"

#include "broker/requests/log_dirs.h"
#include "broker/service/groups_service.h"
#include "broker/service/queues_service.h"
#include "broker/service/remote_service.h"
#include "broker/service/transactions_service.h"

namespace barnabas::broker {

BrokerServices::BrokerServices(const Deps& deps)
    : producer_(deps.context, deps.ids),
      consumer_(deps.context, deps.relay),
      groups_(MakeGroupsService(deps.context)),
      transactions_(MakeTransactionsService(deps.context, deps.relay)),
      discovery_(deps.context, deps.board, deps.cluster_id, deps.disk),
      topic_admin_(deps.context, deps.forwarder),
      config_admin_(deps.forwarder),
      cluster_admin_(deps.forwarder),
      quorum_admin_(deps.forwarder),
      node_admin_(
          deps.levels, deps.timers,
          [context = deps.context](const grpc::CallbackServerContext& call,
                                   const v1::DescribeLogDirsRequest& request) {
            return DescribeLogDirs(*context, rpc::CallerOf(call), request);
          }),
      security_(
          MakeSecurityService(deps.context, deps.forwarder, deps.security)),
      schemas_(MakeSchemasService(deps.schemas)),
      mirrors_(deps.context, deps.forwarder),
      queues_(MakeQueuesService(deps.context, deps.forwarder)),
      remote_(MakeRemoteService(deps.context)) {}

std::vector<rpc::ServedService> BrokerServices::All() {
  return {
      {v1::Producer::service_full_name(), &producer_},
      {v1::Consumer::service_full_name(), &consumer_},
      {kGroupsService, groups_.get()},
      {kTransactionsService, transactions_.get()},
      {v1::Discovery::service_full_name(), &discovery_},
      {v1::TopicAdmin::service_full_name(), &topic_admin_},
      {v1::ConfigAdmin::service_full_name(), &config_admin_},
      {v1::ClusterAdmin::service_full_name(), &cluster_admin_},
      {v1::QuorumAdmin::service_full_name(), &quorum_admin_},
      {v1::NodeAdmin::service_full_name(), &node_admin_},
      {kSecurityService, security_.get()},
      {kSchemasService, schemas_.get()},
      {v1::Mirrors::service_full_name(), &mirrors_},
      {kQueuesService, queues_.get()},
      {kRemoteService, remote_.get()},
  };
}

std::vector<std::string> BrokerServices::Names() {
  return {v1::Producer::service_full_name(),
          v1::Consumer::service_full_name(),
          kGroupsService,
          kTransactionsService,
          v1::Discovery::service_full_name(),
          v1::TopicAdmin::service_full_name(),
          v1::ConfigAdmin::service_full_name(),
          v1::ClusterAdmin::service_full_name(),
          v1::QuorumAdmin::service_full_name(),
          v1::NodeAdmin::service_full_name(),
          kSecurityService,
          kSchemasService,
          v1::Mirrors::service_full_name(),
          kQueuesService,
          kRemoteService};
}

}  // namespace barnabas::broker
