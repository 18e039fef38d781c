// Applies the access rules of an image to the topics that requests and texts
// name.
#ifndef BARNABAS_METADATA_VIEW_TOPIC_ACCESS_H_
#define BARNABAS_METADATA_VIEW_TOPIC_ACCESS_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "barnabas/v1/common.pb.h"
#include "barnabas/v1/config_admin.pb.h"
#include "metadata/access/authorizer.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::view {

// Succeeds for an unknown id, which names nothing to protect.
absl::Status CheckTopic(const image::ClusterImage& image,
                        const access::Caller& caller, v1::Operation operation,
                        const v1::TopicRef& reference);

// The topic, or the cluster for all other scopes. It refers to `scope`.
access::Resource ResourceOf(const v1::ConfigScope& scope);

// For the reason of a rebalance. It replaces each name after the word "topic"
// that the caller may not describe. It also cuts what a member has written
// after a colon, unless the caller may describe the cluster.
std::string WithoutHiddenTopics(const image::ClusterImage& image,
                                const access::Identity& who,
                                std::string_view text);

// Members of groups find their coordinator by the leaders of this topic.
// Discovery therefore shows them to every caller who names it.
inline bool HasPublicLeaders(std::string_view topic) {
  return topic == kOffsetsTopic;
}

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_TOPIC_ACCESS_H_
