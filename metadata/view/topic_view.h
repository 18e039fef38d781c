// Describes topics and partitions in the messages of the API.
//
// Only brokers know offsets and sizes, so they add these. Topics are ordered by
// name, or as in the request. A page contains up to page_size topics (1,000 by
// default and at most) or 20,000 partitions, whichever is less, but at least
// one topic.
//
// Errors: INVALID_REQUEST for an invalid page token or size; LIMIT_EXCEEDED for
// too many names. An unknown topic is an error of its item, or of the call if
// it asks for one topic only.
#ifndef BARNABAS_METADATA_VIEW_TOPIC_VIEW_H_
#define BARNABAS_METADATA_VIEW_TOPIC_VIEW_H_

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/discovery.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/topic_state.h"
#include "proto/types/ids.h"

namespace barnabas::view {

v1::PartitionInfo DescribePartition(const image::ClusterImage& image,
                                    const image::PartitionState& partition,
                                    PartitionIndex index);

// Whether a replica is not in sync, except those that are being added.
bool IsUnderReplicated(const image::PartitionState& partition);

v1::TopicInfo DescribeTopicState(const image::ClusterImage& image,
                                 const image::TopicState& topic);

absl::StatusOr<v1::DescribeTopicsResponse> DescribeTopics(
    const image::ClusterImage& image, const v1::DescribeTopicsRequest& request,
    const access::Caller& caller = {});

absl::StatusOr<v1::DescribeTopicResponse> DescribeTopic(
    const image::ClusterImage& image, const v1::DescribeTopicRequest& request,
    const access::Caller& caller = {});

// `matches` implements the pattern of the request, which the caller compiled.
absl::StatusOr<v1::ListTopicsResponse> ListTopics(
    const image::ClusterImage& image, const v1::ListTopicsRequest& request,
    absl::FunctionRef<bool(std::string_view)> matches,
    const access::Caller& caller = {});

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_TOPIC_VIEW_H_
