#include "broker/service/list_offsets.h"

#include <memory>
#include <vector>

#include "broker/access/partition_reader.h"
#include "broker/access/topic_lookup.h"
#include "broker/service/leader_call.h"
#include "broker/service/listener_addresses.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

using OffsetsCall = LeaderCall<v1::ListOffsetsRequest, v1::ListOffsetsResponse,
                               v1::PartitionOffsets>;

absl::Status Describe(const Partition& partition,
                      v1::PartitionOffsets* offsets) {
  ASSIGN_OR_RETURN(const Partition::Positions now,
                   partition.Serve(std::nullopt));
  RETURN_IF_ERROR(CheckEndKnown(partition, now));
  offsets->set_log_start(now.log_start.value());
  offsets->set_high_watermark(now.high_watermark.value());
  offsets->set_log_end(now.log_end.value());
  offsets->set_durable_end(now.durable_end.value());
  offsets->set_leader_epoch(now.epoch.value());
  offsets->set_size_bytes(now.size_bytes);
  return absl::OkStatus();
}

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
        part.partition->loop()->PostAlways([part,
                                            image = context->table->image()] {
          const absl::Status described = Describe(*part.partition, part.entry);
          if (described.ok()) AddFollowers(image, *part.partition, part.entry);
          part.Set(described);
        });
      });
}

absl::Status ListOffsets(const ServiceContext& context,
                         const v1::ListOffsetsRequest& request,
                         v1::ListOffsetsResponse* response) {
  const image::ClusterImage image = context.table->image();
  ASSIGN_OR_RETURN(const image::TopicState* topic,
                   FindTopic(image, request.topic()));
  response->set_topic(topic->name);
  ASSIGN_OR_RETURN(const std::vector<int32_t> wanted,
                   NamedPartitions(request.partitions(), *topic));
  for (const int32_t partition : wanted) {
    v1::PartitionOffsets* offsets = response->add_partitions();
    offsets->set_partition(partition);
    const absl::StatusOr<std::shared_ptr<Partition>> found =
        FindPartition(*context.table, image, *topic, partition);
    const absl::Status described =
        found.ok() ? Describe(**found, offsets) : found.status();
    if (!described.ok())
      *offsets->mutable_error() = ToProto(ForCaller(context, described));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::broker
