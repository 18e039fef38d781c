// SavedMetadataService: barnabas.internal.v1.Recovery on a broker.
//
// It gives the saved metadata to `quorum recover`, also while the broker is not
// registered. Calls run on a worker. Errors: OVERLOADED.
#ifndef BARNABAS_BROKER_CLUSTER_SAVED_METADATA_SERVICE_H_
#define BARNABAS_BROKER_CLUSTER_SAVED_METADATA_SERVICE_H_

#include "barnabas/internal/v1/recovery.grpc.pb.h"
#include "broker/cluster/outdated_controllers.h"
#include "broker/cluster/saved_metadata.h"
#include "storage/env/event_loop.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

class SavedMetadataService final
    : public internal::v1::Recovery::CallbackService {
 public:
  // All must outlive the calls.
  struct Deps {
    env::WorkerPool* workers = nullptr;
    const log::LogDirectory* directory = nullptr;
    const SavedMetadata* saved = nullptr;
    const OutdatedControllers* outdated = nullptr;
    std::string rack = {};
  };

  explicit SavedMetadataService(const Deps& deps) : deps_(deps) {}

  grpc::ServerUnaryReactor* DescribeMetadata(
      grpc::CallbackServerContext* context,
      const internal::v1::DescribeMetadataRequest* request,
      internal::v1::DescribeMetadataResponse* response) override;

 private:
  internal::v1::DescribeMetadataResponse Describe(
      const internal::v1::DescribeMetadataRequest& request) const;

  const Deps deps_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_SAVED_METADATA_SERVICE_H_
