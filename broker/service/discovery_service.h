// DiscoveryService: barnabas.v1.Discovery on a broker.
//
// Responses come from the applied metadata image. Endpoints are those of client
// listeners, because clients connect to brokers. Disk use is that of this
// broker, as last measured. Before the first image, the cluster is empty and
// has version -1.
#ifndef BARNABAS_BROKER_SERVICE_DISCOVERY_SERVICE_H_
#define BARNABAS_BROKER_SERVICE_DISCOVERY_SERVICE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "barnabas/v1/discovery.grpc.pb.h"
#include "broker/requests/metadata_notifier.h"
#include "broker/service/service_context.h"
#include "metadata/view/cluster_view.h"

namespace barnabas::broker {

class DiscoveryService final : public v1::Discovery::CallbackService {
 public:
  // Returns the disk use of this broker; zeros if unknown.
  using DiskProbe = std::function<view::DiskUse()>;

  DiscoveryService(const ServiceContext* context, MetadataNotifier* board,
                   std::string cluster_id, DiskProbe disk);

  grpc::ServerUnaryReactor* GetServerInfo(
      grpc::CallbackServerContext* context,
      const v1::GetServerInfoRequest* request,
      v1::GetServerInfoResponse* response) override;
  grpc::ServerUnaryReactor* DescribeCluster(
      grpc::CallbackServerContext* context,
      const v1::DescribeClusterRequest* request,
      v1::DescribeClusterResponse* response) override;
  grpc::ServerUnaryReactor* DescribeTopics(
      grpc::CallbackServerContext* context,
      const v1::DescribeTopicsRequest* request,
      v1::DescribeTopicsResponse* response) override;
  grpc::ServerWriteReactor<v1::WatchMetadataResponse>* WatchMetadata(
      grpc::CallbackServerContext* context,
      const v1::WatchMetadataRequest* request) override;

 private:
  const ServiceContext* const context_;
  MetadataNotifier* const board_;
  const std::string cluster_id_;
  const int64_t started_ms_;
  const DiskProbe disk_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_DISCOVERY_SERVICE_H_
