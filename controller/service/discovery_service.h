// DiscoveryService: barnabas.v1.Discovery on a controller.
//
// Responses come from the committed image, and disk sizes from the heartbeats
// of brokers. Until the metadata log is replayed, all calls except
// GetServerInfo fail with CONTROLLER_NOT_AVAILABLE. Call Start and Stop on the
// loop.
#ifndef BARNABAS_CONTROLLER_SERVICE_DISCOVERY_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_DISCOVERY_SERVICE_H_

#include <cstdint>

#include "barnabas/v1/discovery.grpc.pb.h"
#include "client/serving/access/guarded_services.h"
#include "controller/service/active_driver.h"
#include "controller/service/metadata_watches.h"
#include "proto/types/ids.h"
#include "proto/types/uuid.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

class DiscoveryService final : public v1::Discovery::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  struct Deps {
    env::EventLoop* loop = nullptr;
    ActiveDriver* driver = nullptr;
    MetadataWatches* watches = nullptr;
    NodeId self;
    Uuid cluster_id;
    int64_t started_ms = 0;
  };

  explicit DiscoveryService(const Deps& deps) : deps_(deps) {}

  Reactor* GetServerInfo(Context* context,
                         const v1::GetServerInfoRequest* request,
                         v1::GetServerInfoResponse* response) override;
  Reactor* DescribeCluster(Context* context,
                           const v1::DescribeClusterRequest* request,
                           v1::DescribeClusterResponse* response) override;
  Reactor* DescribeTopics(Context* context,
                          const v1::DescribeTopicsRequest* request,
                          v1::DescribeTopicsResponse* response) override;
  MetadataWatches::Reactor* WatchMetadata(
      Context* context, const v1::WatchMetadataRequest* request) override {
    return deps_.watches->Open(*request, rpc::CallerOf(*context));
  }

 private:
  const Deps deps_;
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_DISCOVERY_SERVICE_H_
