// BrokerServices: the public gRPC services on one listener of a broker.
//
// BrokerProcess creates it. All() returns the services for the listener, and
// Names() returns their names for the health status.
#ifndef BARNABAS_BROKER_BROKER_SERVICES_H_
#define BARNABAS_BROKER_BROKER_SERVICES_H_

#include <memory>
#include <string>
#include <vector>

#include "broker/cluster/admin_forwarder.h"
#include "broker/cluster/producer_id_block.h"
#include "broker/requests/metadata_notifier.h"
#include "broker/service/consumer_service.h"
#include "broker/service/discovery_service.h"
#include "broker/service/forwarded_services.h"
#include "broker/service/mirrors_service.h"
#include "broker/service/producer_service.h"
#include "broker/service/schemas_service.h"
#include "broker/service/security_service.h"
#include "broker/service/service_context.h"
#include "broker/service/topic_admin_service.h"
#include "client/serving/listener.h"
#include "client/serving/node_admin.h"
#include "storage/env/event_loop.h"
#include "storage/env/logging.h"

namespace barnabas::broker {

class BrokerServices {
 public:
  // All must outlive the services.
  struct Deps {
    const ServiceContext* context = nullptr;
    MetadataNotifier* board = nullptr;
    ProducerIdBlock* ids = nullptr;
    AdminForwarder* forwarder = nullptr;
    Relay* relay = nullptr;
    env::LogLevels* levels = nullptr;
    env::EventLoop* timers = nullptr;
    std::string cluster_id;
    DiscoveryService::DiskProbe disk;
    SecurityDeps security;
    SchemaRegistry* schemas = nullptr;
  };

  explicit BrokerServices(const Deps& deps);

  std::vector<rpc::ServedService> All();
  static std::vector<std::string> Names();

 private:
  ProducerService producer_;
  ConsumerService consumer_;
  const std::unique_ptr<grpc::Service> groups_;
  const std::unique_ptr<grpc::Service> transactions_;
  DiscoveryService discovery_;
  TopicAdminService topic_admin_;
  ConfigAdminService config_admin_;
  ClusterAdminService cluster_admin_;
  QuorumAdminService quorum_admin_;
  rpc::NodeAdminService node_admin_;
  const std::unique_ptr<grpc::Service> security_;
  const std::unique_ptr<grpc::Service> schemas_;
  MirrorsService mirrors_;
  const std::unique_ptr<grpc::Service> queues_;
  const std::unique_ptr<grpc::Service> remote_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_BROKER_SERVICES_H_
