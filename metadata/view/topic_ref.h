// Resolves a TopicRef: a topic named by name, by id, or by both.
//
// Errors: UNKNOWN_TOPIC; INCONSISTENT_TOPIC_ID if name and id do not match;
// INVALID_REQUEST if both are empty or the id is malformed.
#ifndef BARNABAS_METADATA_VIEW_TOPIC_REF_H_
#define BARNABAS_METADATA_VIEW_TOPIC_REF_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/common.pb.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/topic_state.h"

namespace barnabas::view {

// The result is valid as long as the image.
absl::StatusOr<const image::TopicState*> ResolveTopic(
    const image::ClusterImage& image, const v1::TopicRef& reference);

// Returns the name if it is set, else the id.
std::string TextOf(const v1::TopicRef& reference);

// Returns INVALID_TOPIC_NAME unless `name` has 1 to 249 letters, digits, '.',
// '_' and '-', and is neither "." nor "..". The message is valid UTF-8 and
// short, whatever the name contains.
absl::Status CheckTopicSyntax(std::string_view name);

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_TOPIC_REF_H_
