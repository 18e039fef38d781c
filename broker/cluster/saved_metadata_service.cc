#include "broker/cluster/saved_metadata_service.h"

#include <set>
#include <string>

#include "client/rpc/status_bridge.h"
#include "metadata/image/recovery.h"
#include "proto/types/error.h"

namespace barnabas::broker {

internal::v1::DescribeMetadataResponse SavedMetadataService::Describe(
    const internal::v1::DescribeMetadataRequest& request) const {
  internal::v1::DescribeMetadataResponse response =
      image::DescribeForRecovery(deps_.saved->image(), request);
  const log::Identity& identity = deps_.directory->identity();
  response.set_cluster_id(identity.cluster_id.ToString());
  response.set_node_id(identity.node_id.value());
  response.set_directory_id(identity.directory_id.ToString());
  response.set_rack(deps_.rack);
  const absl::Status outdated = deps_.outdated->status();
  response.set_outdated(std::string(outdated.message()));
  response.set_outdated_hint(HintOf(outdated));
  std::set<TopicId> topics;
  for (const TopicPartition& key : deps_.directory->Present()) {
    if (topics.insert(key.topic).second) {
      response.add_topic_ids(key.topic.ToString());
    }
  }
  return response;
}

grpc::ServerUnaryReactor* SavedMetadataService::DescribeMetadata(
    grpc::CallbackServerContext* context,
    const internal::v1::DescribeMetadataRequest* request,
    internal::v1::DescribeMetadataResponse* response) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  const bool taken = deps_.workers->Run([this, reactor, request, response] {
    *response = Describe(*request);
    reactor->Finish(grpc::Status::OK);
  });
  if (!taken) {
    reactor->Finish(rpc::ToGrpc(MakeError(ErrorCode::kOverloaded,
                                          "the workers of this broker are busy",
                                          "try again later")));
  }
  return reactor;
}

}  // namespace barnabas::broker
