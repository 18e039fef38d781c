// Fills a response that has one entry for each partition of a request.
#ifndef BARNABAS_BROKER_REQUESTS_PARTITION_ENTRIES_H_
#define BARNABAS_BROKER_REQUESTS_PARTITION_ENTRIES_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "broker/requests/broker_context.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/access/caller.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

// `fill(partition, entry)` returns the error of that partition. The function
// fails for an error of the topic, and with LIMIT_EXCEEDED.
template <typename Request, typename Response, typename Fill>
absl::Status FillEntries(const BrokerContext& context,
                         const access::Caller& caller, const Request& request,
                         Response* response, Fill fill) {
  const image::ClusterImage image = context.table->image();
  ASSIGN_OR_RETURN(
      const image::TopicState* topic,
      FindTopic(caller, v1::OPERATION_DESCRIBE, image, request.topic()));
  response->set_topic(topic->name);
  ASSIGN_OR_RETURN(const std::vector<int32_t> wanted,
                   NamedPartitions(request.partitions(), *topic));
  for (const int32_t partition : wanted) {
    auto* entry = response->add_partitions();
    entry->set_partition(partition);
    const absl::StatusOr<std::shared_ptr<Partition>> found =
        FindPartition(*context.table, image, *topic, partition);
    const absl::Status status =
        found.ok() ? fill(*found, entry) : found.status();
    if (!status.ok())
      *entry->mutable_error() = ToProto(ForCaller(context, status));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_PARTITION_ENTRIES_H_
