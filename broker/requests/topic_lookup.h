// Finds the partitions that a client names, on this broker.
//
// The lookup uses the name or id of the topic and the applied metadata image.
// If another broker leads the partition, the error names that broker.
// Thread-safe.
//
// Errors: BROKER_NOT_AVAILABLE while the broker starts; INVALID_REQUEST, also
// for a reference without name and id; TOPIC_PERMISSION_DENIED; UNKNOWN_TOPIC;
// INCONSISTENT_TOPIC_ID; LIMIT_EXCEEDED for a call with more partitions than a
// topic can have; UNKNOWN_PARTITION; NOT_LEADER or LEADER_NOT_AVAILABLE with
// the leader.
#ifndef BARNABAS_BROKER_REQUESTS_TOPIC_LOOKUP_H_
#define BARNABAS_BROKER_REQUESTS_TOPIC_LOOKUP_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "barnabas/v1/common.pb.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_table.h"
#include "metadata/access/authorizer.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::broker {

// Returns an error if the image is still empty. A starting broker must not
// claim that topics do not exist.
absl::Status CheckStarted(const image::ClusterImage& image);

// Checks a right. An empty image has no rules yet, so it allows nothing.
absl::Status Authorize(const access::Caller& caller, v1::Operation operation,
                       const image::ClusterImage& image,
                       const access::Resource& resource);
// Checks WRITE on a transactional id, unless it is empty. The ids of the relay
// need no rule, but only brokers may use them.
absl::Status AuthorizeTransaction(const access::Caller& caller,
                                  const image::ClusterImage& image,
                                  const std::string& id);

// Checks the right, and returns the topic, which is a part of `image`.
absl::StatusOr<const image::TopicState*> FindTopic(
    const access::Caller& caller, v1::Operation operation,
    const image::ClusterImage& image, const v1::TopicRef& topic);

// Returns the partitions in a request, or all if it names none.
absl::StatusOr<std::vector<int32_t>> NamedPartitions(
    absl::Span<const int32_t> named, const image::TopicState& topic);

// Returns the partition if this broker has it. The partition itself checks
// whether it leads.
absl::StatusOr<std::shared_ptr<Partition>> FindPartition(
    const PartitionTable& table, const image::ClusterImage& image,
    const image::TopicState& topic, int32_t partition);

// The operation that the method with this request declares as its right.
v1::Operation DeclaredOperation(const google::protobuf::Descriptor* request);
template <typename Request>
v1::Operation DeclaredOperation() {
  static const v1::Operation operation =
      DeclaredOperation(Request::descriptor());
  return operation;
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_TOPIC_LOOKUP_H_
