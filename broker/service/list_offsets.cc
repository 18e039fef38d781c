#include "broker/service/list_offsets.h"

#include <memory>

#include "broker/access/partition_offsets.h"
#include "broker/service/leader_call.h"

namespace barnabas::broker {
namespace {

using OffsetsCall = LeaderCall<v1::ListOffsetsRequest, v1::ListOffsetsResponse,
                               v1::PartitionOffsets>;

// Call it on the partition's loop.
void AddFollowers(const image::ClusterImage& image, Partition& partition,
                  v1::PartitionOffsets* offsets) {
  const image::PartitionState* state = image.FindPartition(partition.key());
  if (state == nullptr || !partition.leader()->leading()) return;
  for (const BrokerId broker : state->replicas) {
    if (broker == state->leader) continue;
    const replica::FollowerPosition position =
        partition.leader()->state().PositionOf(broker);
    v1::FollowerOffsets* follower = offsets->add_followers();
    follower->set_broker_id(broker.value());
    follower->set_connected(position.connected);
    if (!position.ends.has_value()) continue;
    follower->set_log_end(position.ends->written.value());
    follower->set_durable_end(position.ends->durable.value());
  }
}

}  // namespace

grpc::ServerUnaryReactor* ListOffsetsWithFollowers(
    const ServiceContext* context, grpc::CallbackServerContext* call,
    const v1::ListOffsetsRequest* request, v1::ListOffsetsResponse* response) {
  return OffsetsCall::Begin(
      context, call, request, response,
      [context](const OffsetsCall::Part& part) {
        part.partition->loop()->PostAlways(
            [part, image = context->table->image()] {
              const absl::Status described =
                  DescribeOffsets(*part.partition, part.entry);
              if (described.ok())
                AddFollowers(image, *part.partition, part.entry);
              part.Set(described);
            });
      });
}

}  // namespace barnabas::broker
